#include "tests/simulation/key_value/write_chain.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace ringleader::simulation {
namespace {

constexpr int kChainKeys = 10;

std::optional<std::string> ValueInState(const WriteChain::State& state, const std::string& key) {
  const auto found = state.find(key);
  return found == state.end() ? std::nullopt : std::optional(found->second);
}

}  // namespace

std::vector<std::string> WriteChain::Keys() const {
  std::vector<std::string> keys(kChainKeys, prefix_);
  for (int i = 0; i < kChainKeys; ++i) absl::StrAppend(&keys[i], i);
  return keys;
}

// Calm periods let the readers take leases.
void WriteChain::Pause() {
  const int64_t pause_ms = random_.Chance(0.9) ? random_.Between(0, 3) : random_.Between(0, 4000);
  executor_.PostAfter(std::chrono::milliseconds(pause_ms), [this] { Begin(); });
}

void WriteChain::Begin() {
  is_idle_ = is_stopped_;
  if (is_idle_) return;
  const std::vector<std::string> keys = Keys();
  const std::string value = absl::StrCat(states_.size());
  State state = states_.back();
  changed_ = {keys[random_.Below(kChainKeys)]};
  is_plain_ = state.contains(changed_.front()) && random_.Chance(0.5);
  for (int more = is_plain_ ? 0 : 2; more > 0; --more)
    changed_.push_back(keys[random_.Below(kChainKeys)]);
  for (const std::string& key : changed_) {
    state[key] = value;
    if (!is_plain_ && random_.Chance(0.25)) state.erase(key);
  }
  states_.push_back(std::move(state));
  Attempt();
}

// The tested key gets the number of the change, and so shows whether an earlier attempt has
// applied.
void WriteChain::Attempt() {
  const std::string tested = is_plain_ ? changed_.front() : "chain of " + prefix_;
  bucket_.GetAsync(tested).OnReady([this, tested](const BucketHandle::Found& found) {
    const auto end = [this](const absl::Status& status) {
      if (status.ok()) return Acknowledge();
      executor_.PostAfter(std::chrono::milliseconds(20), [this] { Attempt(); });
    };
    if (!found.ok()) return end(found.status());
    const BucketEntry old = found->value_or(BucketEntry());
    const std::string number = absl::StrCat(states_.size() - 1);
    if (old.value == number) return Acknowledge();
    if (is_plain_)
      return bucket_.PutAsync(tested, number, {.if_version = old.version}).OnReady(end);
    BucketTransaction transaction = bucket_.NewTransaction();
    transaction.IfVersion(tested, old.version).Put(tested, number);
    for (const std::string& key : changed_)
      states_.back().contains(key) ? transaction.Put(key, number) : transaction.Delete(key);
    transaction.CommitAsync().OnReady(end);
  });
}

void WriteChain::Acknowledge() {
  acknowledged_ = states_.size() - 1;
  Pause();
}

std::optional<size_t> WriteChain::FindState(const State& read, size_t first) const {
  State own;
  for (const auto& entry : read) {
    if (entry.first.starts_with(prefix_)) own.insert(entry);
  }
  const auto found = std::find(states_.begin() + static_cast<int64_t>(first), states_.end(), own);
  return found == states_.end() ? std::nullopt : std::optional<size_t>(found - states_.begin());
}

bool WriteChain::HadValue(const std::string& key, const std::optional<std::string>& value,
                          size_t first) const {
  return std::any_of(states_.begin() + static_cast<int64_t>(first), states_.end(),
                     [&](const State& state) { return ValueInState(state, key) == value; });
}

bool WriteChain::Follows(const std::string& key, const std::string& old,
                         const std::optional<std::string>& value) const {
  for (size_t number = std::stoull(old); number < states_.size(); ++number) {
    const std::optional<std::string> next = ValueInState(states_[number], key);
    if (next != old) return next == value;
  }
  return false;
}

}  // namespace ringleader::simulation

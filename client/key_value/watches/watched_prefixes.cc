#include "client/key_value/watches/watched_prefixes.h"

#include <algorithm>

#include "client/calls/errors.h"
#include "client/key_value/bucket_format.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "model/item_codec.h"
#include "ringleader/attributes.h"

namespace ringleader::key_value {
namespace {

absl::StatusOr<std::string> BucketKeyIn(const std::string& encoded) {
  ASSIGN_OR_RETURN(const Item item, model::DecodeItem(encoded));
  return Get<std::string>(item, kBucketKey);
}

}  // namespace

struct WatchedPrefixes::Prefix {
  enum class Phase : uint8_t { kUnread, kLoading, kLoaded, kFailed };
  struct Listener {
    WatchedReads::Receiver receive;
    uint64_t first_round = 0;
    bool is_current = false;  // it has had every commit since its last error
  };

  Prefix(std::string text, std::shared_ptr<flow::ByteBudget> budget)
      : name(std::move(text)), memory(std::move(budget), flow::ByteBudget::Use::kLasting) {}
  bool TakesKeys() const { return phase == Phase::kLoading || phase == Phase::kLoaded; }

  const std::string name;
  PrefixState state;
  flow::ByteBudget::Charge memory;
  std::map<uint64_t, Listener> listeners;
  Phase phase = Phase::kUnread;
  bool is_queued = false;
  std::string start_key;              // of its next page
  int restarts = 0;                   // since its last commit
  std::optional<int64_t> expires_ms;  // its place in `expiries_`
  Instant failed;
  Duration retry_pause{0};
};

void WatchedPrefixes::Add(const std::string& name, uint64_t id, WatchedReads::Receiver receiver) {
  PrefixPointer& prefix = prefixes_[name];
  if (prefix == nullptr) {
    prefix = std::make_shared<Prefix>(name, budget_);
    ++lengths_[name.size()];
  }
  prefix->listeners[id] = {std::move(receiver), round_ + 1};
  if (prefix->phase == Prefix::Phase::kFailed) prefix->phase = Prefix::Phase::kUnread;
  if (prefix->phase == Prefix::Phase::kUnread) Queue(prefix);
  touched_.insert(name);
}

void WatchedPrefixes::Remove(const std::string& name, uint64_t id) {
  const auto found = prefixes_.find(name);
  if (found == prefixes_.end()) return;
  Prefix& prefix = *found->second;
  if (prefix.listeners.erase(id) == 0 || !prefix.listeners.empty()) return;
  SetExpiry(prefix, std::nullopt);
  touched_.erase(name);
  if (--lengths_[name.size()] == 0) lengths_.erase(name.size());
  prefixes_.erase(found);
}

std::string WatchedPrefixes::Scope() const {
  const std::string& first = prefixes_.begin()->first;
  auto end = std::ranges::mismatch(first, prefixes_.rbegin()->first).in1;
  // A query needs whole characters of UTF-8.
  while (end != first.begin() && end != first.end() && (*end & 0xc0) == 0x80) --end;
  return {first.begin(), end};
}

void WatchedPrefixes::Queue(const PrefixPointer& prefix) {
  if (!std::exchange(prefix->is_queued, true)) unloaded_.push_back(prefix);
}

std::optional<WatchedPrefixes::PageRead> WatchedPrefixes::NextPageRead() {
  while (!unloaded_.empty()) {
    const PrefixPointer prefix = unloaded_.front().lock();
    unloaded_.pop_front();
    if (prefix == nullptr) continue;
    prefix->is_queued = false;
    if (prefix->phase == Prefix::Phase::kUnread) {
      prefix->phase = Prefix::Phase::kLoading;
      prefix->start_key.clear();
      prefix->state.BeginReplacement();
    }
    if (prefix->phase == Prefix::Phase::kLoading)
      return PageRead{prefix->name, prefix->start_key, prefix};
  }
  return std::nullopt;
}

absl::StatusOr<WatchedPrefixes::Keys> WatchedPrefixes::KeysOf(const data::v1::Page& page) const {
  Keys keys;
  for (const std::string& bytes : page.items()) {
    ASSIGN_OR_RETURN(Item item, model::DecodeItem(bytes));
    ASSIGN_OR_RETURN(std::string key, Get<std::string>(item, kBucketKey));
    const std::optional<int64_t> expires_ms = ExpiryMillis(item, kBucketExpiry, clock_);
    keys.emplace_back(std::move(key), PrefixState::Entry{TakeBucketValue(item), expires_ms});
  }
  for (const std::string& bytes : page.deleted_keys()) {
    ASSIGN_OR_RETURN(std::string key, BucketKeyIn(bytes));
    if (!MUTANT("prefix-misses-deletes")) keys.emplace_back(std::move(key), std::nullopt);
  }
  return keys;
}

// A prefix with further pages goes to the end of the queue, so that a small one need not wait.
void WatchedPrefixes::StagePage(const PageRead& read, const data::v1::Response& response) {
  const PrefixPointer prefix = read.target.lock();
  if (prefix == nullptr) return;
  absl::StatusOr<Keys> keys = KeysOf(response.page());
  if (const absl::Status status = client::StatusOfResponse(response); !status.ok()) keys = status;
  if (!keys.ok()) return Abandon(*prefix, keys.status());
  for (const auto& key : *keys) Stage(*prefix, key);
  if (prefix->phase != Prefix::Phase::kLoading) return;
  prefix->start_key = response.page().last_evaluated_key();
  if (!prefix->start_key.empty()) return Queue(prefix);
  prefix->phase = Prefix::Phase::kLoaded;
  touched_.insert(prefix->name);
}

absl::Status WatchedPrefixes::StageChanges(const data::v1::Page& changes) {
  ASSIGN_OR_RETURN(const Keys keys, KeysOf(changes));
  Distribute(keys);
  return absl::OkStatus();
}

void WatchedPrefixes::Distribute(const Keys& keys) {
  for (const auto& key : keys) {
    for (const auto& [length, count] : lengths_) {
      if (length > key.first.size()) break;
      const auto found = prefixes_.find(std::string_view(key.first).substr(0, length));
      if (found == prefixes_.end()) continue;
      Stage(*found->second, key);
      touched_.insert(found->first);
      if (MUTANT("change-misses-nested-prefix")) break;
    }
  }
}

void WatchedPrefixes::Stage(Prefix& prefix, const Keys::value_type& key) {
  if (!prefix.TakesKeys()) return;
  prefix.state.Stage(key.first, key.second);
  KeepsLimits(prefix);
}

absl::Status WatchedPrefixes::Restart(const std::string& scope, const data::v1::Page& page) {
  ASSIGN_OR_RETURN(const Keys keys, KeysOf(page));
  std::optional<std::string> last_key;
  if (!page.last_evaluated_key().empty()) {
    ASSIGN_OR_RETURN(last_key, BucketKeyIn(page.last_evaluated_key()));
  }
  unloaded_.clear();
  for (const auto& [name, prefix] : prefixes_) {
    prefix->is_queued = false;
    if (prefix->phase == Prefix::Phase::kFailed) continue;
    if (++prefix->restarts > kTornReadsMax) {
      Abandon(*prefix, WatchIsTorn());
      continue;
    }
    prefix->state.BeginReplacement();
    prefix->start_key = page.last_evaluated_key();
    const bool is_reached = name.starts_with(scope) &&
                            (name <= last_key.value_or(name) || MUTANT("restart-skips-pages"));
    const bool is_cut = last_key.has_value() && last_key->starts_with(name);
    prefix->phase = is_cut ? Prefix::Phase::kLoading : Prefix::Phase::kLoaded;
    if (!is_reached) prefix->phase = Prefix::Phase::kUnread;
    if (prefix->phase != Prefix::Phase::kLoaded) Queue(prefix);
    touched_.insert(name);
  }
  Distribute(keys);
  return absl::OkStatus();
}

bool WatchedPrefixes::KeepsLimits(Prefix& prefix) {
  const absl::Status status = prefix.state.bytes() > kWatchedBytesMax
                                  ? WatchIsTooLarge()
                                  : HoldWatched(prefix.memory, prefix.state.memory());
  if (!status.ok()) Abandon(prefix, status);
  return status.ok();
}

void WatchedPrefixes::Abandon(Prefix& prefix, const absl::Status& error) {
  prefix.phase = Prefix::Phase::kFailed;
  prefix.failed = clock_.Now();
  prefix.retry_pause = kWatchPausePerByte * static_cast<int64_t>(prefix.state.bytes());
  prefix.restarts = 0;
  prefix.state = {};
  prefix.memory.Set(0);
  Report(prefix, error);
}

void WatchedPrefixes::Report(Prefix& prefix, const absl::Status& error) const {
  for (auto& [id, listener] : prefix.listeners) {
    listener.is_current = false;
    if (listener.first_round <= round_) listener.receive(error);
  }
}

void WatchedPrefixes::Fail(const absl::Status& error) {
  all_published_.reset();
  for (const auto& [name, prefix] : prefixes_) Report(*prefix, error);
}

WatchedPrefixes::Committed WatchedPrefixes::Commit() {
  const Instant now = clock_.Now();
  const int64_t now_ms = clock_.WallMicros() / 1000;
  std::set<std::string> due = std::exchange(touched_, {});
  while (!expiries_.empty() && expiries_.begin()->first <= now_ms) {
    Prefix& expired = *prefixes_.at(expiries_.begin()->second);
    due.insert(expired.name);
    SetExpiry(expired, std::nullopt);
  }
  Committed committed;
  if (all_published_.has_value() && HolderElapsed(*all_published_, now) < kWatchRecheck) {
    for (const std::string& name : due) committed.has_changes |= Publish(*prefixes_.at(name));
  } else {
    all_published_ = now;
    for (const auto& [name, prefix] : prefixes_) {
      if (prefix->phase == Prefix::Phase::kFailed &&
          HolderElapsed(prefix->failed, now) >= kWatchRecheck / 2 + prefix->retry_pause) {
        prefix->phase = Prefix::Phase::kUnread;
        Queue(prefix);
      }
      committed.has_changes |= Publish(*prefix);
    }
  }
  committed.valid_for = kWatchRecheck - HolderElapsed(*all_published_, now);
  if (!expiries_.empty() && expiries_.begin()->first - now_ms < kWatchRecheck.count()) {
    committed.valid_for = std::min<Duration>(
        committed.valid_for, std::chrono::milliseconds(expiries_.begin()->first - now_ms));
  }
  return committed;
}

// Returns true if the prefix has changed.
bool WatchedPrefixes::Publish(Prefix& prefix) {
  if (prefix.phase != Prefix::Phase::kLoaded) return false;
  prefix.state.Commit(clock_);
  if (!KeepsLimits(prefix)) return false;
  prefix.restarts = 0;
  SetExpiry(prefix, prefix.state.next_expiry_ms());
  for (auto& [id, listener] : prefix.listeners) {
    if (listener.first_round > round_) {
      touched_.insert(prefix.name);
      continue;
    }
    listener.receive(WatchedResult{.snapshot = no_items_,
                                   .prefix = &prefix.state,
                                   .is_first = !std::exchange(listener.is_current, true)});
  }
  return !prefix.state.changed().empty();
}

void WatchedPrefixes::SetExpiry(Prefix& prefix, std::optional<int64_t> expires_ms) {
  if (prefix.expires_ms == expires_ms) return;
  if (prefix.expires_ms.has_value()) expiries_.erase({*prefix.expires_ms, prefix.name});
  if (expires_ms.has_value()) expiries_.emplace(*expires_ms, prefix.name);
  prefix.expires_ms = expires_ms;
}

}  // namespace ringleader::key_value

#include "node/partition/write/overlay.h"

#include <utility>

#include "common/base/check.h"
#include "model/codec/key_codec.h"
#include "node/storage/transaction_records.h"

namespace ringleader {

size_t Overlay::SlotOf(absl::string_view key) {
  if (!key.empty() && key.front() == kLockSpace) key.remove_prefix(1);
  if (key.size() < model::kKeyPrefixBytes ||
      key.front() != static_cast<char>(model::KeySpace::kItem))
    return kTokenSlots;
  return model::TokenInKey(key) % kTokenSlots;
}

const Overlay::Version* Overlay::Find(absl::string_view key) const {
  const auto found = versions_.find(key);
  return found == versions_.end() ? nullptr : &found->second.back();
}

bool Overlay::Touches(const model::KeyPrefix& prefix) const {
  for (const auto& [batch, keys] : keys_) {
    for (absl::string_view key : keys) {
      if (!key.empty() && key.front() == kLockSpace) key.remove_prefix(1);
      if (prefix.Contains(key)) return true;
    }
  }
  return false;
}

const std::vector<std::string>* Overlay::KeysOf(uint64_t batch) const {
  const auto found = keys_.find(batch);
  return found == keys_.end() ? nullptr : &found->second;
}

void Overlay::Add(const std::string& key, uint64_t batch, std::optional<std::string> item) {
  CHECK(keys_.empty() || keys_.rbegin()->first <= batch);
  auto& versions = versions_[key];
  if (!versions.empty() && versions.back().batch == batch) {
    versions.back().item = std::move(item);
    return;
  }
  versions.push_back({batch, std::move(item)});
  keys_[batch].push_back(key);
  ++keys_by_token_[SlotOf(key)];
}

void Overlay::Applied(uint64_t batch) {
  while (!keys_.empty() && keys_.begin()->first <= batch) {
    for (const std::string& key : keys_.begin()->second) {
      const auto found = versions_.find(key);
      CHECK(found != versions_.end());
      CHECK_EQ(found->second.front().batch, keys_.begin()->first);
      found->second.erase(found->second.begin());
      --keys_by_token_[SlotOf(key)];
      if (found->second.empty()) versions_.erase(found);
    }
    keys_.erase(keys_.begin());
  }
}

void Overlay::DropFrom(uint64_t batch) {
  while (!keys_.empty() && keys_.rbegin()->first >= batch) {
    const auto last = std::prev(keys_.end());
    for (const std::string& key : last->second) {
      const auto found = versions_.find(key);
      CHECK(found != versions_.end());
      CHECK_EQ(found->second.back().batch, last->first);
      found->second.pop_back();
      --keys_by_token_[SlotOf(key)];
      if (found->second.empty()) versions_.erase(found);
    }
    keys_.erase(last);
  }
}

}  // namespace ringleader

#include "client/prefix_state.h"

#include "client/bucket_format.h"
#include "client/watched_reads.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "model/item_codec.h"
#include "ringleader/attributes.h"

namespace ringleader::key_value {

void PrefixState::Restage(bool replaces) {
  staged_.clear();
  staged_bytes_ = 0;
  replaces_ = replaces;
}

absl::Status PrefixState::Stage(const data::v1::Page& page, const Clock& clock) {
  for (const bool is_deleted : {false, true}) {
    for (const std::string& bytes : is_deleted ? page.deleted_keys() : page.items()) {
      ASSIGN_OR_RETURN(Item item, model::DecodeItem(bytes));
      ASSIGN_OR_RETURN(std::string key, Get<std::string>(item, kBucketKey));
      if (is_deleted && MUTANT("prefix-misses-deletes")) continue;
      const auto [staged, is_new] = staged_.try_emplace(std::move(key));
      std::optional<Entry>& entry = staged->second;
      staged_bytes_ += is_new ? staged->first.size() : 0;
      staged_bytes_ -= entry.has_value() ? entry->value.size() : 0;
      entry.reset();
      if (is_deleted) continue;
      entry = Entry{TakeBucketValue(item), ExpiryMillis(item, kBucketExpiry, clock)};
      staged_bytes_ += entry->value.size();
    }
  }
  return absl::OkStatus();
}

void PrefixState::Commit(const Clock& clock) {
  changed_.clear();
  const int64_t now_ms = clock.WallMicros() / 1000;
  if (replaces_) {
    for (const auto& [key, entry] : entries_) staged_.try_emplace(key);
  }
  for (auto& [key, entry] : staged_) {
    if (entry.has_value() && entry->expires_ms.value_or(INT64_MAX) <= now_ms) entry.reset();
    Set(key, std::move(entry));
  }
  Restage(/*replaces=*/false);
  while (next_expiry_ms().value_or(INT64_MAX) <= now_ms)
    Set(std::string(expiries_.begin()->second), std::nullopt);
}

void PrefixState::Set(const std::string& key, std::optional<Entry> entry) {
  auto old = entries_.extract(key);
  if (!old.empty()) {
    if (const auto& expires_ms = old.mapped().expires_ms) expiries_.erase({*expires_ms, key});
    bytes_ -= key.size() + old.mapped().value.size();
  }
  if (old.empty() ? entry.has_value() : !entry.has_value() || entry->value != old.mapped().value)
    changed_.push_back(key);
  if (!entry.has_value()) return;
  if (entry->expires_ms.has_value()) expiries_.emplace(*entry->expires_ms, key);
  bytes_ += key.size() + entry->value.size();
  entries_.emplace(key, *std::move(entry));
}

std::optional<int64_t> PrefixState::next_expiry_ms() const {
  return expiries_.empty() ? std::nullopt : std::optional(expiries_.begin()->first);
}

uint64_t PrefixState::memory() const {
  return bytes_ + staged_bytes_ + (entries_.size() + staged_.size()) * kBesideEntryBytes;
}

}  // namespace ringleader::key_value

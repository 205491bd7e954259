#include "client/key_value/watches/prefix_state.h"

#include "client/key_value/prefixes/bucket_prefix.h"

namespace ringleader::key_value {

void PrefixState::DropStaged() {
  staged_.clear();
  staged_bytes_ = staged_memory_ = 0;
  replaces_ = false;
}

void PrefixState::BeginReplacement() {
  DropStaged();
  replaces_ = true;
}

void PrefixState::Stage(const std::string& key, const std::optional<Entry>& entry) {
  const auto [found, is_new] = staged_.try_emplace(key);
  Staged& staged = found->second;
  if (is_new) staged_memory_ += key.size() + kBesideEntryBytes;
  staged_bytes_ -= staged.bytes;
  if (staged.entry.has_value()) staged_memory_ -= staged.entry->value.size();
  const auto committed = entries_.find(key);
  staged.is_unchanged = committed != entries_.end() && entry == committed->second;
  staged.entry = staged.is_unchanged ? std::nullopt : entry;
  staged.bytes = entry.has_value() ? key.size() + entry->value.size() : 0;
  staged_bytes_ += staged.bytes;
  if (staged.entry.has_value()) staged_memory_ += staged.entry->value.size();
}

void PrefixState::Commit(const Clock& clock) {
  changed_.clear();
  const int64_t now_ms = clock.WallMicros() / 1000;
  if (replaces_) {
    for (const auto& [key, entry] : entries_) staged_.try_emplace(key);
  }
  for (auto& [key, staged] : staged_) {
    std::optional<Entry>& entry = staged.entry;
    if (entry.has_value() && entry->expires_ms.value_or(INT64_MAX) <= now_ms) entry.reset();
    if (!staged.is_unchanged) Set(key, std::move(entry));
  }
  DropStaged();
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
  return bytes_ + entries_.size() * kBesideEntryBytes + staged_memory_;
}

}  // namespace ringleader::key_value

#include "redis/commands/keyspace.h"

#include "common/base/check.h"
#include "redis/commands/notifications.h"

namespace ringleader::redis {

void Keyspace::Add(Key key, Slot slot) {
  if (slot.value.has_value() && IsExpired(slot.value->ends_ms(), now_ms_)) {
    slot.value.reset();
    slot.is_changed = true;
  }
  if (slot.value.has_value()) slot.stored_generation = slot.value->space().generation;
  if (slot.stored_generation != 0) {
    for (Tree& tree : slot.value->trees()) tree.ReadFrom(&pages());
  }
  slots_.try_emplace(std::move(key), std::move(slot));
}

absl::StatusOr<Value*> Keyspace::Find(const Key& key) {
  const auto found = slots_.find(key);
  if (found == slots_.end()) {
    NoteMissing(key);
    return absl::UnavailableError("ERR the key has not been read");
  }
  std::optional<Value>& value = found->second.value;
  const bool is_string = value.has_value() && value->trees().empty();
  const bool has_expired_fields = value.has_value() && value->expiring_hash() != nullptr &&
                                  IsExpired(value->changes_ms(), now_ms_);
  if ((saves_ || has_expired_fields) && !is_string &&
      std::exchange(found->second.saved_in, command_) != command_)
    undo_.slots.emplace_back(found, found->second);
  if (has_expired_fields) ExpireFields(found);
  return value.has_value() && !value->is_empty_collection() ? &*value : nullptr;
}

void Keyspace::ExpireFields(Slots::iterator slot) {
  // The command runs again anyway, and a second erasure would invalidate the pointers that it
  // holds.
  if (slot->second.is_changed && has_missing()) return;
  std::get<Hash>(slot->second.value->data).EraseExpired(now_ms_);
  slot->second.is_changed = true;
  Notify(*this, 'h', "hexpired", slot->first);
}

void Keyspace::Put(const Key& key, Value value) {
  if (IsExpired(value.ends_ms(), now_ms_)) return Erase(key);
  if (value.space().generation == 0) Charge(value.bytes());
  Replace(key, std::move(value));
}

void Keyspace::Erase(const Key& key) { Replace(key, std::nullopt); }

void Keyspace::Replace(const Key& key, std::optional<Value> value) {
  const auto [place, is_new] = slots_.try_emplace(key);
  Slot& slot = place->second;
  const auto is_absent = [](const std::optional<Value>& each) {
    return !each.has_value() || each->is_empty_collection();
  };
  if (!is_new && is_absent(slot.value) && is_absent(value)) return;
  if (std::exchange(slot.saved_in, command_) != command_) {
    std::optional<Value> old = std::exchange(slot.value, std::nullopt);
    std::optional<Slot>& saved = undo_.slots.emplace_back(place, std::nullopt).second;
    if (!is_new) saved.emplace(slot).value = std::move(old);
  }
  slot.value = std::move(value);
  MarkChanged(place);
}

void Keyspace::MarkChanged(Slots::iterator slot) {
  CHECK(slot != slots_.end()) << "a command has changed a key that it has not found";
  slot->second.is_changed = slot->second.is_written = true;
  if (events_ != 0 && std::exchange(slot->second.changed_in, command_) != command_)
    changed_.push_back(slot);
}

uint64_t Keyspace::BeginCommand(bool writes, Random& random) {
  ++command_;
  saves_ = writes;
  undo_.slots.clear();
  undo_.publications = publications_.size();
  undo_.charged_bytes = charged_bytes_;
  undo_.hits = hits_;
  undo_.misses = misses_;
  changed_.clear();
  wait_.reset();
  if (!std::exchange(is_repeating_, false)) seed_ = random.Next();
  return seed_;
}

void Keyspace::UndoCommand() {
  for (auto& [place, saved] : undo_.slots) {
    saved.has_value() ? void(place->second = *std::move(saved)) : void(slots_.erase(place));
  }
  undo_.slots.clear();
  changed_.clear();
  publications_.resize(undo_.publications);
  charged_bytes_ = undo_.charged_bytes;
  hits_ = undo_.hits;
  misses_ = undo_.misses;
  is_repeating_ = true;
}

PageSource& Keyspace::pages() {
  if (pages_ == nullptr) pages_ = std::make_unique<PageSource>(cache_);
  return *pages_;
}

}  // namespace ringleader::redis

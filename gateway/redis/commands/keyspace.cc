#include "gateway/redis/commands/keyspace.h"

namespace ringleader::redis {

void Keyspace::Add(Key key, Slot slot) {
  if (slot.value.has_value() && IsExpired(slot.value->expires_ms, now_ms_)) {
    slot.value.reset();
    slot.is_changed = true;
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
  return value.has_value() && !value->is_empty_collection() ? &*value : nullptr;
}

void Keyspace::Put(const Key& key, Value value) {
  if (IsExpired(value.expires_ms, now_ms_)) return Erase(key);
  const auto* const text = std::get_if<std::string>(&value.data);
  Charge(text != nullptr ? text->size() : EncodeData(value.data).size());
  Slot& slot = slots_[key];
  slot.value = std::move(value);
  slot.is_changed = true;
}

void Keyspace::Erase(const Key& key) {
  Slot& slot = slots_[key];
  slot.value.reset();
  slot.is_changed = true;
}

}  // namespace ringleader::redis

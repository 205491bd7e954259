#include "gateway/redis/storage/shared_state.h"

#include "common/base/crc32c.h"

namespace ringleader::redis {

uint32_t HashOf(const Key& key) {
  return crc32c::Extend(static_cast<uint32_t>(key.database) + 1, key.name);
}

void LargeKeys::Note(const Key& key, const Slot& slot, size_t bytes) {
  const uint32_t hash = HashOf(key);
  std::atomic<uint32_t>& place = hashes_[hash % hashes_.size()];
  // A string is only copied, which is fast at any size.
  if (bytes >= kBytesMin && slot.value.has_value() &&
      !std::holds_alternative<std::string>(slot.value->data)) {
    place.store(hash, std::memory_order_relaxed);
  } else if (place.load(std::memory_order_relaxed) == hash) {
    place.store(0, std::memory_order_relaxed);
  }
}

bool LargeKeys::Has(const Key& key) const {
  const uint32_t hash = HashOf(key);
  return hashes_[hash % hashes_.size()].load(std::memory_order_relaxed) == hash;
}

}  // namespace ringleader::redis

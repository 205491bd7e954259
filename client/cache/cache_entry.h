// The memory layout of an entry of ItemCache. Only item_cache.cc includes it.
#ifndef RINGLEADER_CLIENT_CACHE_CACHE_ENTRY_H_
#define RINGLEADER_CLIENT_CACHE_CACHE_ENTRY_H_

#include <algorithm>
#include <atomic>
#include <boost/intrusive/list.hpp>
#include <memory>
#include <string>

#include "client/cache/item_cache.h"
#include "common/base/check.h"
#include "model/codec/key_codec.h"

namespace ringleader::client {

// One allocation, as a cache has hundreds of thousands: key and item are behind it, in this order.
// Never changes but for the atomics and the writers' hook.
struct ItemCache::Entry {
  // An entry's part of the index and of the sketch, and the allocator's own.
  static constexpr uint64_t kBesideEntryBytes = 40;
  // PageHolds keeps this much for a page, and its key again.
  static constexpr uint64_t kBesidePageBytes = 240;

  // The value of a page is the key of its collection and then its bytes.
  enum class Kind : uint8_t { kAbsent, kItem, kPage };
  static std::unique_ptr<Entry> Make(absl::string_view key, uint64_t key_hash, size_t value_bytes,
                                     Kind kind);
  static void operator delete(void* memory) { ::operator delete(memory); }

  absl::string_view key() const { return {reinterpret_cast<const char*>(this + 1), key_bytes}; }
  model::PackedItem item() const {
    return model::PackedItem(reinterpret_cast<const char*>(this + 1) + key_bytes);
  }
  static uint64_t BytesFor(uint64_t key_bytes, uint64_t item_bytes) {
    return sizeof(Entry) + kBesideEntryBytes + key_bytes + item_bytes;
  }
  uint64_t bytes() const {
    return BytesFor(key_bytes, item_bytes) +
           (kind == Kind::kPage ? key_bytes + kBesidePageBytes : 0);
  }
  char* mutable_value() { return reinterpret_cast<char*>(this + 1) + key_bytes; }
  absl::string_view value() const { return {key().data() + key_bytes, item_bytes}; }
  absl::string_view collection() const {
    return value().substr(0, kind == Kind::kPage ? model::kKeyPrefixBytes : 0);
  }
  Dropped AsDropped() const {
    return {std::string(key()), deadline, fill, std::string(collection()),
            hits.load(std::memory_order_relaxed)};
  }

  const uint64_t hash;
  std::atomic<Entry*> next{nullptr};
  std::shared_ptr<const GrantDeadline> deadline;
  uint64_t version = 0;
  uint64_t fill = 0;
  const uint32_t key_bytes;
  const uint32_t item_bytes;
  const Kind kind;
  std::atomic<bool> in_place{true};
  std::atomic<uint8_t> uses{0};
  std::atomic<uint8_t> hits{0};
  bool in_window = false;
  uint16_t round = 0;  // the shard's, when it came to the queue's end; the writers'
  // Last: it changes with its neighbours, and readers walk what stands in front.
  boost::intrusive::list_member_hook<> in_queue;

 private:
  struct Behind {
    size_t bytes;
  };
  static void* operator new(size_t size, Behind behind) {
    return ::operator new(size + behind.bytes);
  }
  static void operator delete(void* memory, Behind) { ::operator delete(memory); }

  Entry(absl::string_view key, uint64_t key_hash, uint32_t packed_bytes, Kind entry_kind)
      : hash(key_hash),
        key_bytes(static_cast<uint32_t>(key.size())),
        item_bytes(packed_bytes),
        kind(entry_kind) {}
};

inline std::unique_ptr<ItemCache::Entry> ItemCache::Entry::Make(absl::string_view key,
                                                                uint64_t key_hash,
                                                                size_t value_bytes, Kind kind) {
  CHECK_LE(std::max(key.size(), value_bytes), UINT32_MAX);
  std::unique_ptr<Entry> entry(new (Behind{key.size() + value_bytes})
                                   Entry(key, key_hash, static_cast<uint32_t>(value_bytes), kind));
  std::copy(key.begin(), key.end(), reinterpret_cast<char*>(entry.get() + 1));
  return entry;
}

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_CACHE_CACHE_ENTRY_H_

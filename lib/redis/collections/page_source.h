// The stored pages that are in memory. A stamp identifies a page's content, so no copy can be
// stale.
#ifndef RINGLEADER_REDIS_COLLECTIONS_PAGE_SOURCE_H_
#define RINGLEADER_REDIS_COLLECTIONS_PAGE_SOURCE_H_

#include <algorithm>
#include <map>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "common/base/mutex.h"
#include "redis/collections/page.h"

namespace ringleader::redis {

// PageCache keeps the pages that a gateway has used recently. It keeps them encoded, which takes a
// quarter of the memory. Thread-safe.
class PageCache {
 public:
  static constexpr size_t kBytesMax = 128 << 20;

  explicit PageCache(size_t bytes_max = kBytesMax) : bytes_max_(bytes_max) {}

  PagePtr Find(uint64_t stamp);
  void Add(uint64_t stamp, std::string encoded);

 private:
  using Encoded = std::shared_ptr<const std::string>;
  using Pages = absl::flat_hash_map<uint64_t, Encoded>;

  void Keep(uint64_t stamp, Encoded encoded);

  const size_t bytes_max_;
  Mutex mutex_;
  // When the recent pages fill half of the cache, they replace the older ones.
  Pages recent_ ABSL_GUARDED_BY(mutex_);
  Pages older_ ABSL_GUARDED_BY(mutex_);
  size_t recent_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

// PageSource keeps the pages that one transaction has used, and notes those that it lacks.
//
// It also bounds the memory of the running command, because a decoded entry of three bytes takes
// 72. Once the command has asked for more than its room, the source is **full**, which works like a
// missing page: the command is discarded, and may run again with more room. Thread-compatible.
class PageSource {
 public:
  struct Wanted {
    uint64_t stamp = 0;
    uint64_t bytes = 0;    // an estimate
    uint64_t entries = 0;  // 0 unless the page is a leaf
  };
  using Missing = std::map<PageKey, Wanted>;

  // The cache may be null.
  explicit PageSource(PageCache* cache) : cache_(cache) {}

  // Returns null if the page is missing. A page lives as long as the source.
  const Page* Find(const PageKey& key, const Wanted& wanted);
  // Makes all pages beyond this number count as missing, which bounds the work of a command.
  void Limit(size_t pages_max) { pages_max_ = pages_max; }
  void Add(PagePtr page);
  bool Has(uint64_t stamp) const { return pages_.contains(stamp); }

  // Returns about how many bytes of pages have come from the cache.
  size_t cached_bytes() const { return cached_bytes_; }
  // Returns the memory of the pages, without the bytes of those that were given to Add.
  size_t memory_bytes() const { return cached_bytes_ + entries_ * sizeof(Entry); }

  // Ends all reservations, and limits the pages and the next reservations to this much memory.
  void SetRoom(size_t bytes);
  // Counts memory that the command is about to take. Returns false if the source is full.
  bool Reserve(size_t bytes);
  // Does the same for a list that the command drops before it makes the next one.
  bool ReserveScratch(size_t bytes);
  size_t free_bytes() const { return room_bytes_ - std::min(room_bytes_, taken_bytes()); }
  bool is_full() const { return is_full_; }

  bool has_missing() const { return is_full_ || !missing_.empty(); }
  Missing TakeMissing() { return std::exchange(missing_, {}); }

 private:
  size_t taken_bytes() const { return memory_bytes() + reserved_bytes_ + scratch_bytes_; }

  PageCache* const cache_;
  absl::flat_hash_map<uint64_t, PagePtr> pages_;  // by stamp
  size_t pages_max_ = SIZE_MAX;
  size_t cached_bytes_ = 0;
  size_t entries_ = 0;  // of `pages_`
  size_t room_bytes_ = SIZE_MAX;
  size_t reserved_bytes_ = 0;
  size_t scratch_bytes_ = 0;
  bool is_full_ = false;
  Missing missing_;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_COLLECTIONS_PAGE_SOURCE_H_

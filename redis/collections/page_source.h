// The stored pages that are in memory. A stamp identifies a page's content, so no copy can be
// stale.
#ifndef RINGLEADER_REDIS_COLLECTIONS_PAGE_SOURCE_H_
#define RINGLEADER_REDIS_COLLECTIONS_PAGE_SOURCE_H_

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
// Thread-compatible.
class PageSource {
 public:
  struct Wanted {
    uint64_t stamp = 0;
    uint64_t bytes = 0;  // an estimate
  };
  using Missing = std::map<PageKey, Wanted>;

  // The cache may be null.
  explicit PageSource(PageCache* cache) : cache_(cache) {}

  // Returns null if the page is missing. A page lives as long as the source.
  const Page* Find(const PageKey& key, const Wanted& wanted);
  // Makes all pages beyond this number count as missing, which bounds the work of a command.
  void Limit(size_t pages_max) { pages_max_ = pages_max; }
  void Add(PagePtr page) { pages_.try_emplace(page->stamp, page); }
  bool Has(uint64_t stamp) const { return pages_.contains(stamp); }

  // Returns about how many bytes of pages have come from the cache.
  size_t cached_bytes() const { return cached_bytes_; }

  bool has_missing() const { return !missing_.empty(); }
  Missing TakeMissing() { return std::exchange(missing_, {}); }

 private:
  PageCache* const cache_;
  absl::flat_hash_map<uint64_t, PagePtr> pages_;  // by stamp
  size_t pages_max_ = SIZE_MAX;
  size_t cached_bytes_ = 0;
  Missing missing_;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_COLLECTIONS_PAGE_SOURCE_H_

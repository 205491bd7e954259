// PageHolds relates the cached pages of queries to the leases on their item collections.
//
// Invariants
//   1. Every cached page belongs to the hold of its collection, and has that hold's deadline.
//   2. A hold ends by removing all its pages from the cache, so no later grant can revive one.
//   3. A hold exists only while it has a page. It is released under the number of its newest fill.
//
// Threads: the executor of the cache's streams. Any thread may call MayHold.
#ifndef RINGLEADER_CLIENT_CACHE_PAGE_HOLDS_H_
#define RINGLEADER_CLIENT_CACHE_PAGE_HOLDS_H_

#include <array>
#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/cache/item_cache.h"
#include "client/cache/lease_policy.h"
#include "ringleader/cache/v1/cache.pb.h"

namespace ringleader::client {

class PageHolds {
 public:
  // Bounds the work between an invalidation and its acknowledgement.
  static constexpr size_t kPagesMax = 4096;

  // Receives the key of each page of a hold that ends. It must not change the cache.
  using OnRemoved = std::function<void(const std::string&)>;

  PageHolds(ItemCache& cache, LeasePolicy& policy, OnRemoved on_removed = nullptr)
      : cache_(cache), policy_(policy), on_removed_(std::move(on_removed)) {}

  // Caches a granted page. Returns the entries that have made room, and the collection's former
  // hold if that was of another session or term.
  std::vector<ItemCache::Dropped> Insert(const std::string& key, const cache::v1::Filled& grant,
                                         absl::string_view page,
                                         const std::shared_ptr<const GrantDeadline>& deadline);
  // Must be called for each page that the cache has dropped. Returns the hold if it has ended.
  std::optional<ItemCache::Dropped> Evicted(const ItemCache::Dropped& page);
  // Ends the hold with this deadline, or any hold if it is null, because of a write. Returns it.
  std::optional<ItemCache::Dropped> Invalidate(const std::string& collection,
                                               const GrantDeadline* deadline);

  // Returns false only if the collection has no hold.
  bool MayHold(absl::string_view collection) const { return counts_[SlotOf(collection)] != 0; }

 private:
  struct Hold {
    std::shared_ptr<const GrantDeadline> deadline;
    uint64_t fill = 0;
    std::set<std::string> pages = {};
  };
  using Holds = std::map<std::string, Hold>;
  static constexpr size_t kSlots = 4096;

  static size_t SlotOf(absl::string_view collection);
  ItemCache::Dropped Forget(Holds::iterator hold);

  ItemCache& cache_;
  LeasePolicy& policy_;
  const OnRemoved on_removed_;
  Holds holds_;                                         // by collection
  std::array<std::atomic<uint32_t>, kSlots> counts_{};  // of holds, by token
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_CACHE_PAGE_HOLDS_H_

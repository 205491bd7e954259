// ItemWatches reports when chosen items or pages leave the cache: before a write, on eviction, or
// because their lease has ended. Unlike InvalidationNotices, it keeps nothing for the other items.
//
// Threads: the executor of the cache's lanes, which also runs the callbacks.
#ifndef RINGLEADER_CLIENT_CACHE_ITEM_WATCHES_H_
#define RINGLEADER_CLIENT_CACHE_ITEM_WATCHES_H_

#include <map>
#include <string>

#include "client/cache/item_cache.h"
#include "client/cache/lease_policy.h"
#include "common/env/executor.h"

namespace ringleader::client {

class ItemWatches {
 public:
  ItemWatches(ItemCache& cache, LeasePolicy& policy, Executor& executor)
      : cache_(cache), policy_(policy), executor_(executor) {}

  // Returns false unless this version is cached. Otherwise replaces the key's watch, and calls
  // `gone` at most once. In both cases the next miss of the key asks for a lease.
  bool Add(const std::string& key, uint64_t version, Task gone);
  // Makes the next miss of the key ask for a lease.
  void Want(const std::string& key) { policy_.Want(key); }
  void Remove(const std::string& key) { watches_.erase(key); }
  bool Has(const std::string& key) const { return watches_.contains(key); }
  // Must be called when an entry has left the cache.
  void Gone(const std::string& key);
  // Must be called when a deadline has been revoked.
  void EndExpired();

 private:
  struct Watch {
    uint64_t version = 0;
    Task gone;
  };

  bool IsCached(const std::string& key, uint64_t version);
  void CheckLeasesSoon();

  ItemCache& cache_;
  LeasePolicy& policy_;
  Executor& executor_;
  std::map<std::string, Watch> watches_;
  bool is_checking_ = false;
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_CACHE_ITEM_WATCHES_H_

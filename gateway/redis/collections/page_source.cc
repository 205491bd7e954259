#include "gateway/redis/collections/page_source.h"

namespace ringleader::redis {

PagePtr PageCache::Find(uint64_t stamp) {
  PagePtr page;
  {
    MutexLock lock(mutex_);
    if (const auto found = recent_.find(stamp); found != recent_.end()) return found->second;
    if (const auto found = older_.find(stamp); found != older_.end()) page = found->second;
  }
  if (page != nullptr) Add(page);
  return page;
}

void PageCache::Add(PagePtr page) {
  const size_t bytes = page->MemoryBytes();
  Pages dropped;  // destroyed after the lock is released
  MutexLock lock(mutex_);
  const uint64_t stamp = page->stamp;
  if (!recent_.try_emplace(stamp, std::move(page)).second) return;
  recent_bytes_ += bytes;
  if (recent_bytes_ < kBytesMax / 2) return;
  dropped = std::exchange(older_, std::exchange(recent_, {}));
  recent_bytes_ = 0;
}

const Page* PageSource::Find(const PageKey& key, const Wanted& wanted) {
  if (const auto found = pages_.find(wanted.stamp); found != pages_.end())
    return found->second.get();
  PagePtr page = cache_ == nullptr ? nullptr : cache_->Find(wanted.stamp);
  if (page != nullptr) return (pages_[wanted.stamp] = std::move(page)).get();
  missing_[key] = wanted;
  return nullptr;
}

}  // namespace ringleader::redis

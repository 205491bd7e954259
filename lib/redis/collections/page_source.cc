#include "redis/collections/page_source.h"

namespace ringleader::redis {

PagePtr PageCache::Find(uint64_t stamp) {
  Encoded encoded;
  bool is_recent = false;
  {
    MutexLock lock(mutex_);
    is_recent = recent_.contains(stamp);
    const Pages& pages = is_recent ? recent_ : older_;
    const auto found = pages.find(stamp);
    if (found == pages.end()) return nullptr;
    encoded = found->second;
  }
  if (!is_recent) Keep(stamp, encoded);
  Decoder decoder(*encoded);
  std::optional<Page> page = DecodePage(decoder);
  return page.has_value() ? std::make_shared<Page>(*std::move(page)) : nullptr;
}

void PageCache::Add(uint64_t stamp, std::string encoded) {
  Keep(stamp, std::make_shared<const std::string>(std::move(encoded)));
}

void PageCache::Keep(uint64_t stamp, Encoded encoded) {
  constexpr size_t kOverheadBytes = 128;
  const size_t bytes = encoded->capacity() + kOverheadBytes;
  Pages dropped;  // destroyed after the lock is released
  MutexLock lock(mutex_);
  if (!recent_.try_emplace(stamp, std::move(encoded)).second) return;
  recent_bytes_ += bytes;
  if (recent_bytes_ < bytes_max_ / 2) return;
  dropped = std::exchange(older_, std::exchange(recent_, {}));
  recent_bytes_ = 0;
}

const Page* PageSource::Find(const PageKey& key, const Wanted& wanted) {
  if (const auto found = pages_.find(wanted.stamp); found != pages_.end())
    return found->second.get();
  if (is_full_) return nullptr;
  PagePtr page =
      cache_ == nullptr || pages_.size() >= pages_max_ ? nullptr : cache_->Find(wanted.stamp);
  if (page != nullptr) {
    cached_bytes_ += wanted.bytes;
    entries_ += page->entries.size();
    Reserve(0);
    return (pages_[wanted.stamp] = std::move(page)).get();
  }
  missing_[key] = wanted;
  return nullptr;
}

void PageSource::Add(PagePtr page) {
  if (pages_.try_emplace(page->stamp, page).second) entries_ += page->entries.size();
}

void PageSource::SetRoom(size_t bytes) {
  room_bytes_ = bytes;
  reserved_bytes_ = scratch_bytes_ = 0;
  is_full_ = false;
}

bool PageSource::Reserve(size_t bytes) {
  reserved_bytes_ += bytes;
  is_full_ |= taken_bytes() > room_bytes_;
  return !is_full_;
}

bool PageSource::ReserveScratch(size_t bytes) {
  scratch_bytes_ = std::max(scratch_bytes_, bytes);
  return Reserve(0);
}

}  // namespace ringleader::redis

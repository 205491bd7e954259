#include "node/partition/background/eviction.h"

#include <algorithm>
#include <utility>

namespace ringleader {
namespace {

constexpr size_t kEvictionBucketsMax = 1024;

}  // namespace

bool Eviction::Evicts(uint64_t index, uint64_t bytes) {
  if (index < partial_from_) return true;
  if (index <= through_ && bytes_left_ > 0) {
    bytes_left_ -= std::min(bytes, bytes_left_);
    return true;
  }
  kept_[index >> shift_] += bytes;
  for (; kept_.size() > kEvictionBucketsMax; ++shift_) {
    for (const auto& [bucket, sum] : std::exchange(kept_, {})) kept_[bucket >> 1] += sum;
  }
  return false;
}

// It aims a tenth below the share, so that the next writes do not start another eviction.
Eviction Eviction::Next(uint64_t kept_bytes, uint64_t share_bytes) const {
  Eviction next;
  if (kept_bytes <= share_bytes) return next;
  uint64_t excess = kept_bytes - (share_bytes - share_bytes / 10);
  for (auto bucket = kept_.begin(); bucket != kept_.end() && excess > 0; ++bucket) {
    next.partial_from_ = bucket->first << shift_;
    next.through_ = ((bucket->first + 1) << shift_) - 1;
    next.bytes_left_ = std::min(excess, bucket->second);
    excess -= next.bytes_left_;
  }
  return next;
}

}  // namespace ringleader

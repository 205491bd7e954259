#include "node/nearest/scan_depth.h"

#include <algorithm>
#include <limits>
#include <numeric>

namespace ringleader::nearest {
namespace {

// A prime, so that a client that alternates between kinds of queries has all of them audited.
constexpr size_t kSearchesPerAudit = 17;
constexpr size_t kAuditsAfterDoubt = 16;
constexpr float kFadingPerAudit = 1 - 1.0F / 64;
constexpr float kUnscannedShareMax = 0.01F;

float DepthOfBucket(size_t bucket) {
  return static_cast<float>(size_t{1} << bucket / 2) * (bucket % 2 == 0 ? 1 : 1.5F);
}

}  // namespace

float ScanDepth::Next() {
  MutexLock lock(mutex_);
  const bool is_audit = due_audits_ > 0 || ++searches_ % kSearchesPerAudit == 0;
  return is_audit ? std::numeric_limits<float>::infinity() : depth_;
}

void ScanDepth::Audited(std::span<const float> needed) {
  if (needed.empty()) return;
  MutexLock lock(mutex_);
  if (due_audits_ > 0) --due_audits_;
  for (float& share : matches_) share *= kFadingPerAudit;
  size_t missed = 0;
  for (const float depth : needed) {
    size_t bucket = 0;
    while (bucket + 1 < matches_.size() && DepthOfBucket(bucket) < depth) ++bucket;
    matches_[bucket] += 1 / static_cast<float>(needed.size());
    if (depth > depth_) ++missed;
  }
  // Such a miss suggests a new kind of query.
  if (5 * missed >= needed.size()) due_audits_ = std::max(due_audits_, kAuditsAfterDoubt);
  float allowed = kUnscannedShareMax * std::accumulate(matches_.begin(), matches_.end(), 0.0F);
  size_t bucket = matches_.size() - 1;
  for (; bucket > 0 && matches_[bucket] <= allowed; --bucket) allowed -= matches_[bucket];
  depth_ = DepthOfBucket(bucket);
}

void ScanDepth::Doubt() {
  MutexLock lock(mutex_);
  due_audits_ = std::max(due_audits_, kAuditsAfterDoubt);
}

}  // namespace ringleader::nearest

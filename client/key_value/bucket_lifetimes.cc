#include "client/key_value/bucket_lifetimes.h"

#include <algorithm>
#include <utility>

#include "client/key_value/bucket_format.h"
#include "common/probes/mutants.h"

namespace ringleader::key_value {
namespace {

// It keeps the arithmetic within 64 bits.
constexpr std::chrono::milliseconds kCertainForMax = std::chrono::hours(1);

}  // namespace

// A node's clock may be behind, so a time that this client had already seen counts too.
Lifetimes::Lifetimes(const ClusterClock& clock, const data::v1::Response& response, int64_t sent_us)
    : clock_(&clock),
      node_us_(std::max({sent_us, response.time_us(), response.latest_time_us()})) {}

bool Lifetimes::IsLive(const Item& item) {
  return IsLive(ExpiryMillis(item, kBucketExpiry, *clock_));
}

bool Lifetimes::IsLive(std::optional<int64_t> ends_ms) {
  if (!ends_ms.has_value()) return true;
  if (node_us_.has_value()) return *ends_ms > *node_us_ / 1000;
  certain_for_ = certain_for_.value_or(kCertainForMax);
  if (*ends_ms <= clock_->WallMicros() / 1000) return false;
  const std::optional<int64_t> latest_us = clock_->LatestMicros();
  const int64_t left_ms = latest_us.has_value() ? *ends_ms - *latest_us / 1000 : 0;
  is_in_doubt_ |= left_ms <= 0 && !MUTANT("lifetimes-trust-late-time");
  // The upper bound rises slightly faster than time passes.
  const std::chrono::milliseconds certain(left_ms - left_ms / 32);
  certain_for_ = std::min<Duration>(*certain_for_, std::clamp(certain, {}, kCertainForMax));
  return true;
}

void ReadWithTime(const OpenedTable& bucket, data::v1::Request read, TimedCallback done) {
  read.set_wants_time(true);
  const ClusterClock& before = bucket.runtime().clock();
  bucket.Execute(std::move(read),
                 [bucket, sent = before.Now(), sent_us = before.WallMicros(),
                  reply = std::move(done)](const data::v1::Response& response) mutable {
                   ClusterClock& clock = bucket.runtime().clock();
                   clock.TakeRoundTrip(sent, response.latest_time_us());
                   Lifetimes lifetimes(clock, response, sent_us);
                   reply(response, lifetimes);
                 });
}

}  // namespace ringleader::key_value

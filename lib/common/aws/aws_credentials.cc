#include "common/aws/aws_credentials.h"

#include <algorithm>
#include <future>

namespace ringleader {
namespace {

constexpr int64_t kRenewBeforeExpiryMicros = int64_t{300} * 1'000'000;
constexpr Duration kRenewalPauseMin = std::chrono::seconds(5);

}  // namespace

bool AwsCredentials::HasValidKeys() const {
  return keys_.has_value() && clock_.WallMicros() < keys_->expires_us;
}

void AwsCredentials::Request(bool insists, Done done) {
  const absl::StatusOr<AwsKeySource> source = find_source_();
  MutexLock lock(mutex_);
  if (source.ok() && source->fetch == nullptr) {
    keys_ = source->fixed;
    renew_at_us_ = 0;
  }
  const bool is_valid = HasValidKeys();
  if (source.ok() && source->fetch != nullptr) {
    const bool has_paused =
        !attempted_.has_value() || WaiterElapsed(*attempted_, clock_.Now()) >= kRenewalPauseMin;
    const bool waits = is_valid ? insists && is_refused_ : insists || has_paused || failure_.ok();
    const bool is_due = has_paused && (is_refused_ || clock_.WallMicros() >= renew_at_us_);
    if ((waits || is_due) && !std::exchange(is_renewing_, true)) {
      if (renewer_ == nullptr) renewer_ = threads_.Start("aws-keys");
      renewer_->Post([this, chosen = *source] { Renew(chosen); });
    }
    if (waits) return waiting_.push_back(std::move(done));
  }
  const absl::Status failure = source.ok() ? failure_ : source.status();
  absl::StatusOr<AwsKeys> result = is_valid ? absl::StatusOr<AwsKeys>(*keys_) : failure;
  lock.Unlock();
  done(std::move(result));
}

void AwsCredentials::Renew(const AwsKeySource& source) {
  absl::StatusOr<AwsKeys> keys = source.Keys();
  MutexLock lock(mutex_);
  is_renewing_ = is_refused_ = false;
  attempted_ = clock_.Now();
  failure_ = keys.status();
  if (keys.ok()) {
    keys_ = *keys;
    const int64_t life_us = keys->expires_us - std::min(keys->expires_us, clock_.WallMicros());
    renew_at_us_ = keys->expires_us - std::min(kRenewBeforeExpiryMicros, life_us / 2);
  } else if (HasValidKeys()) {
    keys = *keys_;
  }
  const std::vector<Done> waiting = std::exchange(waiting_, {});
  lock.Unlock();
  for (const Done& done : waiting) done(keys);
}

absl::StatusOr<AwsKeys> AwsCredentials::Current() {
  const auto promise = std::make_shared<std::promise<absl::StatusOr<AwsKeys>>>();
  auto future = promise->get_future();
  Request(/*insists=*/true,
          [promise](absl::StatusOr<AwsKeys> keys) { promise->set_value(std::move(keys)); });
  return future.get();
}

void AwsCredentials::Refused(const AwsKeys& keys) {
  MutexLock lock(mutex_);
  is_refused_ |= keys_ == keys;
}

}  // namespace ringleader

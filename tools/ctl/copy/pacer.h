// Pacer keeps blocking callers to a rate. Thread-safe.
#ifndef RINGLEADER_CTL_COPY_PACER_H_
#define RINGLEADER_CTL_COPY_PACER_H_

#include "common/async/token_bucket.h"
#include "common/base/mutex.h"
#include "common/env/clock.h"

namespace ringleader::ctl {

class Pacer {
 public:
  // A rate of 0 is no limit. Unused time counts for at most `credit_s`, which bounds a burst.
  Pacer(double units_per_second, double credit_s) : rate_(units_per_second), credit_s_(credit_s) {}

  double rate() const { return rate_; }

  // Blocks until the rate allows these units.
  void Pay(double units) {
    if (rate_ <= 0) return;
    MutexLock lock(mutex_);
    bucket_.Refill(SystemClock().Now(), rate_, credit_s_);
    bucket_.Charge(units);
    const async::TokenBucket::Seconds wait = bucket_.Debt(rate_);
    lock.Unlock();
    if (wait.count() > 0) BlockFor(std::chrono::duration_cast<Duration>(wait));
  }

 private:
  const double rate_;
  const double credit_s_;
  Mutex mutex_;
  async::TokenBucket bucket_ ABSL_GUARDED_BY(mutex_){SystemClock().Now()};
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_COPY_PACER_H_

// TokenBucket limits a rate. Work may start while the balance is positive and is charged
// afterwards, when its size is known, so the balance can become negative. It starts empty. A value.
#ifndef RINGLEADER_COMMON_ASYNC_TOKEN_BUCKET_H_
#define RINGLEADER_COMMON_ASYNC_TOKEN_BUCKET_H_

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/env/clock.h"

namespace ringleader::async {

class TokenBucket {
 public:
  using Seconds = std::chrono::duration<double>;

  TokenBucket() = default;
  explicit TokenBucket(Instant now, double balance = 0) : refilled_(now), balance_(balance) {}

  // Adds `rate` units for each second since the last refill, and keeps at most `burst_s` seconds of
  // that rate. The rate may differ from call to call.
  void Refill(Instant now, double rate, double burst_s) {
    const Seconds elapsed = WaiterElapsed(std::exchange(refilled_, now), now);
    balance_ = std::min(balance_ + elapsed.count() * rate, burst_s * rate);
  }
  void Charge(double units) { balance_ -= units; }

  double balance() const { return balance_; }
  bool has_room() const { return balance_ > 0; }
  // Returns the time in which a positive `rate` repays a negative balance.
  Seconds Debt(double rate) const { return Seconds(std::max(-balance_, 0.0) / rate); }

 private:
  Instant refilled_;
  double balance_ = 0;
};

}  // namespace ringleader::async

#endif  // RINGLEADER_COMMON_ASYNC_TOKEN_BUCKET_H_

// LeaseHolder chooses the credentials under which the cache of one class holds its leases. A change
// of them ends all leases, so it keeps them until they are about to expire. Thread-safe.
#ifndef RINGLEADER_STANDALONE_AGENT_LEASE_HOLDER_H_
#define RINGLEADER_STANDALONE_AGENT_LEASE_HOLDER_H_

#include "common/base/mutex.h"
#include "standalone/agent/callers.h"

namespace ringleader::agent {

class LeaseHolder {
 public:
  static constexpr Duration kHandoverMargin = std::chrono::seconds(20);

  explicit LeaseHolder(const Caller& first) : current_(first), latest_(first) {}

  // `caller` has the same class as the first.
  void Offer(const Caller& caller) {
    MutexLock lock(mutex_);
    if (caller.expires_boot > latest_.expires_boot) latest_ = caller;
  }
  Credentials Current() {
    MutexLock lock(mutex_);
    if (SystemClock().Now().boot + kHandoverMargin > current_.expires_boot) current_ = latest_;
    return current_.credentials;
  }

 private:
  Mutex mutex_;
  Caller current_ ABSL_GUARDED_BY(mutex_);
  Caller latest_ ABSL_GUARDED_BY(mutex_);  // it expires last
};

}  // namespace ringleader::agent

#endif  // RINGLEADER_STANDALONE_AGENT_LEASE_HOLDER_H_

// SessionGuard authorizes the cache session of one client. A renewal covers whole partitions, so a
// session is valid only under the policies that it began with. It must end when they change.
// Thread-safe.
#ifndef RINGLEADER_NODE_SERVICE_SESSION_GUARD_H_
#define RINGLEADER_NODE_SERVICE_SESSION_GUARD_H_

#include <memory>
#include <utility>

#include "absl/functional/function_ref.h"
#include "access/call_guard.h"
#include "ringleader/cache/v1/cache.pb.h"

namespace ringleader {

class SessionGuard {
 public:
  // Returns null if the call needs no checks, and an error if authentication fails.
  static absl::StatusOr<std::shared_ptr<SessionGuard>> For(access::Authorizer* authorizer,
                                                           const IncomingCall& incoming);
  SessionGuard(std::shared_ptr<access::CallGuard> call, access::CallerPtr caller)
      : call_(std::move(call)), caller_(std::move(caller)) {}

  // Returns the status with which the session must end, or OK. Such a status makes the client empty
  // its cache.
  absl::Status CheckUnchanged() { return Current().status(); }

  std::string Principal();

  // Removes each fill that the caller may not read and passes its answer to `refuse`. Takes the
  // grant from each fill that the caller may not lease. Errors are those of CheckUnchanged.
  absl::Status AuthorizeFills(cache::v1::ToNode& frame,
                              absl::FunctionRef<void(cache::v1::Event)> refuse);

 private:
  absl::StatusOr<access::CallerPtr> Current();

  const std::shared_ptr<access::CallGuard> call_;
  Mutex mutex_;
  access::CallerPtr caller_ ABSL_GUARDED_BY(mutex_);
};

// Authorizes and audits a call of Cache.Status. `authorizer` is null in an open cluster.
absl::Status AuthorizeCacheStatus(access::Authorizer* authorizer, const IncomingCall& incoming);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_SERVICE_SESSION_GUARD_H_

// CallGuard authenticates one gRPC call of a client, and keeps its caller up to date for as long as
// the call lasts. Thread-safe.
#ifndef RINGLEADER_ACCESS_CALL_GUARD_H_
#define RINGLEADER_ACCESS_CALL_GUARD_H_

#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "access/authorizer.h"
#include "common/base/mutex.h"
#include "common/net/network.h"

namespace ringleader::access {

class CallGuard {
 public:
  // Returns null if the call needs no checks: `authorizer` is null in an open cluster, nodes and
  // coordinators trust each other, and the listener admits a plain caller only during an upgrade.
  static std::shared_ptr<CallGuard> For(Authorizer* authorizer, const IncomingCall& incoming);

  // Returns the caller under the newest records, or UNAUTHENTICATED or UNAVAILABLE. A failure is
  // counted and audited as one of `action`, unless that is empty.
  absl::StatusOr<CallerPtr> Authenticate(absl::string_view action);

  Authorizer& authorizer() const { return authorizer_; }
  const v1::Origin& origin() const { return origin_; }

 private:
  CallGuard(Authorizer& authorizer, const IncomingCall& incoming);

  absl::StatusOr<v1::Identity> Verify() const;
  absl::StatusOr<CallerPtr> Current() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Authorizer& authorizer_;
  v1::Origin origin_;
  std::string key_id_;
  std::string secret_;
  std::string session_token_;
  std::string ticket_;

  Mutex mutex_;
  std::optional<v1::Identity> identity_ ABSL_GUARDED_BY(mutex_);
  CallerPtr caller_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader::access

#endif  // RINGLEADER_ACCESS_CALL_GUARD_H_

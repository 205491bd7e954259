// ActionService is the gateways' interface to IAM and STS. Thread-safe.
#ifndef RINGLEADER_ACCESS_IAM_ACTION_SERVICE_H_
#define RINGLEADER_ACCESS_IAM_ACTION_SERVICE_H_

#include <functional>

#include "access/iam/authenticator.h"

namespace ringleader::iam {

inline constexpr size_t kActionRequestBytesMax = 80 << 10;

// Returns the message that asks the metadata leader to execute an action for `caller`.
absl::StatusOr<access::v1::ForwardRequest> ForwardRequestOf(const access::CallerPtr& caller,
                                                            access::v1::CallRequest request,
                                                            Authenticator& authenticator);

// Passes `response` to `done` once `version()`, that of this process's records, includes its
// change, or after a second. The caller may then use its change at once. It runs on the current
// executor.
void AwaitRecords(std::function<uint64_t()> version, access::v1::CallResponse response,
                  std::function<void(const access::v1::CallResponse&)> done, int polls = 0);

class ActionService {
 public:
  using Done = std::function<void(const access::v1::CallResponse&)>;

  virtual ~ActionService() = default;

  // Has the metadata leader execute an IAM or STS action. `done` runs on any thread, normally after
  // this process has the action's change.
  virtual void Execute(const access::CallerPtr& caller, access::v1::CallRequest request,
                       Done done) = 0;

  virtual Authenticator& authenticator() = 0;
};

}  // namespace ringleader::iam

#endif  // RINGLEADER_ACCESS_IAM_ACTION_SERVICE_H_

// Calls of the Access service, for the commands `iam`, `sts` and `audit`.
#ifndef RINGLEADER_CTL_ACCESS_ACCESS_CALL_H_
#define RINGLEADER_CTL_ACCESS_ACCESS_CALL_H_

#include <string>

#include "ctl/frame/context.h"
#include "ringleader/access/v1/access.pb.h"

namespace ringleader::ctl {

// Tries the coordinators in turn until one that is available answers, or the time is over.
absl::StatusOr<std::string> CallAccessService(const Context& context, absl::string_view method,
                                              const google::protobuf::MessageLite& request);

// Executes an IAM or STS action and prints its result.
absl::Status RunAccessAction(const Context& context, const access::v1::CallRequest& request);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_ACCESS_ACCESS_CALL_H_

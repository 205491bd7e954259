// Checks the resource policy of a table or a stream before it is saved. Thread-safe.
#ifndef RINGLEADER_ACCESS_RESOURCE_POLICY_H_
#define RINGLEADER_ACCESS_RESOURCE_POLICY_H_

#include <string>
#include <vector>

#include "access/identity/caller.h"

namespace ringleader::access {

// Returns the ids of the principals that the policy names, which are saved with it. `caller` is
// null in an open cluster, which has no principals.
//
// Returns MalformedPolicyDocument for bad syntax, an unknown principal, or a statement that could
// never apply to `resource`. Returns AccessDenied if the caller could not replace the policy
// afterwards, unless `may_lock_out` is set.
absl::StatusOr<std::vector<std::string>> CheckResourcePolicy(const std::string& text,
                                                             const policy::Resource& resource,
                                                             const CallerPtr& caller,
                                                             bool may_lock_out, int64_t now_s);

}  // namespace ringleader::access

#endif  // RINGLEADER_ACCESS_RESOURCE_POLICY_H_

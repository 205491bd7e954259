// The parameters of the IAM and STS actions: their formats, and which of them are audited.
// Thread-safe.
#ifndef RINGLEADER_ACCESS_IAM_PARAMETERS_H_
#define RINGLEADER_ACCESS_IAM_PARAMETERS_H_

#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "access/audit/event.h"
#include "ringleader/access/v1/access.pb.h"

namespace ringleader::iam {

// Returns whether a text has only the characters of a tag. All beyond ASCII count as letters.
bool IsTagText(absl::string_view text);

// `accepted` lists names separated by spaces; a list has the suffix "[]", and an optional one ends
// with '?'. The members of lists have names such as "Tags.member.1.Key". Returns a
// ValidationError for a parameter that is missing, repeated, malformed or not listed: ignoring one
// such as PermissionsBoundary would grant more than the caller intends.
absl::StatusOr<std::map<std::string, std::string>> ReadParameters(
    const access::v1::CallRequest& request, absl::string_view accepted);

// Returns the parameters without MFA codes and external ids, named as CloudTrail names them.
access::AuditFields AuditedParameters(const std::map<std::string, std::string>& parameters);

}  // namespace ringleader::iam

#endif  // RINGLEADER_ACCESS_IAM_PARAMETERS_H_

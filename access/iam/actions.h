// Plans the IAM and STS actions (docs/access-control.md). An action is authorized and planned under
// the caller's version of the records, and its change is valid only for that version.
#ifndef RINGLEADER_ACCESS_IAM_ACTIONS_H_
#define RINGLEADER_ACCESS_IAM_ACTIONS_H_

#include <string>

#include "access/authorizer.h"
#include "access/iam/secrets.h"
#include "ringleader/access/v1/access.pb.h"

namespace ringleader::iam {

struct Plan {
  // If it is not empty, it must be committed before the response is sent, even an error.
  access::v1::Change change;
  access::v1::CallResponse response;
  access::AuditEvent event;
  bool locks_device = false;

  bool changes_records() const { return !change.put().empty() || !change.remove().empty(); }
};

// Returns "sts" for the STS actions, and otherwise "iam".
absl::string_view SigningService(absl::string_view action);

// The action's name may differ in case and contain dashes, as in "create-user".
Plan PlanAction(access::Authorizer& authorizer, const access::CallerPtr& caller,
                const Secrets& secrets, const access::v1::CallRequest& request);

}  // namespace ringleader::iam

#endif  // RINGLEADER_ACCESS_IAM_ACTIONS_H_

// The identity that a trigger runs as, and the rights that it needs. `authorizer` is null in an
// open cluster. Thread-safe.
#ifndef RINGLEADER_JOBS_TRIGGERS_OWNER_H_
#define RINGLEADER_JOBS_TRIGGERS_OWNER_H_

#include "access/authorizer.h"
#include "jobs/triggers/target.h"

namespace ringleader::triggers {

// Makes the trigger run as its role, or else as the caller of the request. A role session stands
// for its role. Returns an error unless the caller may do that, and the owner has the rights.
absl::Status TakeOwnership(access::Authorizer* authorizer, const v1::TriggerRequest& request,
                           v1::StoredTrigger& trigger);
// Returns an error unless the trigger's owner may now read its stream, call its target and write
// its dead letters.
absl::Status AuthorizeOwner(access::Authorizer* authorizer, const v1::StoredTrigger& trigger);
// Hides the last error of each trigger whose stream the caller may not read. It may quote an item.
void HideErrors(access::Authorizer* authorizer, const v1::TriggerRequest& request,
                v1::TriggerResponse& response);

}  // namespace ringleader::triggers

#endif  // RINGLEADER_JOBS_TRIGGERS_OWNER_H_

// The rules for the definition of a trigger, and the rights that it needs. Thread-safe.
#ifndef RINGLEADER_JOBS_TRIGGERS_DEFINITION_H_
#define RINGLEADER_JOBS_TRIGGERS_DEFINITION_H_

#include "access/authorizer.h"
#include "jobs/triggers/target.h"

namespace ringleader::triggers {

// Returns the definition with its defaults and a normalized URL, or INVALID_ARGUMENT.
absl::StatusOr<v1::TriggerDefinition> CompleteDefinition(v1::TriggerDefinition definition,
                                                         const TriggerTargets& targets);

// Returns `current` with the request's fields. The result is not complete.
absl::StatusOr<v1::TriggerDefinition> ChangeDefinition(v1::TriggerDefinition current,
                                                       const v1::TriggerRequest& request);

// Returns an error unless the trigger's owner may now read its stream, call its target and write
// its dead letters.
// `authorizer` is null in an open cluster.
absl::Status AuthorizeOwner(access::Authorizer* authorizer, const v1::StoredTrigger& trigger);

}  // namespace ringleader::triggers

#endif  // RINGLEADER_JOBS_TRIGGERS_DEFINITION_H_

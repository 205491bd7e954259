// The rules that differ between the kinds of a trigger's target: a webhook, a Lambda function and a
// Kinesis stream. Thread-safe.
#ifndef RINGLEADER_JOBS_TRIGGERS_TARGET_KINDS_H_
#define RINGLEADER_JOBS_TRIGGERS_TARGET_KINDS_H_

#include <string>
#include <vector>

#include "access/table_copies.h"
#include "jobs/triggers/event.h"

namespace ringleader::triggers {

// Returns INVALID_ARGUMENT, which calls it the name of a `what`, unless the name is a short word.
absl::Status CheckPlainName(absl::string_view what, const std::string& name);
// Returns INVALID_ARGUMENT unless the trigger has exactly one target, whose name is well formed.
absl::Status CheckTarget(const v1::TriggerDefinition& trigger);
// Returns the rights that the trigger's owner needs to call the target.
access::CopyPart RightsOnTarget(const v1::TriggerDefinition& trigger);

// Returns the body of a call with as many of the records as fit, and at least one.
absl::StatusOr<LambdaEvent> WriteCall(const v1::TriggerDefinition& trigger,
                                      const dynamodb::RecordOrigin& origin,
                                      const ChangeRecords& records);
// Returns for each record of the batch whether the target has accepted it with this answer.
std::vector<bool> AcceptedRecords(const v1::TriggerDefinition& trigger, const std::string& answer,
                                  const ChangeRecords& batch);
// Returns the error of an answer that has not accepted all records.
std::string PartialFailure(const v1::TriggerDefinition& trigger, const std::string& answer);

}  // namespace ringleader::triggers

#endif  // RINGLEADER_JOBS_TRIGGERS_TARGET_KINDS_H_

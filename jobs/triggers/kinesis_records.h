// The PutRecords call with which a table's changes go to Kinesis (docs/triggers.md). Thread-safe.
#ifndef RINGLEADER_JOBS_TRIGGERS_KINESIS_RECORDS_H_
#define RINGLEADER_JOBS_TRIGGERS_KINESIS_RECORDS_H_

#include <string>
#include <vector>

#include "jobs/triggers/event.h"

namespace ringleader::triggers {

// Returns the request for as many of the records as fit in one, and at least one.
absl::StatusOr<LambdaEvent> WritePutRecords(const v1::TriggerDefinition& trigger,
                                            const dynamodb::RecordOrigin& origin,
                                            const ChangeRecords& records);

// Reads the response. Returns for each record whether Kinesis has stored it.
std::vector<bool> StoredRecords(const std::string& answer);
// Returns the error code of the call or of its first failed record. The message may quote an item.
std::string KinesisErrorCode(const std::string& answer);

}  // namespace ringleader::triggers

#endif  // RINGLEADER_JOBS_TRIGGERS_KINESIS_RECORDS_H_

// Notes the records that a trigger gives up in its dead-letter table (docs/triggers.md).
//
// Threads: the runtime's executor.
#ifndef RINGLEADER_JOBS_TRIGGERS_DEAD_LETTERS_H_
#define RINGLEADER_JOBS_TRIGGERS_DEAD_LETTERS_H_

#include <functional>
#include <string>

#include "jobs/runner/runtime.h"
#include "jobs/triggers/event.h"

namespace ringleader::triggers {

struct Loss {
  dynamodb::RecordOrigin origin;
  uint64_t next = 0;      // the position in the shard
  ChangeRecords records;  // empty: the stream has dropped the records from `next` on
  std::string reason;
  int64_t time_us = 0;
};

// Returns INVALID_ARGUMENT unless the table's key is one string.
absl::Status CheckDeadLetterTable(const v1::Table& table);

// Puts one item for each record, or one for a gap. A repetition overwrites the same items.
async::Task<absl::Status> NoteDeadLetters(jobs::Runtime& runtime,
                                          const v1::TriggerDefinition& trigger, const Loss& loss);

}  // namespace ringleader::triggers

#endif  // RINGLEADER_JOBS_TRIGGERS_DEAD_LETTERS_H_

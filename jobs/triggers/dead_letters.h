// Notes the records that a trigger gives up in its dead-letter table (docs/triggers.md).
//
// Threads: NoteDeadLetters and its callback run on the router's executor.
#ifndef RINGLEADER_JOBS_TRIGGERS_DEAD_LETTERS_H_
#define RINGLEADER_JOBS_TRIGGERS_DEAD_LETTERS_H_

#include <functional>
#include <string>

#include "client/routing/router.h"
#include "jobs/triggers/event.h"

namespace ringleader::triggers {

struct Loss {
  client::RecordOrigin origin;
  uint64_t next = 0;      // the position in the shard
  ChangeRecords records;  // empty: the stream has dropped the records from `next` on
  std::string reason;
  int64_t time_us = 0;
};

// Returns INVALID_ARGUMENT unless the table's key is one string.
absl::Status CheckDeadLetterTable(const v1::Table& table);

// Puts one item for each record, or one for a gap. A repetition overwrites the same items.
void NoteDeadLetters(client::Router& router, const v1::TriggerDefinition& trigger, const Loss& loss,
                     std::function<void(absl::Status)> done);

}  // namespace ringleader::triggers

#endif  // RINGLEADER_JOBS_TRIGGERS_DEAD_LETTERS_H_

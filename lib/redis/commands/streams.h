// The parts that the commands for streams share. Thread-safe.
#ifndef RINGLEADER_REDIS_COMMANDS_STREAMS_H_
#define RINGLEADER_REDIS_COMMANDS_STREAMS_H_

#include "redis/commands/command.h"

namespace ringleader::redis {

// Returns null if the key does not exist.
absl::StatusOr<StreamLog*> FindStream(Call& call, size_t at);
// Creates an empty stream at a key that does not exist.
absl::StatusOr<StreamLog*> CreateStream(Call& call, size_t at);
// Returns the error for a missing stream or group.
absl::Status NoGroup(absl::string_view key, absl::string_view group, absl::string_view suffix = "");

// Reads "5-3", or "5" with the given sequence number.
absl::StatusOr<StreamId> StreamIdOf(absl::string_view text, uint64_t sequence = 0);
// Reads one end of a range, which may also be "-" or "+", or be excluded by "(".
absl::StatusOr<StreamId> RangeIdOf(absl::string_view text, bool is_end);

void WriteRecord(const StreamLog::Record& record, ReplyWriter& reply);
void WriteRecords(const std::vector<StreamLog::Record>& records, ReplyWriter& reply);

// Returns the number of entries that were ever added up to `id`, or -1 if deletions hide it.
int64_t EntriesUpTo(const StreamLog& stream, StreamId id);
// Returns whether XDEL has left a gap at or after `id`.
bool HasGapFrom(const StreamLog& stream, StreamId id);

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_COMMANDS_STREAMS_H_

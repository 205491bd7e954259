// The sources of a lock's fencing tokens.
//
// Each entry of a partition's log has a time in microseconds, which exceeds that of the entry
// before it whatever the clocks do. The first token of an item exceeds the time of its creation,
// and no item is deleted whose token exceeds the time of its last write. Tokens therefore rise
// through a deletion without any assumption on clocks. An item from before cluster version 12 has
// its entry's index instead of the time.
//
// A restore or a recovery brings back an older item, so a token is also at least the node's time.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_LOCKS_LOCK_TOKENS_H_
#define RINGLEADER_CLIENT_KEY_VALUE_LOCKS_LOCK_TOKENS_H_

#include <chrono>
#include <cstdint>

#include "client/key_value/opened_table.h"

namespace ringleader::key_value {

// An item of a table of locks, read from its partition's leader.
struct TimedItem {
  Snapshot snapshot;
  // The highest token with which the item may be deleted. It is 0 if there is no item.
  uint64_t position = 0;
  uint64_t now_us = 0;  // the node's time; 0 without an item, or for such an old one
  Instant received;

  // Returns the least token that may be issued at `now`.
  uint64_t LeastToken(const Instant& now) const;
};

// The read takes no lease, which the next write of the item would have to revoke. A `timeout` of
// zero is the client's.
Future<absl::StatusOr<TimedItem>> ReadTimedItem(Runtime& runtime, const OpenedTable& table,
                                                absl::string_view name,
                                                std::chrono::milliseconds timeout = {});

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_LOCKS_LOCK_TOKENS_H_

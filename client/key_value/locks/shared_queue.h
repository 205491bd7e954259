// The queue of release 0.12, which holds all waiters of a lock in one item (lock_records.h).
//
// The clients of that release know no line. If they ran beside one, the faster side could keep the
// lock to itself. The first waiter of the line therefore joins the shared queue while that has
// older clients, and waits for its turn there. Until cluster version 13, every waiter joins it, so
// that older clients and tools see the whole order.
//
// Threads: the connection's executor.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_LOCKS_SHARED_QUEUE_H_
#define RINGLEADER_CLIENT_KEY_VALUE_LOCKS_SHARED_QUEUE_H_

#include <cstdint>
#include <vector>

#include "client/key_value/locks/lock_line.h"

namespace ringleader::key_value {

// Older clients keep the item within this many waiters.
inline constexpr size_t kSharedQueuePlaces = 256;

// Returns the number of live older clients that are ahead of every waiter with a place. The first
// of the line may use the turn of any such waiter, so the two orders cannot block each other.
size_t OlderClientsAhead(const std::vector<QueuedWaiter>& waiters, int64_t now_ms);

// Adds the waiter at the end, or renews its record.
LockLine::Written JoinSharedQueue(const LockLine& line, uint64_t id, WaiterRecord record);
// Removes the waiter. Then rings for the first live one, or deletes the item if it has none.
Future<absl::Status> LeaveSharedQueue(LockLine line, uint64_t id);

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_LOCKS_SHARED_QUEUE_H_

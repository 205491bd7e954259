// The writes of a lock's holder. They need only the holder's id, so any process can make them.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_LOCKS_LOCK_HOLDING_H_
#define RINGLEADER_CLIENT_KEY_VALUE_LOCKS_LOCK_HOLDING_H_

#include <chrono>
#include <cstdint>
#include <string>

#include "client/key_value/opened_table.h"

namespace ringleader::key_value {

// A renewal starts after a third of the term, and a dead waiter's lease can delay it by a second.
inline constexpr std::chrono::milliseconds kLockTermMin = std::chrono::seconds(3);
inline constexpr std::chrono::milliseconds kLockTermMax = std::chrono::hours(1);

absl::Status CheckLockTerm(std::chrono::milliseconds term);
// Returns how long another client must see no renewal before it may end a holding.
Duration TakeOverTime(std::chrono::milliseconds term, double clock_drift);

// Returns the name of the lock whose Check this is, or nothing for any other action.
std::optional<std::string> LockOfCheck(const TransactionAction& action);

// The writes fail with kConditionFailed if the lock has another holder.
struct LockHolding {
  // An item is deleted only if its token does not exceed its position (lock_tokens.h).
  enum class Removal : uint8_t { kNone, kIfPossible, kPossible };

  TransactionAction Check() const;
  // Sets the term, but never to a shorter one: a late renewal must not cut a later one short.
  Future<OpenedTable::Written> Renew(std::chrono::milliseconds term, const Clock& clock) const;
  // Only the executor may call it. A `timeout` of zero is the client's.
  void Free(Runtime& runtime, Removal removal, std::chrono::milliseconds timeout,
            Callback<WriteResult> done) const;

  OpenedTable table;
  std::string name;
  uint64_t holder = 0;
};

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_LOCKS_LOCK_HOLDING_H_

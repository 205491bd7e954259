// The items of a table of locks. They are a stored format: attributes may be added, but not
// changed.
//
// The table's only key is the string `name`, and it holds these kinds of item.
//
//   NAME                        A lock, as a LockRecord. It alone decides who holds the lock.
//   ringleader:line:NAME        The tickets of that lock's waiters, as a LineRecord.
//   ringleader:place:SLOT:NAME  The PlaceRecord of the waiter with ticket % kLockPlaces == SLOT.
//   ringleader:queue:NAME       A leftover of releases 0.11 and 0.12, which Prune deletes.
//   ringleader:bell:SLOT   A counter `rings`, which the waiters with id % kLockBells == SLOT watch.
//                          All locks of the table share the bells, which say nothing about a lock.
//
// A line or a place that has only its key counts as missing.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_LOCKS_LOCK_RECORDS_H_
#define RINGLEADER_CLIENT_KEY_VALUE_LOCKS_LOCK_RECORDS_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "ringleader/attributes.h"
#include "ringleader/client.h"

namespace ringleader::key_value {

inline constexpr absl::string_view kLockQueuePrefix = "ringleader:queue:";
inline constexpr absl::string_view kLockLinePrefix = "ringleader:line:";
inline constexpr absl::string_view kLockPlacePrefix = "ringleader:place:";
inline constexpr absl::string_view kLockBellPrefix = "ringleader:bell:";
inline constexpr uint64_t kLockBells = 1024;
// This bounds the items that a user without the permission to delete leaves behind. A waiter whose
// place a later ticket takes is passed, and then returns.
inline constexpr uint64_t kLockPlaces = 65536;
inline constexpr int64_t kMissedRenewalsMax = 3;
// The `holder` of a lock that an operator has broken. Nobody holds it, but its term must still end.
inline constexpr uint64_t kBrokenHolder = 0;

// The attributes other than `name` and `fence` describe the latest holder, even after its release.
struct LockRecord {
  std::string name;
  std::optional<uint64_t> holder;  // the id of the claim; missing while the lock is free
  uint64_t fence = 0;              // the token; 0 until the item's first holder
  uint32_t term_ms = 0;
  int64_t renewed_ms = 0;  // since 1970
  Binary value;
  // Clients before release 0.11 leave these out.
  std::optional<std::string> client =
      std::nullopt;  // PROGRAM@HOST, or the name that the client was given
  std::optional<int64_t> since_ms = std::nullopt;  // when it took the lock
};
RINGLEADER_ITEM(LockRecord, name, holder, fence, term_ms, renewed_ms, value, client, since_ms);

inline bool IsHeld(const LockRecord& lock) {
  return lock.holder.value_or(kBrokenHolder) != kBrokenHolder;
}

// A waiter that has died stays in the queue until another waiter removes it.
struct WaiterRecord {
  std::string client;
  int64_t since_ms = 0;    // when it began to wait
  int64_t renewed_ms = 0;  // when it last rewrote this record
  uint32_t period_ms = 0;  // the time until it will do so again
};
RINGLEADER_ITEM(WaiterRecord, client, since_ms, renewed_ms, period_ms);

// Returns true if the waiter has missed several renewals by the time of day.
inline bool IsOverdue(const WaiterRecord& waiter, int64_t now_ms) {
  return waiter.renewed_ms + kMissedRenewalsMax * waiter.period_ms <= now_ms;
}

// The line holds the tickets from the first up to the next. Some of them may have been given up.
struct LineRecord {
  uint64_t first_ticket = 0;  // it is this one's turn
  uint64_t next_ticket = 0;
  uint64_t beats = 0;      // rises with each turn, and while the first waiter lives
  int64_t renewed_ms = 0;  // at the latest beat
  std::optional<uint64_t> cutoff = std::nullopt;  // the places with fewer beats are dead
};
RINGLEADER_ITEM(LineRecord, first_ticket, next_ticket, beats, renewed_ms, cutoff);

struct PlaceRecord {
  uint64_t ticket = 0;
  uint64_t waiter_id = 0;
  uint64_t claim = 0;  // differs after the waiter has reconnected
  uint64_t beats = 0;  // of the line, when the waiter last wrote this
  WaiterRecord waiter;
};
RINGLEADER_ITEM(PlaceRecord, ticket, waiter_id, claim, beats, waiter);

inline bool IsLive(const PlaceRecord& place, const LineRecord& line) {
  return place.beats >= line.cutoff.value_or(0);
}

// Return the keys of the kinds of item.
Attributes LockKey(absl::string_view name);
Attributes LockLineKey(absl::string_view name);
Attributes LockPlaceKey(absl::string_view name, uint64_t ticket);
Attributes LockBellKey(uint64_t waiter);

absl::Status CheckLockName(absl::string_view name);
// Adds the names of the lock and its table to an error.
absl::Status InLock(absl::string_view table, absl::string_view name, const absl::Status& error);

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_LOCKS_LOCK_RECORDS_H_

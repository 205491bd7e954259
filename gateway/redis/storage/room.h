// Room holds the latest count of one database, and decides from it how much a gateway may write
// before the next one.
//
// Writers may fill the database to a twelfth above its limit. Other gateways write too, so between
// two counts each takes only a third of the room that is left. Above that size, they may add half
// of what has been freed, so the size falls and writes go on, also after the limit was lowered.
//
// A write counts by an estimate until it ends, and then by its real growth. A command such as COPY
// or SETRANGE can add far more than its arguments, so the estimate follows its recent executions.
//
// Thread-safe.
#ifndef RINGLEADER_GATEWAY_REDIS_STORAGE_ROOM_H_
#define RINGLEADER_GATEWAY_REDIS_STORAGE_ROOM_H_

#include <cstdint>
#include <map>
#include <optional>

#include "absl/strings/string_view.h"
#include "common/base/mutex.h"
#include "common/env/clock.h"

namespace ringleader::redis {

// The sums of the partitions' counters (redis.proto, RedisUsage).
struct Usage {
  struct Expired {
    int64_t since_us = 0;
    uint64_t keys = 0;
  };

  uint64_t stored_keys = 0;
  uint64_t keys = 0;
  uint64_t bytes = 0;
  uint64_t volatile_keys = 0;
  double time_to_live_ms = 0;
  std::map<uint64_t, Expired> expired;  // by partition
};

class Room {
 public:
  // The state at the beginning of a count.
  struct Ticket {
    uint64_t number = 0;
    uint64_t settled_bytes = 0;  // the count includes these writes, and may lack all others
  };

  // One or more commands that may add data.
  struct Write {
    absl::string_view command;  // of the last one; it outlives the room
    uint64_t commands = 1;
    uint64_t argument_bytes = 0;
  };

  Ticket BeginCount();
  // Takes a complete count, unless a later one has arrived. `limit` is 0 if none is to be enforced.
  void EndCount(const Ticket& ticket, const Usage& usage, uint64_t limit, const Instant& now);
  // Refuses and delays nothing until the next count.
  void Open();

  // Returns true if the database was above `limit` and had no key that the policy may evict.
  bool IsFull(uint64_t limit, bool evicts_volatile) const;
  // Counts a write and returns its estimate, unless it should wait and `may_wait`. No write waits
  // for an old count.
  std::optional<uint64_t> Admit(const Write& write, const Instant& now, bool may_wait = true);
  // Must follow each admitted write, also one that has failed.
  void Settle(const Write& write, uint64_t estimate, uint64_t grown_bytes);
  // Returns whether the writes since the last count, or its age, call for another one.
  bool WantsCount(const Instant& now) const;

  // Returns the live bytes, if they were counted within `age_max`.
  std::optional<uint64_t> Bytes(Duration age_max, const Instant& now) const;
  // Returns the expired keys that the counts have shown.
  uint64_t expired_keys() const;

 private:
  mutable Mutex mutex_;
  uint64_t tickets_ ABSL_GUARDED_BY(mutex_) = 0;
  Ticket taken_ ABSL_GUARDED_BY(mutex_);
  Instant counted_ ABSL_GUARDED_BY(mutex_);
  Usage usage_ ABSL_GUARDED_BY(mutex_);
  uint64_t expired_keys_ ABSL_GUARDED_BY(mutex_) = 0;
  bool is_enforced_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t limit_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t settled_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t admitted_bytes_ ABSL_GUARDED_BY(mutex_) = 0;  // those, and the writes under way
  // By command, the bytes that it has recently added beyond its arguments.
  std::map<absl::string_view, uint64_t> extra_bytes_ ABSL_GUARDED_BY(mutex_);
  uint64_t admitted_bytes_max_ ABSL_GUARDED_BY(mutex_) = 0;
  // The lowest size since the database grew too large; 0: it is not too large.
  uint64_t lowest_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_STORAGE_ROOM_H_

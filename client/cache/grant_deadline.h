// Until when what one session was granted for one partition, in one term of its leader, may be read
// from memory (docs/internals/cache-protocol.md). Entries that were granted together share one; a
// renewal extends it for all of them, another session or another term has another one, and so
// extends nothing here.
//
// Threads: Extend and Revoke by one thread at a time, that of the session's lane; everything else
// by any.
//
// Why a reader loads two numbers and needs no lock: both only grow. Whatever mixture of an older
// and a newer pair it sees is no later than the newer one, and it learns of neither before the
// lane's thread did everything that came before in the lane (release, acquire). The raw one is
// stored first and loaded last: a mixture is an older boot time, which looks like a sleep at most.
// Revoke lowers both, and a reader that sees either of those stores finds the deadline over.
#ifndef RINGLEADER_CLIENT_CACHE_GRANT_DEADLINE_H_
#define RINGLEADER_CLIENT_CACHE_GRANT_DEADLINE_H_

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "common/env/clock.h"

namespace ringleader::client {

class CacheLane;

// Returns how far the time of day is ahead of the boot-time clock. Steering moves both alike, so
// this changes only when the time of day is set. That may be the only sign of a virtual machine's
// pause. `now` must have been read before the call.
inline int64_t WallOffsetNs(const Clock& clock, const Instant& now) {
  return clock.WallMicros() * 1000 - now.boot.count();
}

// Whose grants they are: of which lane, in which of its streams, and in which partition and term.
struct GrantOrigin {
  const CacheLane* lane = nullptr;  // to be compared only
  uint64_t stream = 0;
  uint64_t partition = 0;
  uint64_t term = 0;
};

class GrantDeadline {
 public:
  GrantDeadline() = default;
  explicit GrantDeadline(const GrantOrigin& origin) : origin_(origin) {}

  const GrantOrigin& origin() const { return origin_; }

  static constexpr int64_t kNever = INT64_MIN / 4;             // differences of it don't overflow
  static constexpr int64_t kNoWallOffset = INT64_MAX / 4 * 3;  // no time of day reaches it

  // A deadline by both clocks; it is over when either says so (HolderElapsed).
  struct Reading {
    int64_t raw_ns = kNever;
    int64_t boot_ns = kNever;
    int64_t wall_offset_ns = kNoWallOffset;  // when the request was sent

    // Returns the deadline with any jump ahead of the time of day counted as time that has passed.
    Reading After(int64_t offset_ns) const {
      if (offset_ns <= wall_offset_ns + kSleepMin.count()) return *this;
      const int64_t lost_ns = offset_ns - wall_offset_ns + kSleepUncounted.count();
      return {std::max(raw_ns - lost_ns, kNever), std::max(boot_ns - lost_ns, kNever), offset_ns};
    }
    bool IsOver(const Instant& now) const { return WasOver(now, Duration(0)); }
    // Whether it was over already `ago` before now.
    bool WasOver(const Instant& now, Duration ago) const {
      const int64_t raw_left = raw_ns - (now.raw - ago).count();
      const int64_t boot_left = boot_ns - (now.boot - ago).count();
      const bool slept = raw_left - boot_left > kSleepMin.count();
      return raw_left <= 0 || boot_left <= (slept ? kSleepUncounted.count() : 0);
    }
  };

  // `sent`: when the request was sent that is being answered; never when the answer came. A life
  // that would take something back by either clock changes nothing.
  void Extend(const Instant& sent, Duration life, int64_t wall_offset_ns = kNoWallOffset) {
    const int64_t raw_ns = (sent.raw + life).count();
    const int64_t boot_ns = (sent.boot + life).count();
    if (raw_ns < raw_ns_.load(std::memory_order_relaxed) ||
        boot_ns < boot_ns_.load(std::memory_order_relaxed)) {
      return;
    }
    raw_ns_.store(raw_ns, std::memory_order_release);
    boot_ns_.store(boot_ns, std::memory_order_release);
    wall_offset_ns_.store(wall_offset_ns, std::memory_order_release);
  }

  // Ends the deadline for every lookup, whatever staleness it accepts. Extend must not follow.
  void Revoke() {
    raw_ns_.store(kNever);
    boot_ns_.store(kNever);
    is_revoked_ = true;
  }
  bool is_revoked() const { return is_revoked_; }

  // Readers mark the deadline, so that only grants in use are renewed. The test keeps the cache
  // line shared between processors.
  void MarkUsed() const {
    if (!is_used_.load(std::memory_order_relaxed)) is_used_.store(true, std::memory_order_relaxed);
  }
  bool TakeUsed() const { return is_used_.exchange(false, std::memory_order_relaxed); }

  // The offset is stored last and loaded first, so an old deadline never has a newer one.
  Reading Load() const {
    const int64_t wall_offset_ns = wall_offset_ns_.load(std::memory_order_acquire);
    const int64_t boot_ns = boot_ns_.load(std::memory_order_acquire);
    return {raw_ns_.load(std::memory_order_acquire), boot_ns, wall_offset_ns};
  }
  bool IsOverNow(const Clock& clock) const {
    const Reading reading = Load();
    const Instant now = clock.Now();
    return reading.After(WallOffsetNs(clock, now)).IsOver(now);
  }

 private:
  const GrantOrigin origin_ = {};
  std::atomic<int64_t> raw_ns_{kNever};
  std::atomic<int64_t> boot_ns_{kNever};
  std::atomic<int64_t> wall_offset_ns_{kNoWallOffset};
  std::atomic<bool> is_revoked_{false};
  mutable std::atomic<bool> is_used_{false};
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_CACHE_GRANT_DEADLINE_H_

// PromptFollower decides which of a busy leader's two followers gets each entry at once. A commit
// needs only one of them. The other's appends wait a few milliseconds, and so share a packet, a
// wake-up and a sync (replication/raft.md, "A late second follower").
//
// The follower that acknowledges an entry first becomes the prompt one. A late follower thus takes
// over as soon as the other is slower by that wait. Once in each tick, both get an entry at once.
//
// It only delays messages, which no rule of Raft forbids. Not thread-safe.
#ifndef RINGLEADER_REPLICATION_REPLICA_PROMPT_FOLLOWER_H_
#define RINGLEADER_REPLICATION_REPLICA_PROMPT_FOLLOWER_H_

#include <utility>

#include "common/env/clock.h"
#include "replication/types.h"

namespace ringleader::replication {

class PromptFollower {
 public:
  // `wait` is the longest delay of an append.
  explicit PromptFollower(Duration wait) : wait_(wait) {}

  // Returns true if an append whose last entry is `last` may wait.
  bool MayWait(ReplicaId to, Index last, const Instant& now) {
    if (last > newest_) {
      // A wait saves nothing unless further entries follow within it.
      is_for_both_ = std::exchange(is_race_due_, false) || 2 * WaiterElapsed(sent_, now) >= wait_;
      newest_ = last;
      sent_ = now;
    }
    return last == newest_ && !is_for_both_ && prompt_ != 0 && to != prompt_;
  }
  void Acknowledged(ReplicaId from, Index index) {
    if (index <= acknowledged_) return;
    acknowledged_ = index;
    prompt_ = from;
  }
  void Tick() { is_race_due_ = true; }

 private:
  Duration wait_;
  ReplicaId prompt_ = 0;
  Index acknowledged_ = 0;  // by any follower
  Index newest_ = 0;        // that was sent
  Instant sent_;
  bool is_for_both_ = true;  // the newest entry
  bool is_race_due_ = false;
};

}  // namespace ringleader::replication

#endif  // RINGLEADER_REPLICATION_REPLICA_PROMPT_FOLLOWER_H_

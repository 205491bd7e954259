// RequestStages measures how long one request spends in each stage at a node. Not thread-safe.
#ifndef RINGLEADER_NODE_PARTITION_STATE_REQUEST_STAGES_H_
#define RINGLEADER_NODE_PARTITION_STATE_REQUEST_STAGES_H_

#include <algorithm>
#include <array>
#include <cstdint>

#include "client/protocol/timing.h"

namespace ringleader {

class RequestStages {
 public:
  enum Stage : uint8_t { kQueue, kLease, kLock, kRead, kCommit, kStages };

  // Ends the current stage. The first one is kQueue, and begins at `received`.
  void Enter(Stage next, const Instant& received, const Instant& now) {
    const uint32_t elapsed_us =
        std::max(total_us_, client::TimingMicros(WaiterElapsed(received, now)));
    spent_us_[stage_] += elapsed_us - total_us_;
    total_us_ = elapsed_us;
    stage_ = next;
  }
  // Returns the time of the stages that have ended.
  Duration total() const { return std::chrono::microseconds(total_us_); }

  // The leader syncs its log while its followers do, so the disk's part of a commit is an estimate:
  // a write waits for the sync that is under way, and then for its own. A node that has just
  // started or was idle has no estimate. Its commits still show a wait for the disk, without which
  // client::QueueingIn would count all of a sole voter's commit as queueing.
  void WriteTo(data::v1::Timing& timing, Duration sync_time) const {
    const uint32_t estimate_us = std::max(uint32_t{1}, client::TimingMicros(2 * sync_time));
    const uint32_t sync_us = std::min(spent_us_[kCommit], estimate_us);
    timing.set_queue_us(spent_us_[kQueue]);
    timing.set_lease_us(spent_us_[kLease]);
    timing.set_lock_us(spent_us_[kLock]);
    timing.set_disk_us(spent_us_[kRead] + sync_us);
    timing.set_replication_us(spent_us_[kCommit] - sync_us);
  }

 private:
  std::array<uint32_t, kStages> spent_us_ = {};
  uint32_t total_us_ = 0;
  Stage stage_ = kQueue;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STATE_REQUEST_STAGES_H_

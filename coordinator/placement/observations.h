// The latest reports of the nodes, as the metadata leader keeps them in memory.
#ifndef RINGLEADER_COORDINATOR_PLACEMENT_OBSERVATIONS_H_
#define RINGLEADER_COORDINATOR_PLACEMENT_OBSERVATIONS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/env/clock.h"
#include "ringleader/coordinator/v1/membership.pb.h"

namespace ringleader::coordinator {

// How far one replica is behind its leader (coordinator/health/replica_lag.h).
struct ReplicaLag {
  bool is_behind = false;
  uint64_t entries = 0;  // committed, and not applied there
  uint64_t target = 0;   // the commit index that it has to reach next; 0: none yet
  Instant target_set;
};

// What one node said last.
struct NodeSeen {
  Instant heard;
  bool complete = false;  // has sent a complete report in this attendance
  bool hung_up = false;   // its attendance has ended, and it has not begun another
  bool draining = false;
  bool disk_stalled = false;  // its disk takes no writes
  bool disk_full = false;     // and this is why
  bool encrypted = false;
  uint64_t free_bytes = 0;
  uint64_t progress = 0;
  std::map<uint64_t, v1::ReplicaReport> replicas;  // by partition
  uint64_t free_bytes_min = 0;
  std::vector<v1::TableDemand> demands = {};
  std::string commit = {};                   // of its build
  std::map<uint64_t, ReplicaLag> lags = {};  // by partition
  uint64_t sync_us = 0;
  bool disk_slow = false;  // far slower than its peers' (coordinator/health/slow_disks.h)
  std::optional<Instant> disk_differs_since = {};  // from what disk_slow states
  v1::ProcessState process = {};
  Instant steady_since = {};  // its reports have arrived without a gap since then
  // The verdict (coordinator/sickness/verdict.h).
  bool is_unreached = false;  // it is blamed for a cut link to another node
  bool is_barred = false;     // it should lead only where no other replica can
  v1::SpaceUse space = {};
  std::vector<v1::StreamUse> streams = {};
  std::set<uint64_t> cut_off_from = {};  // by the verdict, it cannot replicate with these nodes
  bool forgets_receipts = false;

  bool IsBehind(uint64_t partition) const {
    const auto lag = lags.find(partition);
    return lag != lags.end() && lag->second.is_behind;
  }
  bool CanLead() const { return !draining && !disk_stalled; }
  bool ShouldLead() const { return CanLead() && !is_barred; }

  // Returns true if the node can store `bytes` more. A node that reports no free space and is not
  // full cannot measure it.
  bool HasRoomFor(uint64_t bytes) const {
    return !disk_full && (free_bytes == 0 || free_bytes >= free_bytes_min + bytes);
  }
};
using Observations = std::map<uint64_t, NodeSeen>;  // by node

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_PLACEMENT_OBSERVATIONS_H_

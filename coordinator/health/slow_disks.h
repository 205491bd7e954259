// Finds the nodes whose log syncs are far slower than their peers'. A leader applies only entries
// that it has synced itself, so the balancer moves the leaderships away from such a node. As a
// follower it delays no write, and its syncs show when the disk has recovered.
#ifndef RINGLEADER_COORDINATOR_HEALTH_SLOW_DISKS_H_
#define RINGLEADER_COORDINATOR_HEALTH_SLOW_DISKS_H_

#include "coordinator/placement/observations.h"

namespace ringleader::coordinator {

// Updates NodeSeen::disk_slow. The comparison is with the median, so at most a minority is slow.
void UpdateSlowDisks(const Instant& now, Observations& seen);

struct CoordinatorDisk {
  uint64_t sync_us = 0;
  bool hung_up = false;
  bool disk_slow = false;
  std::optional<Instant> disk_differs_since = {};
};
// Likewise compares the coordinators, by id.
void UpdateSlowDisks(const Instant& now, std::map<uint64_t, CoordinatorDisk>& disks);

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_HEALTH_SLOW_DISKS_H_

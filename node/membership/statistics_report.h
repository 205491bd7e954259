// Reports the sizes of tables and indexes to the metadata leader.
#ifndef RINGLEADER_NODE_MEMBERSHIP_STATISTICS_REPORT_H_
#define RINGLEADER_NODE_MEMBERSHIP_STATISTICS_REPORT_H_

#include "node/background/leader_statistics.h"
#include "ringleader/coordinator/v1/membership.pb.h"

namespace ringleader {

// Adds the changed figures to the report of a leader, which must then be sent.
void AddStatistics(LeaderStatistics& leaders, coordinator::v1::ReplicaReport& report);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_MEMBERSHIP_STATISTICS_REPORT_H_

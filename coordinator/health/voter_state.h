// Whether a partition can count on one of its voters, by what the voter's own node said last. One
// answer for all who ask: health, and whoever is about to take another voter away.
//
// Pure functions.
#ifndef RINGLEADER_COORDINATOR_HEALTH_VOTER_STATE_H_
#define RINGLEADER_COORDINATOR_HEALTH_VOTER_STATE_H_

#include <cstdint>

#include "coordinator/metadata/metadata.h"
#include "coordinator/placement/balancer.h"

namespace ringleader::coordinator {

enum class VoterState {
  kWell,    // its node says so
  kUnsure,  // disconnected but counted as alive, damaged, or without the end of its log
  kUnable,  // away, failed, without a log to vote by, or not there at all
};

VoterState StateOfVoter(const Metadata& metadata, const Observations& seen, uint64_t partition,
                        uint64_t replica, uint64_t node);

// What the replica's own node says of it; null: the node is not heard, or has no such replica.
const v1::ReplicaReport* OwnReport(const Observations& seen, uint64_t partition, uint64_t replica,
                                   uint64_t node);

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_HEALTH_VOTER_STATE_H_

// PeerState is what a replica knows of one other member: how the exchange of reports goes, and the
// link that sends to it. It derives that member's row of `ringctl replica list`.
//
// Threads: the runtime's executor.
#ifndef RINGLEADER_JOBS_REGIONS_PEER_STATE_H_
#define RINGLEADER_JOBS_REGIONS_PEER_STATE_H_

#include <memory>
#include <optional>
#include <string>

#include "jobs/regions/link.h"
#include "jobs/regions/region_term.h"

namespace ringleader::regions {

struct PeerState {
  explicit PeerState(Duration now) : answered_at(now), called_by_at(now) {}

  // Returns true if the writes of this replica have not reached the member for `limit`.
  bool IsStalled(Duration now, Duration limit) const;
  bool IsUnreachable(Duration now, Duration limit) const {
    return !error.empty() && now - answered_at > limit;
  }
  // `report` is the member's newest, or null.
  v1::ReplicaInfo Describe(const v1::Table& table, const Member& member,
                           const v1::MemberReport* report, const RegionLimits& limits,
                           Duration now) const;

  std::unique_ptr<Link> link;              // null: nothing is sent
  std::optional<Duration> unserved_since;  // while this replica has writes and no link

  bool is_calling = false;
  std::pair<uint64_t, uint64_t> told = {UINT64_MAX, 0};  // the table's revision and the checkpoint
  Duration called_at{0};
  Duration answered_at;
  Duration called_by_at;
  bool has_answered = false;  // in this term
  bool is_absent = false;     // its region has no such replica
  std::string error;
  int64_t clock_offset_us = 0;  // the least by which its clock is ahead, or behind if negative
  v1::ReplicaCheckpoint seen;
  int64_t confirmed_us = 0;  // a reset that the member reveals from now on is later than this
};

}  // namespace ringleader::regions

#endif  // RINGLEADER_JOBS_REGIONS_PEER_STATE_H_

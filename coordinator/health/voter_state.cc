#include "coordinator/health/voter_state.h"

namespace ringleader::coordinator {

const v1::ReplicaReport* OwnReport(const Observations& seen, uint64_t partition, uint64_t replica,
                                   uint64_t node) {
  const auto host = seen.find(node);
  if (host == seen.end()) return nullptr;
  const auto report = host->second.replicas.find(partition);
  const bool is_own = report != host->second.replicas.end() && report->second.replica() == replica;
  return is_own ? &report->second : nullptr;
}

VoterState StateOfVoter(const Metadata& metadata, const Observations& seen, uint64_t partition,
                        uint64_t replica, uint64_t node) {
  const v1::NodeRecord* const record = metadata.FindNode(node);
  if (record == nullptr || !record->node().alive() ||
      record->node().state() == v1::NODE_STATE_REMOVED) {
    return VoterState::kUnable;
  }
  const auto host = seen.find(node);
  if (host == seen.end() || !host->second.complete) return VoterState::kUnsure;
  const v1::ReplicaReport* const report = OwnReport(seen, partition, replica, node);
  // One that has applied nothing has not got its plan yet, or lost its log.
  if (report == nullptr || !report->failure().empty() || report->needs_replacement() ||
      report->applied() == 0) {
    return VoterState::kUnable;
  }
  return host->second.hung_up || report->lost_end() || !report->bad_file().empty()
             ? VoterState::kUnsure
             : VoterState::kWell;
}

}  // namespace ringleader::coordinator

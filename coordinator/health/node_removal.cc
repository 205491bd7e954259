#include "coordinator/health/node_removal.h"

#include <map>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/health/voter_state.h"

namespace ringleader::coordinator {
namespace {

using Voters = std::map<uint64_t, uint64_t>;  // replicas, and their nodes

Voters VotersAmong(const google::protobuf::RepeatedPtrField<v1::Replica>& members) {
  Voters voters;
  for (const v1::Replica& replica : members) {
    if (replica.voter()) voters[replica.id()] = replica.node();
  }
  return voters;
}

// Each of which the partition may need a majority of: those that its leader names, or that are
// recorded while it names none for good; and those that the move under way makes of them, unless
// its new replica is not fit to vote and so was not asked to yet.
std::vector<Voters> VotersThatCount(const Metadata& metadata, const Observations& seen,
                                    const v1::PartitionRecord& record) {
  const uint64_t partition = record.partition().id();
  uint64_t leader = 0;
  const v1::ReplicaReport* const report =
      Balancer::LeaderReport(metadata, seen, partition, &leader);
  const bool is_final =
      report != nullptr && report->configuration_committed() && !report->joint() &&
      StateOfVoter(metadata, seen, partition, report->replica(), leader) == VoterState::kWell;
  const Voters now = VotersAmong(is_final ? report->members() : record.partition().replicas());
  if (!record.has_move()) return {now};
  const v1::MoveRecord& move = record.move();
  Voters other = now;
  if (other.erase(move.add_replica()) > 0) {
    if (!move.aborting()) return {now};
    other[move.remove_replica()] = move.remove_node();
  } else {
    const VoterState added =
        StateOfVoter(metadata, seen, partition, move.add_replica(), move.add_node());
    if (is_final && added == VoterState::kUnable && move.add_replica() != 0) return {now};
    other.erase(move.remove_replica());
    other[move.add_replica()] = move.add_node();
  }
  other.erase(0);  // the missing side of a move that only adds or only removes
  return {now, other};
}

}  // namespace

absl::Status KeepsMajorities(const Metadata& metadata, const Observations& seen, uint64_t node) {
  absl::Status unsure;
  for (const auto& [id, record] : metadata.partitions()) {
    for (const Voters& voters : VotersThatCount(metadata, seen, record)) {
      size_t well = 0, whole = 0, open = 0;
      bool has_node = false;
      for (const auto& [replica, host] : voters) {
        const VoterState state = StateOfVoter(metadata, seen, id, replica, host);
        has_node |= host == node;
        if (host != node && state == VoterState::kWell) {
          ++well;
          whole += OwnReport(seen, id, replica, host)->bad_file().empty();
        }
        open += host != node && state == VoterState::kUnsure;
      }
      if (has_node && well > 0 && whole == 0) {
        return absl::FailedPreconditionError(absl::StrCat(
            "partition ", id, " would have no replica without a file that can't be read"));
      }
      if (!has_node || well > voters.size() / 2) continue;
      if (well + open <= voters.size() / 2) {
        return absl::FailedPreconditionError(
            absl::StrCat("partition ", id, " would have ", well, " of its ", voters.size(),
                         " voters: no majority, and its data could not be read or written again"));
      }
      unsure = absl::UnavailableError(
          absl::StrCat("not all replicas of partition ", id,
                       " that would remain are reporting with a complete log; try again later, or "
                       "use --force and lose the data that only this node holds"));
    }
  }
  return unsure;
}

}  // namespace ringleader::coordinator

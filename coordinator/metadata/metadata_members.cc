#include "coordinator/metadata/metadata_members.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "replication/raft/configuration.h"

namespace ringleader::coordinator {

using replication::Contains;
using replication::Member;

namespace {

MembersChange InOrder(MembersChange change) {
  std::sort(change.voters.begin(), change.voters.end());
  std::sort(change.learners.begin(), change.learners.end());
  return change;
}

// Also demotes the predecessor on the same coordinator, if there is one.
MembersChange WithVoter(MembersChange change, const Member& member) {
  const auto old = std::find_if(change.voters.begin(), change.voters.end(),
                                [&](const Member& voter) { return voter.node == member.node; });
  std::erase(change.learners, member);
  if (old != change.voters.end()) {
    change.learners.push_back(*old);
    change.voters.erase(old);
  }
  change.voters.push_back(member);
  return InOrder(std::move(change));
}

}  // namespace

std::optional<MembersChange> NextMembersChange(
    const Metadata& metadata, const replication::Configuration& current,
    const std::vector<replication::ReplicaId>* caught_up) {
  if (!metadata.formed() || current.joint()) return std::nullopt;
  const auto is_current = [caught_up](const Member& member) {
    return caught_up == nullptr || absl::c_linear_search(*caught_up, member.replica);
  };
  std::vector<Member> wanted;
  for (const auto& [id, record] : metadata.coordinators()) {
    if (record.incarnation() != 0 && !record.leaving()) wanted.push_back({record.replica(), id});
  }
  MembersChange change{current.voters, current.learners};
  // What is nobody's replica any more leaves first.
  for (const Member& learner : current.learners) {
    if (Contains(wanted, learner.replica)) continue;
    std::erase(change.learners, learner);
    return change;
  }
  for (const Member& member : wanted) {
    if (Contains(current.voters, member.replica)) continue;
    if (!Contains(current.learners, member.replica)) {
      change.learners.push_back(member);
      return InOrder(std::move(change));
    }
    if (!metadata.coordinators().at(member.node).standby() && is_current(member))
      return WithVoter(std::move(change), member);
  }
  for (const Member& voter : current.voters) {
    const auto record = metadata.coordinators().find(voter.node);
    if (record != metadata.coordinators().end() && !record->second.leaving()) continue;
    MembersChange without = change;
    std::erase(without.voters, voter);
    without.learners.push_back(voter);
    const auto healthy = static_cast<size_t>(absl::c_count_if(without.voters, is_current));
    if (healthy > without.voters.size() / 2) return InOrder(std::move(without));
  }
  return std::nullopt;
}

}  // namespace ringleader::coordinator

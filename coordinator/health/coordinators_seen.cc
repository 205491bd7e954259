#include "coordinator/health/coordinators_seen.h"

#include <algorithm>
#include <utility>

#include "coordinator/health/process_checks.h"

namespace ringleader::coordinator {

void CoordinatorsSeen::Take(uint64_t id, CoordinatorSeen answer) {
  CoordinatorSeen& seen = seen_[id];
  const bool continues =
      seen.process.has_value() && answer.process.has_value() &&
      seen.process->clock().started_ns() == answer.process->clock().started_ns() &&
      WaiterElapsed(seen.heard, answer.heard) < kReportGapMax;
  answer.steady_since = continues ? seen.steady_since : answer.heard;
  seen = std::move(answer);
}

const CoordinatorSeen* CoordinatorsSeen::Find(uint64_t id) const {
  const auto found = seen_.find(id);
  return found == seen_.end() ? nullptr : &found->second;
}

std::set<uint64_t> CoordinatorsSeen::Responsive(const Instant& now) const {
  std::set<uint64_t> ids;
  for (const auto& [id, seen] : seen_) {
    if (WaiterElapsed(seen.heard, now) < alive_timeout_) ids.insert(id);
  }
  return ids;
}

std::map<uint64_t, v1::ProcessState> CoordinatorsSeen::States(const Metadata& metadata,
                                                              const Instant& now) const {
  std::map<uint64_t, v1::ProcessState> states;
  for (const uint64_t id : Responsive(now)) {
    const std::optional<v1::ProcessState>& process = seen_.at(id).process;
    if (process.has_value() && metadata.coordinators().contains(id)) states[id] = *process;
  }
  return states;
}

std::map<uint64_t, std::string> CoordinatorsSeen::FindLagging(
    const Metadata& metadata, const replication::ReplicaView& leader, const Instant& now) const {
  std::map<uint64_t, std::string> why;
  for (const replication::Member& voter : leader.configuration.voters) {
    if (std::ranges::count(leader.caught_up, voter.replica) == 0)
      why[voter.node] = "Its copy is behind the leader's, or does not answer.";
  }
  for (const auto& [id, seen] : seen_) {
    if (seen.process.has_value() && seen.process->is_stalled())
      why[id] = "The leader's entries do not reach its log. Check its disk and its network.";
    if (!seen.missing.empty()) why[id] = seen.missing;
  }
  const std::set<uint64_t> responsive = Responsive(now);
  std::erase_if(why, [&](const auto& each) {
    return !responsive.contains(each.first) || !metadata.coordinators().contains(each.first);
  });
  return why;
}

}  // namespace ringleader::coordinator

#include "coordinator/health/replica_lag.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "coordinator/health/voter_state.h"
#include "coordinator/metadata/server_labels.h"
#include "coordinator/placement/balancer.h"

namespace ringleader::coordinator {
namespace {

// The gap between the two keeps the state from flapping.
constexpr Duration kBehindAfter = std::chrono::seconds(5);
constexpr Duration kCurrentWithin = std::chrono::seconds(2);

void UpdateLag(const v1::ReplicaReport& leader, const v1::ReplicaReport& own, const Instant& now,
               ReplicaLag& lag) {
  lag.entries = leader.commit() - std::min(leader.commit(), own.applied());
  const bool is_reached =
      &leader == &own || absl::c_linear_search(leader.caught_up(), own.replica());
  const Duration waited = WaiterElapsed(lag.target_set, now);
  if (is_reached && lag.entries == 0) {
    lag.is_behind = false;
  } else if (lag.target != 0 && is_reached && own.applied() >= lag.target) {
    if (waited <= kCurrentWithin) lag.is_behind = false;
  } else if (lag.target != 0) {
    if (waited >= kBehindAfter) lag.is_behind = true;
    return;
  }
  lag.target = leader.commit();
  lag.target_set = now;
}

}  // namespace

void DoubtReplicas(NodeSeen& node) {
  for (const auto& [partition, report] : node.replicas) node.lags[partition] = {.is_behind = true};
}

void UpdateLags(const Metadata& metadata, const Instant& now, Observations& seen) {
  for (auto& [id, node] : seen)
    std::erase_if(node.lags, [&replicas = node.replicas](const auto& each) {
      return !replicas.contains(each.first);
    });
  for (const auto& [partition, record] : metadata.partitions()) {
    uint64_t leader_node = 0;
    const v1::ReplicaReport* const leader =
        Balancer::LeaderReport(metadata, seen, partition, &leader_node);
    if (leader == nullptr || seen.at(leader_node).hung_up) continue;
    for (const v1::Replica& member : leader->members()) {
      if (const v1::ReplicaReport* own = OwnReport(seen, partition, member.id(), member.node()))
        UpdateLag(*leader, *own, now, seen.at(member.node()).lags[partition]);
    }
  }
}

void AddLags(const Metadata& metadata, const Observations& seen, v1::StatusResponse& status) {
  for (v1::NodeUsage& usage : *status.mutable_node_usage()) {
    for (const auto& [partition, lag] : seen.at(usage.node()).lags) {
      const auto record = metadata.partitions().find(partition);
      const auto& replicas = seen.at(usage.node()).replicas;
      if (replicas.contains(partition) && replicas.at(partition).forked()) continue;
      if (!lag.is_behind || record == metadata.partitions().end()) continue;
      for (const v1::Replica& replica : record->second.partition().replicas()) {
        if (!replica.voter() || replica.node() != usage.node()) continue;
        usage.set_replicas_behind(usage.replicas_behind() + 1);
        usage.set_entries_behind(usage.entries_behind() + lag.entries);
      }
    }
    if (usage.replicas_behind() == 0) continue;
    status.add_alarms(
        absl::StrCat(NodeSubject(metadata.FindNode(usage.node())->node()),
                     " is behind: ", usage.replicas_behind(),
                     usage.entries_behind() == 0
                         ? " replicas are not in contact with a leader"
                         : absl::StrCat(" replicas lack ", usage.entries_behind(), " log entries"),
                     ". Stop no other node until it has caught up."));
  }
}

}  // namespace ringleader::coordinator

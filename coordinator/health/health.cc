#include "coordinator/health/health.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/count_text.h"
#include "coordinator/health/voter_state.h"
#include "coordinator/metadata/server_labels.h"

namespace ringleader::coordinator {
namespace {

// Returns whether a voter of a growing cluster is merely too new to have reported a log.
bool IsStarting(const Metadata& metadata, const Observations& seen,
                const v1::PartitionRecord& record, const v1::Replica& replica) {
  const v1::Partition& partition = record.partition();
  const v1::NodeRecord* const host = metadata.FindNode(replica.node());
  const v1::ReplicaReport* const own =
      OwnReport(seen, partition.id(), replica.id(), replica.node());
  if (host == nullptr || !host->node().alive() || host->node().state() == v1::NODE_STATE_REMOVED ||
      (own != nullptr && !own->failure().empty()))
    return false;
  const bool is_child = partition.id() > metadata.plan().partitions();
  uint64_t node = 0;
  if (Balancer::LeaderReport(metadata, seen, partition.id(), &node) == nullptr)
    return is_child && partition.leader_term() == 0;
  return is_child || metadata.replicas() > metadata.plan().replicas();
}

v1::PartitionHealth HealthOf(const Metadata& metadata, const Observations& seen,
                             const v1::PartitionRecord& record) {
  v1::PartitionHealth health;
  health.set_partition(record.partition().id());
  uint32_t voters = 0, voters_alive = 0, starting = 0;
  for (const v1::Replica& replica : record.partition().replicas()) {
    if (!replica.voter()) continue;
    ++voters;
    const v1::ReplicaReport* const own =
        OwnReport(seen, health.partition(), replica.id(), replica.node());
    if (own != nullptr && !own->bad_file().empty())
      health.set_replicas_damaged(health.replicas_damaged() + 1);
    // Of one that is not heard at this moment nothing bad is known.
    if (StateOfVoter(metadata, seen, record.partition().id(), replica.id(), replica.node()) !=
        VoterState::kUnable) {
      ++voters_alive;
    } else if (IsStarting(metadata, seen, record, replica)) {
      ++starting;
    }
  }
  health.set_has_quorum(voters_alive + starting > voters / 2);
  health.set_replicas_alive(voters_alive);
  health.set_replicas_wanted(metadata.replicas());
  health.set_voters(voters);
  if (record.has_recovery())
    health.set_moving(
        absl::StrCat("being recovered from ", NodeLabel(metadata, record.recovery().node())));
  if (record.has_move()) {
    const v1::MoveRecord& move = record.move();
    std::vector<std::string> sides;
    if (move.remove_node() != 0) sides.push_back("from " + NodeLabel(metadata, move.remove_node()));
    if (move.add_node() != 0) sides.push_back("to " + NodeLabel(metadata, move.add_node()));
    health.set_moving(absl::StrCat(absl::StrJoin(sides, " "),
                                   move.aborting() ? ", being aborted" : "", " (", move.reason(),
                                   ")"));
  }
  return health;
}

constexpr size_t kReplicaAlarmsMax = 20;

std::string BadFileText(const v1::ReplicaReport& report) {
  if (report.outvoted())
    return "it differs from the majority, serves nothing, and will be rebuilt.";
  return absl::StrCat("it is damaged: the node can't read ", report.bad_file(),
                      ". It serves its other keys, and will be repaired from the other replicas. "
                      "If it is the only replica, restore a backup into a new cluster.");
}

// Replicas that stand still because of something that is wrong with them.
void AddReplicaAlarms(const Metadata& metadata, const Observations& seen,
                      v1::StatusResponse& response) {
  size_t failed = 0;
  for (const auto& [node, host] : seen) {
    const v1::NodeRecord* record = metadata.FindNode(node);
    if (record == nullptr || !record->node().alive()) continue;
    for (const auto& [partition, report] : host.replicas) {
      const bool is_well = report.failure().empty() && report.bad_file().empty();
      if (is_well || ++failed > kReplicaAlarmsMax) continue;
      response.add_alarms(
          absl::StrCat("Replica ", report.replica(), " of partition ", partition, " on ",
                       NodeLabel(metadata, node), ": ",
                       report.failure().empty() ? BadFileText(report) : report.failure()));
    }
  }
  for (const Divergence& divergence : FindDivergences(metadata, seen)) {
    if (divergence.odd.empty()) continue;  // the balancer's Disputes raise that alarm
    response.add_alarms(absl::StrCat("Partition ", divergence.partition, ": replica ",
                                     divergence.odd.front().replica, " on ",
                                     NodeLabel(metadata, divergence.odd.front().node),
                                     " differs from the majority and will be rebuilt."));
  }
  if (failed > kReplicaAlarmsMax) {
    response.add_alarms(absl::StrCat(failed - kReplicaAlarmsMax, " more replicas have failed."));
  }
}

void AddDiskAlarm(const v1::Node& node, const NodeSeen& seen, v1::StatusResponse& response) {
  const v1::SpaceUse& space = seen.space;
  const bool lacks_inodes = seen.disk_full && space.total_inodes() != 0 &&
                            space.free_inodes() < std::max<uint64_t>(space.free_inodes_min(), 1);
  if (lacks_inodes) {
    response.add_alarms(absl::StrCat(
        NodeSubject(node), ": its disk is short of inodes (", space.free_inodes(), " of ",
        space.total_inodes(), " free; see `df -i`), so it rejects writes. Delete files of other ",
        "programs or enlarge the file system; the node resumes automatically."));
    if (seen.free_bytes >= seen.free_bytes_min) return;
  }
  if (seen.disk_full) {
    response.add_alarms(absl::StrCat(
        NodeSubject(node), ": its disk is full (", seen.free_bytes,
        " bytes free), so it rejects writes. Free some space; the node resumes automatically."));
  } else if (seen.disk_stalled) {
    response.add_alarms(
        absl::StrCat(NodeSubject(node), ": its disk is stalled. Check the device."));
  }
}

// The repair after the loss of a zone puts two of three replicas into one of the others. A cluster
// that has too few zones even with all its nodes raises no alarm.
void AddZoneAlarms(const Metadata& metadata, v1::StatusResponse& response) {
  std::vector<PlacementNode> nodes;
  for (const auto& [id, record] : metadata.nodes()) {
    const v1::Node& node = record.node();
    if (node.state() == v1::NODE_STATE_UP &&
        (node.alive() || !Balancer::IsSuperseded(metadata, node)))
      nodes.push_back({id, node.zone()});
  }
  const size_t cap = ZoneCap(nodes, metadata.replicas());
  if (cap == 0 || 2 * cap >= metadata.replicas()) return;
  std::map<std::string, size_t> dependent;  // partitions, by zone
  for (const auto& [id, record] : metadata.partitions()) {
    std::map<std::string, size_t> in_zone;
    size_t voters = 0;
    for (const v1::Replica& replica : record.partition().replicas()) {
      const v1::NodeRecord* const host = metadata.FindNode(replica.node());
      if (!replica.voter() || host == nullptr) continue;
      ++voters;
      ++in_zone[host->node().zone()];
    }
    for (const auto& [zone, count] : in_zone) {
      if (!zone.empty() && count > cap && 2 * count >= voters) ++dependent[zone];
    }
  }
  for (const auto& [zone, count] : dependent) {
    response.add_alarms(
        absl::StrCat(count, " partitions lose their quorum if the zone ", zone,
                     " fails. Their replicas spread out again while nodes run in three zones."));
  }
}

void AddAlarms(const Metadata& metadata, const Observations& seen, v1::StatusResponse& response) {
  size_t without_quorum = 0, short_of_replicas = 0, without_leader = 0;
  for (const v1::PartitionHealth& health : response.partitions()) {
    without_quorum += !health.has_quorum();
    short_of_replicas += health.replicas_alive() < health.replicas_wanted();
    uint64_t node = 0;
    without_leader += Balancer::LeaderReport(metadata, seen, health.partition(), &node) == nullptr;
  }
  if (metadata.partitions().empty()) {
    response.add_alarms(absl::StrCat("The cluster has no partitions yet: ", metadata.replicas(),
                                     " nodes are needed, ", metadata.nodes().size(),
                                     " have registered. Start more nodes, or lower --replicas with "
                                     "`ringctl cluster replicas`."));
  }
  if (without_quorum > 0) {
    response.add_alarms(
        absl::StrCat(CountText(without_quorum, "partition has", "partitions have"),
                     " no quorum and cannot be read or written. Restart the missing "
                     "nodes, or run `ringctl recover` if those are gone permanently."));
  }
  if (without_leader > without_quorum) {
    response.add_alarms(
        absl::StrCat(CountText(without_leader, "partition reports", "partitions report"),
                     " no leader. If this lasts, run `ringctl doctor`."));
  }
  if (short_of_replicas > 0) {
    response.add_alarms(absl::StrCat(CountText(short_of_replicas, "partition is", "partitions are"),
                                     " under-replicated."));
  }
  std::set<uint64_t> hosts;
  for (const auto& [id, record] : metadata.partitions()) {
    for (const v1::Replica& replica : record.wish()) hosts.insert(replica.node());
  }
  for (const auto& [id, record] : metadata.nodes()) {
    if (record.node().state() == v1::NODE_STATE_REMOVED) continue;
    // A wiped disk's former id: once its replicas live elsewhere nobody waits for it any more.
    const bool is_past = !hosts.contains(id) && Balancer::IsSuperseded(metadata, record.node());
    if (!record.node().alive() && !is_past) {
      response.add_alarms(absl::StrCat(NodeSubject(record.node()), " is unresponsive."));
    }
    const auto found = seen.find(id);
    if (record.node().alive() && found != seen.end() && found->second.hung_up) {
      response.add_alarms(absl::StrCat(NodeSubject(record.node()),
                                       " has disconnected: it stopped or is unreachable."));
    }
    // What a node said last says nothing of one that is gone.
    if (found != seen.end() && record.node().alive()) {
      AddDiskAlarm(record.node(), found->second, response);
    }
  }
  AddZoneAlarms(metadata, response);
  AddReplicaAlarms(metadata, seen, response);
}

}  // namespace

v1::StatusResponse DescribeHealth(const Metadata& metadata, const Observations& seen,
                                  const std::vector<std::string>& coordinator_addresses,
                                  uint64_t coordinator_leader,
                                  const std::set<uint64_t>& coordinators_alive) {
  v1::StatusResponse response;
  response.set_formation(metadata.plan().formation());
  response.set_map_version(metadata.version());
  response.set_coordinator_leader(coordinator_leader);
  response.set_cluster_version(metadata.cluster_version());
  for (const auto& [id, record] : metadata.coordinators()) {
    v1::Coordinator& coordinator = *response.add_coordinators();
    coordinator.set_id(id);
    coordinator.set_name(record.name());
    coordinator.set_admin_address(record.admin_address());
    coordinator.set_version(record.version());
    if (record.has_versions()) *coordinator.mutable_versions() = record.versions();
    coordinator.set_leader(id == coordinator_leader);
    coordinator.set_alive(coordinators_alive.contains(id));
    if (!coordinator.alive()) {
      response.add_alarms(
          absl::StrCat(Capitalized(CoordinatorLabel(metadata, id)), " is unresponsive."));
    }
    if (id <= coordinator_addresses.size()) {
      coordinator.set_address(coordinator_addresses[id - 1]);
    }
  }
  for (const auto& [id, record] : metadata.nodes()) {
    v1::Node& node = *response.add_nodes() = record.node();
    if (const auto host = seen.find(id); host != seen.end()) node.set_commit(host->second.commit);
  }
  for (const auto& [id, record] : metadata.partitions()) {
    *response.add_partitions() = HealthOf(metadata, seen, record);
  }
  AddAlarms(metadata, seen, response);
  if (metadata.grows() && !metadata.awaits_replicas() && metadata.replicas() < kGrownSize &&
      metadata.CountUsableNodes() >= kGrownSize) {
    response.add_warnings(absl::StrCat(
        "The cluster has ", metadata.CountUsableNodes(),
        " nodes, and survives the loss of none, because its number of replicas is set to ",
        metadata.replicas(), ". Run `ringctl cluster replicas 3`."));
  }
  return response;
}

}  // namespace ringleader::coordinator

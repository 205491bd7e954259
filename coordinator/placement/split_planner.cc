#include "coordinator/placement/split_planner.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/process/features.h"
#include "coordinator/metadata/server_labels.h"

namespace ringleader::coordinator {
namespace {

constexpr Duration kSplitRequestLasts = std::chrono::minutes(1);
constexpr size_t kSplitsAtOnceMax = 4;
// Beside an idle applier, a split needs only these parts of the usual load and its duration.
constexpr double kIdleApplierLoadDivisor = 20;
constexpr double kOverloadedLoadDivisor = 200;  // its requests are then costly
constexpr int kIdleApplierTimeDivisor = 10;

const v1::ReplicaReport* HealthyReplica(const NodeSeen& node, uint64_t partition) {
  const auto found = node.replicas.find(partition);
  if (found == node.replicas.end()) return nullptr;
  const v1::ReplicaReport& report = found->second;
  const bool is_healthy = report.failure().empty() && report.bad_file().empty() &&
                          !report.lost_end() && report.applied() > 0;
  return is_healthy ? &report : nullptr;
}

// The children share the parent's files at first. Each rewrites its half before they are freed.
absl::Status CheckReadyToSplit(const Metadata& metadata, const Observations& seen,
                               const v1::PartitionRecord& record) {
  if (record.has_move() || record.has_recovery())
    return absl::FailedPreconditionError("a move or a recovery is under way");
  for (const v1::Replica& replica : record.wish()) {
    const auto node = seen.find(replica.node());
    const v1::Node& known = metadata.FindNode(replica.node())->node();
    const v1::ReplicaReport* report =
        node == seen.end() ? nullptr : HealthyReplica(node->second, record.partition().id());
    if (report == nullptr || report->replica() != replica.id() || !known.alive() ||
        known.state() != v1::NODE_STATE_UP || node->second.hung_up || node->second.draining ||
        node->second.disk_stalled || node->second.IsBehind(record.partition().id())) {
      return absl::FailedPreconditionError(absl::StrCat("its replica on ",
                                                        NodeLabel(metadata, replica.node()),
                                                        " is not healthy, or the node is leaving"));
    }
    if (!node->second.HasRoomFor(report->bytes())) {
      return absl::FailedPreconditionError(absl::StrCat(NodeLabel(metadata, replica.node()),
                                                        " needs ", report->bytes(),
                                                        " more free bytes for it"));
    }
  }
  return absl::OkStatus();
}

bool HasHadLeader(const Metadata& metadata, uint64_t partition) {
  const auto found = metadata.partitions().find(partition);
  return found == metadata.partitions().end() || found->second.partition().leader_term() > 0;
}

bool IsServed(const Metadata& metadata, const PartitionLeaders& leaders, uint64_t partition) {
  return leaders.contains(partition) || !metadata.partitions().contains(partition);
}

// Returns the number of tokens, less one, above which a partition splits for the sake of the nodes.
// A cluster that waits for its third node keeps its one copy of the data on one machine.
uint64_t WidthForNodes(const Metadata& metadata) {
  if (!metadata.plan().splits_for_nodes() || metadata.awaits_replicas()) return UINT64_MAX;
  for (const auto& [id, record] : metadata.partitions()) {
    if (static_cast<uint32_t>(record.wish_size()) != metadata.replicas()) return UINT64_MAX;
  }
  return UINT64_MAX / PartitionsForNodes(metadata.CountUsableNodes());
}

// Returns the nodes that have an applier without a leader, unless the operator has chosen the
// number of partitions. The ids decide the appliers, so a node may keep an idle one at its bound.
std::set<uint64_t> NodesWithIdleAppliers(const Metadata& metadata, const Observations& seen,
                                         const PartitionLeaders& leaders) {
  constexpr size_t kLeadersPerApplierMax = 2;
  // The remaining partitions are for splits by size.
  if (!metadata.plan().splits_for_nodes() || metadata.partitions().size() >= kPartitionsMax / 4)
    return {};
  std::map<uint64_t, std::vector<uint64_t>> used;  // the applier of each leader, by node
  for (const auto& [id, leader] : leaders) {
    if (const uint32_t appliers = seen.at(leader.node).process.appliers(); appliers > 1)
      used[leader.node].push_back(id % appliers);
  }
  std::set<uint64_t> nodes;
  for (const auto& [node, busy] : used) {
    const size_t appliers = seen.at(node).process.appliers();
    if (busy.size() < kLeadersPerApplierMax * appliers &&
        std::set(busy.begin(), busy.end()).size() < appliers)
      nodes.insert(node);
  }
  return nodes;
}

}  // namespace

void SplitPlanner::Reset() {
  requests_.clear();
  busy_since_.clear();
  settled_since_.clear();
}

absl::Status SplitPlanner::Request(const Metadata& metadata, const Observations& seen,
                                   const v1::SplitPartitionRequest& request, const Instant& now) {
  if (!HasFeature(metadata.cluster_version(), feature::kSplits)) {
    return absl::InvalidArgumentError(
        absl::StrCat("splits need cluster version ", feature::kSplits.version,
                     ", and the cluster is at version ", metadata.cluster_version(),
                     ". Run `ringctl cluster version --raise`"));
  }
  const uint64_t id = request.partition();
  if (metadata.splits().contains(id)) return absl::OkStatus();
  const auto found = metadata.partitions().find(id);
  if (found == metadata.partitions().end())
    return absl::NotFoundError(absl::StrCat("there is no partition ", id));
  const v1::Partition& partition = found->second.partition();
  if (partition.first_token() == partition.last_token())
    return absl::InvalidArgumentError(absl::StrCat("partition ", id, " has only one token"));
  if (request.token() != 0 &&
      (request.token() <= partition.first_token() || request.token() > partition.last_token())) {
    return absl::InvalidArgumentError(
        absl::StrFormat("the token must be above %016x and at most %016x", partition.first_token(),
                        partition.last_token()));
  }
  if (metadata.partitions().size() >= kPartitionsMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("a cluster has at most ", kPartitionsMax, " partitions"));
  }
  if (const absl::Status ready = CheckReadyToSplit(metadata, seen, found->second); !ready.ok()) {
    return absl::FailedPreconditionError(
        absl::StrCat("partition ", id, " cannot split yet: ", ready.message()));
  }
  requests_[id] = {request.token(), now};
  return absl::OkStatus();
}

std::optional<v1::SealPartition> SplitPlanner::Wanted(uint64_t partition,
                                                      const v1::ReplicaReport& report,
                                                      const NodeSeen* roomy, const Instant& now) {
  const double load = report.load().reads() + report.load().writes();
  const bool needs_applier =
      roomy != nullptr && load * (roomy->process.overloaded_by().empty() ? kIdleApplierLoadDivisor
                                                                         : kOverloadedLoadDivisor) >
                              static_cast<double>(options_.load);
  const bool is_busy = options_.load != 0 && report.divisible_by_load() &&
                       (needs_applier || load > static_cast<double>(options_.load));
  if (!is_busy) busy_since_.erase(partition);
  v1::SealPartition seal;
  seal.set_partition(partition);
  if (const auto requested = requests_.find(partition); requested != requests_.end()) {
    seal.set_token(requested->second.token);
  } else if (is_busy && WaiterElapsed(busy_since_.try_emplace(partition, now).first->second, now) >=
                            options_.load_for / (needs_applier ? kIdleApplierTimeDivisor : 1)) {
    seal.set_by_load(true);
  } else if (options_.bytes == 0 || report.bytes() <= options_.bytes ||
             !report.divisible_by_bytes()) {
    return std::nullopt;
  }
  return seal;
}

void SplitPlanner::Decide(const Metadata& metadata, const Observations& seen,
                          const PartitionLeaders& leaders, const Disputes& disputes,
                          const Instant& now, Decision& decision, std::set<uint64_t>& splitting) {
  if (!HasFeature(metadata.cluster_version(), feature::kSplits)) return;
  std::erase_if(requests_, [&](const auto& each) {
    return WaiterElapsed(each.second.since, now) >= kSplitRequestLasts;
  });
  std::erase_if(busy_since_,
                [&](const auto& each) { return !metadata.partitions().contains(each.first); });
  size_t ordered = 0;
  const uint64_t width_max = WidthForNodes(metadata);
  const std::set<uint64_t> roomy = NodesWithIdleAppliers(metadata, seen, leaders);
  for (const auto& [id, leader] : leaders) {
    const v1::PartitionRecord& record = metadata.partitions().at(id);
    if (leader.report->has_seal()) {
      splitting.insert(id);
      if (record.has_move()) continue;
      v1::FinishSplit& command = *decision.commands.emplace_back().mutable_finish_split();
      command.set_partition(id);
      command.set_expected_plan_version(record.plan_version());
      *command.mutable_seal() = leader.report->seal();
      continue;
    }
    if (disputes.Contains(id) && !requests_.contains(id)) continue;
    std::optional<v1::SealPartition> seal = Wanted(
        id, *leader.report, roomy.contains(leader.node) ? &seen.at(leader.node) : nullptr, now);
    const uint64_t width = record.partition().last_token() - record.partition().first_token();
    if (!seal.has_value() && width > width_max) {
      seal.emplace().set_partition(id);
      seal->set_token(record.partition().first_token() + width / 2 + 1);
    }
    if (!seal.has_value() || ordered >= kSplitsAtOnceMax ||
        metadata.partitions().size() + splitting.size() >= kPartitionsMax ||
        !CheckReadyToSplit(metadata, seen, record).ok()) {
      continue;
    }
    ++ordered;
    splitting.insert(id);
    for (const v1::Replica& replica : record.wish())
      *decision.orders[replica.node()].add_seal() = *seal;
  }
  DestroyParents(metadata, seen, leaders, now, decision);
}

// A child that has had a leader exists on a majority of its nodes, so the parent's data is safe.
void SplitPlanner::DestroyParents(const Metadata& metadata, const Observations& seen,
                                  const PartitionLeaders& leaders, const Instant& now,
                                  Decision& decision) {
  if (metadata.splits().empty()) return;
  for (const auto& [node, host] : seen) {
    for (const auto& [parent, report] : host.replicas) {
      const auto found = metadata.splits().find(parent);
      if (found == metadata.splits().end()) continue;
      const v1::Split& split = found->second;
      if (!HasHadLeader(metadata, split.lower()) || !HasHadLeader(metadata, split.upper()))
        continue;
      const Instant& settled = settled_since_.try_emplace(parent, now).first->second;
      const bool has_children = HealthyReplica(host, split.lower()) != nullptr &&
                                HealthyReplica(host, split.upper()) != nullptr;
      // While a child has no leader, this replica may be the last copy of its data.
      const bool is_needless = IsServed(metadata, leaders, split.lower()) &&
                               IsServed(metadata, leaders, split.upper()) &&
                               WaiterElapsed(settled, now) >= options_.parent_kept_for;
      if (!has_children && !is_needless) continue;
      v1::DestroyReplica& order = *decision.orders[node].add_destroy();
      order.set_partition(parent);
      order.set_replica(report.replica());
    }
  }
}

}  // namespace ringleader::coordinator

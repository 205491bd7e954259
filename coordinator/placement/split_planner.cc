#include "coordinator/placement/split_planner.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "client/protocol/split_reason.h"
#include "common/base/logging.h"
#include "common/probes/rare_branches.h"
#include "coordinator/metadata/server_labels.h"

namespace ringleader::coordinator {
namespace {

constexpr Duration kSplitRequestLasts = std::chrono::minutes(1);
constexpr size_t kSplitsAtOnceMax = 4;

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

}  // namespace

void SplitPlanner::Reset() {
  requests_.clear();
  strained_.clear();
  extended_.clear();
  hindered_.Reset();
  ordered_.clear();
  settled_since_.clear();
}

absl::Status SplitPlanner::Request(const Metadata& metadata, const Observations& seen,
                                   const v1::SplitPartitionRequest& request, const Instant& now) {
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

std::optional<SplitCause> SplitPlanner::Wanted(uint64_t partition, const SplitReasons& reasons,
                                               const Instant& now) {
  if (requests_.contains(partition))
    return SplitCause{v1::SPLIT_REASON_OPERATOR, "`ringctl partition split`"};
  const auto unless_hindered = [&](std::optional<SplitCause> cause) -> std::optional<SplitCause> {
    if (!cause.has_value() || cause->obstacle.empty()) return cause;
    hindered_.Note(partition, *cause, now);
    return std::nullopt;
  };
  const std::optional<SplitCause> load = unless_hindered(reasons.OfLoad(partition));
  const std::optional<SplitCause> extent = unless_hindered(reasons.OfExtent(partition));
  const bool has_load_lasted = HasLasted(strained_, partition, load, now);
  const bool has_extent_lasted = HasLasted(extended_, partition, extent, now);
  return has_load_lasted ? load : has_extent_lasted ? extent : std::nullopt;
}

bool SplitPlanner::HasLasted(Onsets& onsets, uint64_t partition,
                             const std::optional<SplitCause>& cause, const Instant& now) {
  if (!cause.has_value()) {
    onsets.erase(partition);
    return false;
  }
  auto& [reason, since] = onsets.try_emplace(partition, cause->reason, now).first->second;
  // A rate that has lasted for minutes does not make a short strain count.
  if (reason == v1::SPLIT_REASON_REQUEST_RATE && cause->reason != reason) since = now;
  reason = cause->reason;
  return WaiterElapsed(since, now) >= cause->must_last;
}

v1::SealPartition SplitPlanner::Directive(const v1::Partition& partition, const SplitCause& cause) {
  const uint64_t id = partition.id();
  if (std::exchange(ordered_[id], cause.reason) != cause.reason)
    LogInfo("partition ", id, " splits (", client::SplitReasonText(cause.reason),
            "): ", cause.evidence);
  if (cause.reason == v1::SPLIT_REASON_NODES) RARE_BRANCH("split: for nodes");
  if (cause.reason == v1::SPLIT_REASON_SIZE) RARE_BRANCH("split: for size");
  if (cause.reason == v1::SPLIT_REASON_PROCESSOR) RARE_BRANCH("split: for the processor");
  if (cause.reason == v1::SPLIT_REASON_DISK) RARE_BRANCH("split: for the disk");
  v1::SealPartition seal;
  seal.set_partition(id);
  seal.set_by_load(cause.reason == v1::SPLIT_REASON_PROCESSOR ||
                   cause.reason == v1::SPLIT_REASON_DISK ||
                   cause.reason == v1::SPLIT_REASON_REQUEST_RATE);
  if (cause.reason == v1::SPLIT_REASON_OPERATOR) seal.set_token(requests_.at(id).token);
  if (cause.reason == v1::SPLIT_REASON_NODES)
    seal.set_token(partition.first_token() +
                   (partition.last_token() - partition.first_token()) / 2 + 1);
  return seal;
}

void SplitPlanner::Decide(const Metadata& metadata, const Observations& seen,
                          const PartitionLeaders& leaders, const Disputes& disputes,
                          const Instant& now, Decision& decision, std::set<uint64_t>& splitting) {
  std::erase_if(requests_, [&](const auto& each) {
    return WaiterElapsed(each.second.since, now) >= kSplitRequestLasts;
  });
  const auto has_split = [&](const auto& each) {
    return !metadata.partitions().contains(each.first);
  };
  std::erase_if(strained_, [&](const auto& each) {
    return !leaders.contains(each.first) || disputes.Contains(each.first);
  });
  std::erase_if(extended_, has_split);
  std::erase_if(ordered_, has_split);
  size_t ordered = 0;
  const SplitReasons reasons(options_, metadata, seen, leaders);
  for (const auto& [id, leader] : leaders) {
    const v1::PartitionRecord& record = metadata.partitions().at(id);
    if (leader.report->has_seal()) {
      splitting.insert(id);
      if (record.has_move()) continue;
      v1::FinishSplit& command = *decision.commands.emplace_back().mutable_finish_split();
      command.set_partition(id);
      command.set_expected_plan_version(record.plan_version());
      *command.mutable_seal() = leader.report->seal();
      if (ordered_.contains(id)) command.set_reason(ordered_.at(id));
      continue;
    }
    if (disputes.Contains(id) && !requests_.contains(id)) continue;
    std::optional<SplitCause> cause = Wanted(id, reasons, now);
    if (!cause.has_value() || ordered >= kSplitsAtOnceMax) continue;
    cause->obstacle = metadata.partitions().size() + splitting.size() >= kPartitionsMax
                          ? "the cluster has the most partitions that it can have"
                          : std::string(CheckReadyToSplit(metadata, seen, record).message());
    if (!cause->obstacle.empty()) {
      if (!record.has_move()) hindered_.Note(id, *cause, now);
      continue;
    }
    ++ordered;
    splitting.insert(id);
    const v1::SealPartition seal = Directive(record.partition(), *cause);
    for (const v1::Replica& replica : record.wish())
      *decision.orders[replica.node()].add_seal() = seal;
  }
  hindered_.EndRound();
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
                               WaiterElapsed(settled, now) >= parent_kept_for_;
      if (!has_children && !is_needless) continue;
      v1::DestroyReplica& order = *decision.orders[node].add_destroy();
      order.set_partition(parent);
      order.set_replica(report.replica());
    }
  }
}

}  // namespace ringleader::coordinator

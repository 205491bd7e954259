#include "coordinator/placement/split_reasons.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/metadata/server_labels.h"

namespace ringleader::coordinator {
namespace {

constexpr size_t kFewPartitions = 8;
// The ids decide the appliers, so a node may keep an idle one at this bound.
constexpr size_t kLeadersPerApplierMax = 2;
// These are shares of a node's cores, which it reports in tenths. A node that other processes
// starve is not saturated, and neither is any of several servers that share their cores.
constexpr double kSaturatedIdleMax = 0.15;
constexpr double kSaturatedOwnMin = 0.65;
constexpr double kRoomyIdleMin = 0.35;
// A partition that takes less of its applier is not the cause of a saturation.
constexpr double kCulpritShareMin = 0.15;
// A split at the median leaves halves that are not quite equal.
constexpr double kWidthTolerance = 1.25;

size_t AppliersOf(const NodeSeen& node) { return std::max<size_t>(node.process.appliers(), 1); }

bool HasIdleCores(const NodeSeen& node) { return node.process.processor().idle() >= kRoomyIdleMin; }

// Cores that wait for a disk are idle, but the node then has no room for work of that disk. A large
// host has idle cores even then, so the waiting ones count too. The appliers stand for its size.
bool HasIdleDisk(const NodeSeen& node) {
  const v1::ProcessorUse& use = node.process.processor();
  return use.idle() - use.disk_wait() >= kRoomyIdleMin &&
         use.disk_wait() * static_cast<float>(AppliersOf(node)) < 1;
}

std::string PercentText(double share) { return absl::StrCat(std::lround(100 * share), "%"); }

}  // namespace

SplitReasons::SplitReasons(const SplitOptions& options, const Metadata& metadata,
                           const Observations& seen, const PartitionLeaders& leaders)
    : options_(options), metadata_(metadata), seen_(seen), leaders_(leaders) {
  if (!metadata.plan().splits_for_nodes()) return;
  for (const auto& [id, node] : seen) {
    const v1::NodeRecord* const record = metadata.FindNode(id);
    if (record != nullptr && record->node().alive() &&
        record->node().state() == v1::NODE_STATE_UP && !node.hung_up && !node.draining)
      hosts_.try_emplace(id);
  }
  for (const auto& [id, leader] : leaders) {
    const auto host = hosts_.find(leader.node);
    if (host == hosts_.end()) continue;
    ++host->second.leaders;
    host->second.leading_appliers.insert(id % AppliersOf(seen.at(leader.node)));
    host->second.waiting_reads += leader.report->strain().waiting_reads();
  }
  nodes_ = CountNodes();
}

// A node whose disk was replaced has two ids for a while, with one address. A cluster that waits
// for its third node keeps its one copy of the data on one machine.
size_t SplitReasons::CountNodes() const {
  if (metadata_.awaits_replicas()) return 0;
  for (const auto& [id, record] : metadata_.partitions()) {
    if (static_cast<uint32_t>(record.wish_size()) != metadata_.replicas()) return 0;
  }
  std::set<absl::string_view> addresses;
  for (const auto& [id, host] : hosts_) addresses.insert(metadata_.FindNode(id)->node().address());
  return addresses.size();
}

std::optional<SplitCause> SplitReasons::OfExtent(uint64_t partition) const {
  const v1::ReplicaReport& report = *leaders_.at(partition).report;
  const size_t partitions = metadata_.partitions().size();
  uint64_t bytes_max = options_.bytes;
  if (metadata_.plan().splits_for_nodes() && partitions < kFewPartitions)
    bytes_max = std::min(bytes_max, options_.first_bytes * std::bit_floor(partitions));
  const auto of_size = [&](uint64_t bound) -> std::optional<SplitCause> {
    if (bound == 0 || report.bytes() <= bound) return std::nullopt;
    return SplitCause{v1::SPLIT_REASON_SIZE,
                      absl::StrCat("its ", report.bytes(), " bytes exceed ", bound), Duration(0),
                      report.divisible_by_bytes()
                          ? ""
                          : "one partition key or the records of its streams take most of them"};
  };
  if (auto cause = of_size(bytes_max); cause.has_value() && cause->obstacle.empty()) return cause;
  const v1::Partition& range = metadata_.partitions().at(partition).partition();
  if (static_cast<double>(range.last_token() - range.first_token()) <=
      kWidthTolerance * 0x1p64 / PartitionsForNodes(nodes_, metadata_.replicas()))
    return of_size(options_.bytes);
  const bool may_replace = partitions == 1 && nodes_ == metadata_.replicas() + 1;
  return SplitCause{v1::SPLIT_REASON_NODES,
                    absl::StrCat("the cluster has ", nodes_, " nodes, and only ",
                                 metadata_.replicas(), " hold it"),
                    may_replace ? options_.spare_node_for : Duration(0)};
}

std::optional<SplitCause> SplitReasons::OfLoad(uint64_t partition) const {
  const PartitionLeader& leader = leaders_.at(partition);
  std::optional<SplitCause> hindered;
  for (std::optional<SplitCause> cause :
       {OfProcessor(partition, leader), OfCompactions(leader), OfReads(leader), OfRate(leader)}) {
    if (!cause.has_value()) continue;
    if (std::string obstacle = ObstacleToLoadSplit(leader, cause->reason); !obstacle.empty())
      cause->obstacle = std::move(obstacle);
    if (cause->obstacle.empty()) return cause;
    if (!hindered.has_value()) hindered = std::move(cause);
  }
  return hindered;
}

std::string SplitReasons::ObstacleToLoadSplit(const PartitionLeader& leader,
                                              v1::SplitReason reason) const {
  if (!leader.report->divisible_by_load()) return "its load comes from one partition key or a scan";
  if (reason == v1::SPLIT_REASON_REQUEST_RATE) return "";
  if (!metadata_.plan().splits_for_nodes()) return "the cluster was created with --partitions";
  if (!hosts_.contains(leader.node)) return "its leader's node is leaving";
  if (metadata_.partitions().size() >= kPartitionsMax / 4)
    return "the cluster's remaining partitions are reserved for splits by size";
  return "";
}

std::optional<SplitCause> SplitReasons::OfRate(const PartitionLeader& leader) const {
  const auto rate =
      static_cast<uint64_t>(leader.report->load().reads() + leader.report->load().writes());
  if (options_.load == 0 || rate <= options_.load) return std::nullopt;
  return SplitCause{v1::SPLIT_REASON_REQUEST_RATE,
                    absl::StrCat("its ", rate, " requests a second exceed --split-load"),
                    options_.load_for};
}

bool SplitReasons::HasSpareApplier(uint64_t node) const {
  if (!hosts_.contains(node)) return false;
  const size_t appliers = AppliersOf(seen_.at(node));
  const Host& host = hosts_.at(node);
  return HasIdleCores(seen_.at(node)) && host.leading_appliers.size() < appliers &&
         host.leaders < kLeadersPerApplierMax * appliers;
}

// Returns 0 if no other node has room, or if the balancer will first move a leader there.
uint64_t SplitReasons::FindRoomyNode(uint64_t strained, v1::SplitReason reason) const {
  if (!hosts_.contains(strained)) return 0;
  const size_t own_leaders = hosts_.at(strained).leaders;
  uint64_t roomy = 0;
  for (const auto& [id, host] : hosts_) {
    const NodeSeen& node = seen_.at(id);
    if (id == strained || !node.ShouldLead() || !HasIdleCores(node)) continue;
    if (reason == v1::SPLIT_REASON_DISK &&
        (!HasIdleDisk(node) || host.waiting_reads >= options_.waiting_reads_max / 4))
      continue;
    if (host.leaders + 1 < own_leaders) return 0;
    if (host.leaders < kLeadersPerApplierMax * AppliersOf(node)) roomy = id;
  }
  return roomy;
}

std::optional<SplitCause> SplitReasons::OfProcessor(uint64_t partition,
                                                    const PartitionLeader& leader) const {
  const double share = leader.report->strain().applier_share();
  if (share < std::min(kCulpritShareMin, options_.applier_saturated)) return std::nullopt;
  const v1::ProcessorUse& use = seen_.at(leader.node).process.processor();
  // The share is elapsed time, which other processes stretch. The applier's is processor time.
  const double applier = use.appliers().empty()
                             ? share
                             : use.appliers(static_cast<int>(partition % use.appliers_size()));
  const bool is_applier_saturated = applier >= options_.applier_saturated;
  if (!is_applier_saturated && (use.idle() > kSaturatedIdleMax || use.own() < kSaturatedOwnMin))
    return std::nullopt;
  const uint64_t roomy = HasSpareApplier(leader.node)
                             ? leader.node
                             : FindRoomyNode(leader.node, v1::SPLIT_REASON_PROCESSOR);
  SplitCause cause{
      v1::SPLIT_REASON_PROCESSOR,
      absl::StrCat(NodeLabel(metadata_, leader.node), " uses ", PercentText(use.own()),
                   " of its cores and ", PercentText(applier), " of the partition's applier"),
      options_.strain_for};
  if (roomy == 0) {
    cause.obstacle = "no applier or node with idle cores needs another partition";
  } else {
    absl::StrAppend(&cause.evidence, ", and ", NodeLabel(metadata_, roomy), " has idle cores");
  }
  return cause;
}

// Each replica runs one compaction at a time.
std::optional<SplitCause> SplitReasons::OfCompactions(const PartitionLeader& leader) const {
  if (!leader.report->strain().compactions_lag()) return std::nullopt;
  const NodeSeen& node = seen_.at(leader.node);
  const std::string label = NodeLabel(metadata_, leader.node);
  SplitCause cause{v1::SPLIT_REASON_DISK, "its compactions lag", options_.strain_for};
  if (leader.report->strain().disk_bound()) {
    cause.obstacle = absl::StrCat("the disk of ", label, " is their limit");
  } else if (!HasIdleDisk(node) || node.replicas.size() >= node.process.processor().compactors()) {
    cause.obstacle = absl::StrCat(label, " has no idle core or thread for more of them");
  } else {
    absl::StrAppend(&cause.evidence, ", and ", label, " has threads for more");
  }
  return cause;
}

std::optional<SplitCause> SplitReasons::OfReads(const PartitionLeader& leader) const {
  const double waiting = leader.report->strain().waiting_reads();
  if (waiting < options_.waiting_reads_max) return std::nullopt;
  SplitCause cause{v1::SPLIT_REASON_DISK,
                   absl::StrCat(static_cast<int>(waiting), " of its requests wait for the disk of ",
                                NodeLabel(metadata_, leader.node)),
                   options_.strain_for};
  if (const uint64_t roomy = FindRoomyNode(leader.node, v1::SPLIT_REASON_DISK); roomy == 0) {
    cause.obstacle = "no node with an idle disk needs another partition";
  } else {
    absl::StrAppend(&cause.evidence, ", and ", NodeLabel(metadata_, roomy), " has room");
  }
  return cause;
}

}  // namespace ringleader::coordinator

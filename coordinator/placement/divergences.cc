#include "coordinator/placement/divergences.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "coordinator/metadata/server_labels.h"

namespace ringleader::coordinator {
namespace {

using HashHolders = std::vector<Divergence::Holder>;

std::map<uint64_t, HashHolders> HashesByIndex(const v1::PartitionRecord& record,
                                              const Observations& seen) {
  std::map<uint64_t, HashHolders> by_index;
  for (const v1::Replica& replica : record.wish()) {
    const auto node = seen.find(replica.node());
    if (node == seen.end()) continue;
    const auto report = node->second.replicas.find(record.partition().id());
    if (report == node->second.replicas.end() || report->second.replica() != replica.id()) continue;
    for (const v1::RangeHash& hash : report->second.hashes())
      by_index[hash.index()].push_back({replica.node(), replica.id(), hash.hash()});
  }
  return by_index;
}

std::map<uint64_t, int> CountByHash(const HashHolders& holders) {
  std::map<uint64_t, int> counts;
  for (const Divergence::Holder& holder : holders) ++counts[holder.hash];
  return counts;
}

}  // namespace

std::vector<Divergence> FindDivergences(const Metadata& metadata, const Observations& seen) {
  std::vector<Divergence> divergences;
  for (const auto& [id, record] : metadata.partitions()) {
    for (const auto& [index, holders] : HashesByIndex(record, seen)) {
      const std::map<uint64_t, int> counts = CountByHash(holders);
      if (counts.size() < 2) continue;
      Divergence& found = divergences.emplace_back(Divergence{id, index, holders, {}});
      for (const auto& [hash, count] : counts) {
        if (count <= record.wish_size() / 2) continue;
        found.odd = holders;
        std::erase_if(found.odd, [hash = hash](const auto& one) { return one.hash == hash; });
      }
      break;
    }
  }
  return divergences;
}

// The hashes of one index enter and leave the nodes' reports at different times, so they are
// merged.
void Disputes::Record(const Divergence& divergence, const Instant& now) {
  Dispute& dispute = disputes_[divergence.partition];
  if (dispute.is_fork) return;
  if (std::exchange(dispute.index, divergence.index) != divergence.index) dispute.holders.clear();
  for (const Divergence::Holder& holder : divergence.all) {
    std::erase_if(dispute.holders, [&](const auto& old) { return old.replica == holder.replica; });
    dispute.holders.push_back(holder);
  }
  dispute.reported = now;
}

void Disputes::Load(const Metadata& metadata, const Instant& now) {
  if (std::exchange(is_loaded_, true)) return;
  for (const auto& [id, record] : metadata.partitions()) {
    if (!record.has_dispute()) continue;
    Dispute& dispute =
        disputes_[id] = {record.dispute().index(), {}, now, record.dispute().forked()};
    for (const auto& holder : record.dispute().holders())
      dispute.holders.push_back({holder.node(), holder.replica(), holder.hash()});
  }
}

void Disputes::AddCommands(const Metadata& metadata, std::vector<v1::Command>& commands) const {
  for (const auto& [id, record] : metadata.partitions()) {
    if (!record.has_dispute() && !Contains(id)) continue;
    const Dispute dispute = Contains(id) ? disputes_.at(id) : Dispute();
    v1::Dispute wanted;
    wanted.set_partition(id);
    wanted.set_index(dispute.index);
    wanted.set_forked(dispute.is_fork);
    for (const Divergence::Holder& holder : dispute.holders) {
      v1::Dispute::Holder& added = *wanted.add_holders();
      added.set_node(holder.node);
      added.set_replica(holder.replica);
      added.set_hash(holder.hash);
    }
    if (wanted.SerializeAsString() != record.dispute().SerializeAsString())
      *commands.emplace_back().mutable_set_dispute() = std::move(wanted);
  }
}

// A forked replica opens again only if a recovery has chosen it.
void Disputes::RecordForks(const Metadata& metadata, const Observations& seen) {
  for (const auto& [node, host] : seen) {
    for (const auto& [partition, report] : host.replicas) {
      const auto is_it = [id = report.replica()](const Divergence::Holder& holder) {
        return holder.replica == id;
      };
      if (report.forked() && metadata.partitions().contains(partition)) {
        Dispute& dispute = disputes_[partition];
        if (!dispute.is_fork) dispute = {.is_fork = true};
        if (std::ranges::none_of(dispute.holders, is_it))
          dispute.holders.push_back({node, report.replica()});
      } else if (Contains(partition) && disputes_[partition].is_fork && report.failure().empty()) {
        std::erase_if(disputes_[partition].holders, is_it);
      }
    }
  }
}

void Disputes::Update(const Metadata& metadata, const std::vector<Divergence>& divergences,
                      const Instant& now, const Observations& seen) {
  Load(metadata, now);
  RecordForks(metadata, seen);
  std::set<uint64_t> outvoted;  // replicas; the balancer rebuilds them
  for (const Divergence& divergence : divergences) {
    if (divergence.odd.empty()) Record(divergence, now);
    for (const Divergence::Holder& odd : divergence.odd) outvoted.insert(odd.replica);
  }
  for (auto each = disputes_.begin(); each != disputes_.end();) {
    Dispute& dispute = each->second;
    const auto record = metadata.partitions().find(each->first);
    std::erase_if(dispute.holders, [&](const Divergence::Holder& holder) {
      return record == metadata.partitions().end() || outvoted.contains(holder.replica) ||
             FindReplica(record->second.wish(), holder.replica) == nullptr;
    });
    // A comparison without one of the holders is no clean recheck.
    for (const Divergence::Holder& holder : dispute.holders) {
      if (!metadata.FindNode(holder.node)->node().alive()) dispute.reported = now;
    }
    const bool has_ended = dispute.is_fork
                               ? dispute.holders.empty()
                               : CountByHash(dispute.holders).size() < 2 ||
                                     WaiterElapsed(dispute.reported, now) >= kForgottenAfter;
    each = has_ended ? disputes_.erase(each) : std::next(each);
  }
}

std::vector<std::string> Disputes::Alarms(const Metadata& metadata) const {
  std::vector<std::string> alarms;
  for (const auto& [partition, dispute] : disputes_) {
    std::set<std::string> nodes;
    for (const Divergence::Holder& holder : dispute.holders)
      nodes.insert(NodeLabel(metadata, holder.node));
    if (dispute.is_fork) {
      alarms.push_back(absl::StrCat("Partition ", partition, ": its history has forked. ",
                                    Capitalized(absl::StrJoin(nodes, ", ")),
                                    " holds acknowledged writes that the other replicas have lost. "
                                    "Keep that node's directory, and run `ringctl recover`."));
      continue;
    }
    alarms.push_back(absl::StrCat(
        "Partition ", partition, ": its replicas on ", absl::StrJoin(nodes, ", "),
        " hold different data and no majority agrees. There is no automatic repair. Find the "
        "correct replica, make it the leader (ringctl partition transfer), then move the others: "
        "new replicas copy the leader."));
  }
  return alarms;
}

}  // namespace ringleader::coordinator

#include "jobs/regions/replica_plan.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/env/random.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "jobs/regions/backdated.h"
#include "jobs/regions/settings.h"
#include "ringleader/dynamodb/v1/settings.pb.h"

namespace ringleader::regions {
namespace {

// Any value keeps a table from being used until its load has finished.
constexpr const char* kLoadingReplica = "replica";

v1::ChangeJobs DeletionOf(const v1::Table& table) {
  v1::ChangeJobs change;
  change.mutable_delete_table()->set_name(table.name());
  change.mutable_delete_table()->set_id(table.id());
  return change;
}

// The table stays as an ordinary one, because it may hold writes that no other region has.
v1::ChangeJobs DetachmentOf(const v1::Table& table, const char* reason) {
  RARE_BRANCH("regions: a replica is detached");
  v1::Replication detached;
  detached.set_detached(reason);
  return ReplicationChange(table, std::move(detached));
}

v1::Replication MergedMembers(const ReplicaFacts& facts) {
  v1::Replication merged = ReplicationOf(facts.table);
  for (const auto& [id, report] : facts.reports) {
    for (const Member& member : ReplicationOf(report.table()).members())
      MergeMember(member, merged);
  }
  // Two regions may have invited this one at the same time.
  const Member self = SelfOf(merged);
  for (const Member& peer : PeersOf(merged)) {
    if (peer.region() == self.region() && peer.state() == Member::STATE_JOINING)
      RaiseState(peer.id(), Member::STATE_REMOVED, merged);
  }
  return merged;
}

// Returns whether every peer has reported the members that this replica has.
bool PeersAgree(const ReplicaFacts& facts) {
  const v1::Replication& own = ReplicationOf(facts.table);
  return std::ranges::all_of(PeersOf(own), [&](const Member& peer) {
    const auto report = facts.reports.find(peer.id());
    return report != facts.reports.end() &&
           HaveSameMembers(ReplicationOf(report->second.table()), own);
  });
}

std::optional<v1::ChangeJobs> PlanLoading(const ReplicaFacts& facts, v1::Replication next) {
  const std::vector<Member> peers = PeersOf(next);
  const auto is_source = [&facts](const Member& peer) {
    return HasWrites(peer) && !facts.absent.contains(peer.id());
  };
  if (SelfOf(next).state() != Member::STATE_JOINING || facts.was_recovered ||
      std::ranges::none_of(peers, is_source)) {
    return DeletionOf(facts.table);
  }
  // Only an update shows when every partition has the table.
  if (!HaveSameMembers(next, ReplicationOf(facts.table)) || facts.table.revision() == 0)
    return ReplicationChange(facts.table, std::move(next));
  if (facts.table.updating() || !PeersAgree(facts)) return std::nullopt;
  for (const Member& peer : peers) {
    const v1::MemberReport& report = facts.reports.at(peer.id());
    if (HasWrites(peer) && std::ranges::count(report.loaded(), facts.own.incarnation()) == 0 &&
        !MUTANT("serves-while-loading")) {
      return std::nullopt;
    }
    next.set_complete_through_us(
        std::max(next.complete_through_us(), ReplicationOf(report.table()).complete_through_us()));
  }
  // The partitions must stamp above that time before they take a write.
  if (next.complete_through_us() != ReplicationOf(facts.table).complete_through_us())
    return ReplicationChange(facts.table, std::move(next));
  RaiseState(next.self(), Member::STATE_ACTIVE, next);
  v1::ChangeJobs change = ReplicationChange(facts.table, std::move(next));
  change.mutable_update_table()->set_finish_restore(true);
  return change;
}

// One peer that knows is enough, because it tells the others.
std::optional<v1::ChangeJobs> PlanLeft(const ReplicaFacts& facts) {
  const v1::Replication& own = ReplicationOf(facts.table);
  const auto knows = [&own](const auto& each) {
    return !IsLive(FindMember(ReplicationOf(each.second.table()), own.self()));
  };
  if (facts.absent.empty() && std::ranges::none_of(facts.reports, knows)) return std::nullopt;
  if (!facts.table.deletion_protection()) return DeletionOf(facts.table);
  return DetachmentOf(facts.table, "its replica was removed, and it is protected against deletion");
}

std::optional<v1::ChangeJobs> PlanLeaving(const ReplicaFacts& facts, v1::Replication next) {
  if (std::ranges::count(next.members(), Member::STATE_ACTIVE, &Member::state) == 0)
    return DetachmentOf(facts.table, "all its replicas were removed at once");
  if (!PeersAgree(facts) || (!facts.is_drained && !MUTANT("leaves-undrained"))) return std::nullopt;
  const auto needs_this_replica = [](const auto& each) {
    const v1::Replication& peer = ReplicationOf(each.second.table());
    return peer.is_repairing() && SelfOf(peer).state() == Member::STATE_ACTIVE;
  };
  if (std::ranges::any_of(facts.reports, needs_this_replica)) return std::nullopt;
  RaiseState(next.self(), Member::STATE_LEFT, next);
  return ReplicationChange(facts.table, std::move(next));
}

// A member that is removed makes every replica send all its versions to every other, and holds the
// complete time back until they have. So a repair removes one that has never existed.
v1::ChangeJobs PlanRepair(const ReplicaFacts& facts, v1::Replication next) {
  if (SelfOf(next).state() != Member::STATE_ACTIVE || next.members_size() >= kMembersMax) {
    return DetachmentOf(facts.table,
                        "a partition was recovered or reset, and may have lost changes");
  }
  RARE_BRANCH("regions: a replica is repaired");
  Member lost = SelfOf(next);
  lost.set_id(facts.repair);
  lost.set_state(Member::STATE_REMOVED);
  MergeMember(lost, next);
  next.set_repair(facts.repair);
  next.set_is_repairing(true);
  next.clear_complete_through_us();  // an old item may now be missing because it was lost
  return ReplicationChange(facts.table, std::move(next));
}

std::optional<v1::ChangeJobs> PlanEndOfRepair(const ReplicaFacts& facts, v1::Replication next) {
  if (!PeersAgree(facts)) return std::nullopt;
  for (const Member& peer : PeersOf(next)) {
    const v1::MemberReport& report = facts.reports.at(peer.id());
    if (HasWrites(peer) && (std::ranges::count(report.loaded(), facts.own.incarnation()) == 0 ||
                            std::ranges::count(facts.own.loaded(), report.incarnation()) == 0)) {
      return std::nullopt;
    }
  }
  next.clear_is_repairing();
  return ReplicationChange(facts.table, std::move(next));
}

std::optional<v1::ChangeJobs> PlanDefinition(const ReplicaFacts& facts) {
  std::vector<const v1::TableSchema*> peers;
  for (const auto& [id, report] : facts.reports) peers.push_back(&report.table().schema());
  const std::optional<v1::UpdateTableRequest> update = MergeSettings(facts.table.schema(), peers);
  if (!update.has_value()) return std::nullopt;
  v1::ChangeJobs change = ReplicationChange(facts.table, {});
  change.mutable_update_table()->MergeFrom(*update);
  return change;
}

std::optional<v1::ChangeJobs> PlanForgetting(const ReplicaFacts& facts, v1::Replication next) {
  if (!PeersAgree(facts)) return std::nullopt;
  int64_t through_us = facts.own.sent_through_us();
  for (const Member& peer : PeersOf(next)) {
    if (MUTANT("forgets-alone")) break;
    through_us = std::min(through_us, facts.reports.at(peer.id()).sent_through_us());
  }
  if (through_us - next.complete_through_us() < facts.forget_step_us) return std::nullopt;
  next.set_complete_through_us(through_us);
  return ReplicationChange(facts.table, std::move(next));
}

}  // namespace

v1::ChangeJobs ReplicationChange(const v1::Table& table, v1::Replication replication) {
  v1::ChangeJobs change;
  v1::UpdateTableRequest& update = *change.mutable_update_table();
  update.set_name(table.name());
  update.set_id(table.id());
  update.set_expected_revision(table.revision());
  *update.mutable_replication() = std::move(replication);
  return change;
}

std::optional<v1::ChangeJobs> PlanReplica(const ReplicaFacts& facts) {
  const v1::Table& table = facts.table;
  v1::Replication next = MergedMembers(facts);
  if (!table.restore().empty()) return PlanLoading(facts, std::move(next));
  const Member::State state = SelfOf(next).state();
  if (state == Member::STATE_LEFT) return PlanLeft(facts);
  if (state == Member::STATE_REMOVED)
    return DetachmentOf(table, "its replica was removed by force");
  if (PeersOf(next).empty()) return ReplicationChange(table, {});
  if (facts.was_recovered) return PlanRepair(facts, std::move(next));
  if (!HaveSameMembers(next, ReplicationOf(table)))
    return ReplicationChange(table, std::move(next));
  if (!std::ranges::equal(next.unavailable(), facts.unavailable)) {
    next.mutable_unavailable()->Assign(facts.unavailable.begin(), facts.unavailable.end());
    return ReplicationChange(table, std::move(next));
  }
  if (table.updating()) return std::nullopt;
  if (state == Member::STATE_LEAVING) return PlanLeaving(facts, std::move(next));
  if (std::optional<v1::ChangeJobs> change = PlanDefinition(facts)) return change;
  if (next.is_repairing()) return PlanEndOfRepair(facts, std::move(next));
  return PlanForgetting(facts, std::move(next));
}

v1::MemberReport ReportOf(const v1::Table& table, uint64_t formation,
                          const v1::ReplicaLinks& links) {
  const v1::Replication& replication = ReplicationOf(table);
  v1::MemberReport report;
  *report.mutable_table() = table;
  report.mutable_table()->clear_settings();
  report.set_incarnation(Random(formation + table.id() + replication.repair()).Next() | 1);
  const std::vector<Member> peers = PeersOf(replication);
  if (!HasWrites(SelfOf(replication)) || peers.empty()) return report;
  report.set_sent_through_us(INT64_MAX);
  for (const Member& peer : peers) {
    const auto link = std::ranges::find(links.links(), peer.id(), &v1::ReplicaLink::member);
    const bool is_whole = link != links.links().end() && link->has_all() &&
                          link->removals() == CountRemovals(replication);
    if (is_whole) report.add_loaded(link->incarnation());
    report.set_sent_through_us(
        std::min(report.sent_through_us(), is_whole ? link->sent_through_us() : 0));
  }
  // Backdated writes are sent with a later time, so a complete time within their span would drop
  // tombstones that a late copy of them still needs.
  if (!IsEmpty(links.backdated()) && report.sent_through_us() <= links.backdated().through_us())
    report.clear_sent_through_us();
  return report;
}

// Tags and policies decide about access, which each region administers by itself.
v1::CreateTableRequest NewReplicaOf(const v1::Table& source, uint64_t self) {
  v1::CreateTableRequest create;
  create.set_name(source.name());
  create.set_restore(kLoadingReplica);
  v1::TableSchema& schema = *create.mutable_schema();
  *schema.mutable_partition_key() = source.schema().partition_key();
  *schema.mutable_sort_key() = source.schema().sort_key();
  schema.set_expiry_attribute(source.schema().expiry_attribute());
  schema.mutable_stream()->set_view(source.schema().stream().view());
  for (const v1::Index& index : source.schema().indexes()) {
    if (index.state() != v1::INDEX_STATE_DELETING) *schema.add_indexes() = index;
  }
  if (dynamodb::v1::TableSettings settings; settings.ParseFromString(source.settings())) {
    settings.clear_tags();
    settings.clear_stream_tags();
    settings.clear_policies();
    settings.clear_restored();
    settings.clear_encryption_key();
    create.set_settings(settings.SerializeAsString());
  }
  v1::Replication& replication = *create.mutable_replication() = ReplicationOf(source);
  replication.clear_id();
  replication.clear_complete_through_us();
  replication.set_self(self);
  return create;
}

v1::ReplicaLinks FirstLinksOf(const v1::Replication& replication) {
  v1::ReplicaLinks links;
  links.set_self(replication.self());
  for (const Member& peer : PeersOf(replication)) {
    if (!HasWrites(peer)) continue;
    v1::ReplicaLink& link = *links.add_links();
    link.set_member(peer.id());
    link.set_removals(CountRemovals(replication));
    link.set_has_all(true);
  }
  return links;
}

}  // namespace ringleader::regions

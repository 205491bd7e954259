// What a node says to the coordinators, and what it does at their orders. Each order names what it
// expects to find; what does not fit any more is dropped, and the next report shows the outcome.
#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/build_info.h"
#include "common/base/check.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/encryption/encrypted_file_system.h"
#include "common/probes/mutants.h"
#include "model/item_codec.h"
#include "node/membership/order_fence.h"
#include "node/membership/statistics_report.h"
#include "node/node.h"
#include "replication/raft/configuration.h"

namespace ringleader {

using replication::Member;

namespace {

// Returns false only if there is certainly no table file under `path`.
bool MayHoldTables(FileSystem& file_system, const std::string& path) {
  const absl::StatusOr<bool> is_directory = file_system.IsDirectory(path);
  if (!is_directory.ok()) return !absl::IsNotFound(is_directory.status());
  if (!*is_directory) return path.ends_with(".ldb");
  const auto names = file_system.List(path);
  return !names.ok() || std::ranges::any_of(*names, [&](const std::string& name) {
    return MayHoldTables(file_system, JoinPath(path, name));
  });
}

void ReportStrain(const Registry::Usage& usage, coordinator::v1::ReplicaReport* report) {
  report->set_divisible_by_bytes(usage.divisible_by_bytes);
  report->set_divisible_by_load(usage.divisible_by_load);
  report->set_file_bytes(usage.file_bytes);
  report->set_purges(usage.purges);
  if (usage.reads + usage.writes == 0) return;
  report->mutable_strain()->set_applier_share(static_cast<float>(usage.applier_share));
  report->mutable_strain()->set_waiting_reads(static_cast<float>(usage.waiting_reads));
  report->mutable_strain()->set_compactions_lag(usage.compactions_lag);
  report->mutable_strain()->set_disk_bound(usage.compactions_lag && usage.disk_bound);
}

}  // namespace

coordinator::v1::RegisterRequest Node::Introduce() const {
  coordinator::v1::RegisterRequest request;
  request.set_incarnation(identity_.incarnation);
  request.set_formation(identity_.formation);
  request.set_address(options_.advertise);
  request.set_process(process_);
  request.set_zone(options_.zone);
  request.set_unencrypted(options_.lacks_master_keys);
  request.set_admin_address(options_.admin_address);
  request.set_version(std::string(BuildVersion()));
  request.mutable_versions()->set_oldest(options_.versions.oldest);
  request.mutable_versions()->set_newest(options_.versions.newest);
  return request;
}

void Node::Outdated(const std::string& why) {
  options_.on_fatal(absl::FailedPreconditionError(why));
}

// Durable before it changes what this node does: an older build must not start from what follows.
void Node::TakeClusterVersion(uint32_t version) {
  if (version <= registry_.cluster_version()) return;
  if (version > options_.versions.newest) {
    return Outdated(absl::StrCat("the cluster is at version ", version, ", and this build runs ",
                                 options_.versions.Text(), ": another build has to be installed"));
  }
  const absl::Status saved = SaveClusterVersion(seams_.file_system, options_.data, version);
  if (!saved.ok()) {
    LogWarning("cluster version ", version, " can't be stored yet: ", saved.ToString());
    return;  // the next update of the map tells it again
  }
  LogInfo("the cluster is at version ", version);
  registry_.SetClusterVersion(version);
}

absl::Status Node::OpenOlderData() {
  const uint32_t stored = registry_.cluster_version();
  if (stored != 0 && stored < options_.versions.oldest) {
    return absl::ResourceExhaustedError(
        absl::StrCat("the cluster version cannot be stored in ", options_.data,
                     ". Check that the disk has room, and start the node again"));
  }
  RETURN_IF_ERROR(OpenRuntime());
  guard_->BeginCheck();
  return absl::OkStatus();
}

bool Node::Registered(const coordinator::v1::RegisterResponse& response) {
  background_.statistics.ForgetReports();
  if (identity_.node != 0) {
    if (response.node() == identity_.node && response.formation() == identity_.formation) {
      TakeClusterVersion(response.cluster_version());
      absl::Status checked = runtime_ == nullptr ? OpenOlderData() : absl::OkStatus();
      if (checked.ok()) checked = guard_->Registered(response.progress());
      if (checked.ok()) {
        OpenGateIfAllowed();
      } else {
        options_.on_fatal(checked);
      }
      return checked.ok();
    }
    options_.on_fatal(absl::FailedPreconditionError(
        absl::StrCat(options_.data, " is node ", identity_.node, " of cluster ",
                     identity_.formation, "; the coordinators take it for node ", response.node(),
                     " of cluster ", response.formation())));
    return false;
  }
  NodeIdentity identity = identity_;
  identity.node = response.node();
  identity.formation = response.formation();
  if (identity.node == 0 || identity.formation == 0 ||
      (options_.formation != 0 && options_.formation != identity.formation)) {
    options_.on_fatal(absl::FailedPreconditionError(
        "the coordinators belong to another cluster. Check --coordinators and --cluster"));
    return false;
  }
  absl::Status opened = SaveIdentity(seams_.file_system, options_.data, identity);
  identity_ = identity;
  TakeClusterVersion(response.cluster_version());
  if (opened.ok()) opened = OpenRuntime();
  if (opened.ok()) opened = guard_->Registered(0);
  if (opened.ok()) return true;
  options_.on_fatal(opened);
  return false;
}

void Node::ReportReplica(replication::Replica& replica,
                         coordinator::v1::ReplicaReport* report) const {
  const replication::ReplicaView view = replica.view();
  report->set_partition(replica.group());
  report->set_replica(replica.id());
  report->set_leads(view.serving);
  report->set_term(view.term);
  report->set_applied(view.applied);
  report->set_commit(view.commit);
  if (!view.serving) report->set_last_index(view.last);
  report->set_configuration_version(view.configuration.version);
  report->set_configuration_committed(view.configuration_index <= view.commit);
  report->set_joint(view.configuration.joint());
  if (!view.failure.ok()) report->set_failure(view.failure.ToString());
  if (view.rebuilding) {
    report->set_failure(absl::StrCat("its state is being rebuilt from its peers, because ",
                                     model::Readable(view.state_failure.message())));
    // Until a replica has flushed or received a state, its log has all of its data.
    const auto log = runtime_->log().Group(replica.group());
    const bool needs_tables =
        log.has_value() && (log->applied != 0 || (log->snapshot && log->snapshot->generation != 0));
    report->set_state_missing(needs_tables &&
                              !MayHoldTables(seams_.file_system, replica.directory()));
  }
  for (const Registry::RangeHash& hash : registry_.HashesOf(replica.group())) {
    coordinator::v1::RangeHash* out = report->add_hashes();
    out->set_index(hash.index);
    out->set_hash(hash.hash);
  }
  const Registry::Damage damage = registry_.DamageOf(replica.group());
  report->set_bad_file(damage.place);
  report->set_outvoted(damage.is_outvoted);
  report->set_verified(damage.is_verified);
  if (view.unfillable) {
    report->set_needs_replacement(true);
    report->set_failure("its group counts on it as a voter, and it has no log");
    report->set_state_missing(!MayHoldTables(seams_.file_system, replica.directory()));
  }
  const Registry::Usage usage = registry_.UsageOf(replica.group());
  report->set_bytes(usage.bytes);
  if (usage.reads + usage.writes > 0) {
    report->mutable_load()->set_reads(usage.reads);
    report->mutable_load()->set_writes(usage.writes);
  }
  report->set_lost_end(view.lost_end);
  // Without a leader, `ringctl recover` needs the members that each log names.
  if (!view.serving && view.leader.replica != 0) return;
  const auto add = [report](const Member& member, bool voter) {
    coordinator::v1::Replica* out = report->add_members();
    out->set_id(member.replica);
    out->set_node(member.node);
    out->set_voter(voter);
  };
  for (const Member& member : view.configuration.voters) add(member, true);
  for (const Member& member : view.configuration.learners) add(member, false);
  if (!view.serving) return;
  ReportStrain(usage, report);
  if (const auto seal = registry_.SealOf(replica.group())) {
    report->mutable_seal()->set_index(seal->index);
    report->mutable_seal()->set_token(seal->token);
  }
  report->set_boundary(registry_.BoundaryOf(replica.group()));
  for (const replication::ReplicaId near : view.caught_up) report->add_caught_up(near);
  const Registry::TableIds tables = registry_.TablesOf(replica.group(), changing_tables_.ids());
  for (const uint64_t table : tables.live) report->add_applied_tables(table);
  for (const uint64_t table : tables.retired) report->add_retired_tables(table);
}

void Node::ReportTables(replication::GroupId group, coordinator::v1::ReplicaReport* report) const {
  for (const uint64_t id : changing_tables_.updated_ids()) {
    const std::shared_ptr<const TableInfo> table = registry_.DefinitionIn(group, id);
    if (table == nullptr) continue;
    coordinator::v1::SchemaProgress& progress = *report->add_schemas();
    progress.set_table(id);
    progress.set_schema_version(table->record.schema_version);
    for (const model::IndexSchema& index : table->schema.global_indexes) {
      if (background_.statistics.IsBackfilled(group, index.id)) progress.add_backfilled(index.id);
    }
  }
}

coordinator::v1::NodeReport Node::Report() {
  constexpr Duration kStatisticsPeriod = std::chrono::seconds(2);
  const Instant now = seams_.clock.Now();
  const bool with_statistics = HolderElapsed(statistics_reported_, now) >= kStatisticsPeriod;
  if (with_statistics) statistics_reported_ = now;
  coordinator::v1::NodeReport report;
  report.set_node(identity_.node);
  report.set_commit(std::string(BuildRevision()));
  report.set_keeps_copy(true);
  report.set_draining(drainer_->is_draining());
  disk_.AddToReport(report);
  report.set_sync_us(runtime_->sync_time() / std::chrono::microseconds(1));
  report.set_encrypted(KeyringOf(seams_.file_system) != nullptr);
  report.mutable_demands()->Add(demand_.demands().begin(), demand_.demands().end());
  report.set_used_bytes(runtime_->log().statistics().bytes);
  for (const auto& replica : runtime_->Replicas()) {
    coordinator::v1::ReplicaReport* const of_replica = report.add_replicas();
    ReportReplica(*replica, of_replica);
    if (of_replica->leads()) ReportTables(replica->group(), of_replica);
    if (of_replica->leads() && with_statistics) AddStatistics(background_.statistics, *of_replica);
    if (replica->view().stands) report.set_disk_stalled(true);
  }
  for (const auto& [group, why] : runtime_->damaged()) {
    coordinator::v1::ReplicaReport* damaged = report.add_replicas();
    damaged->set_partition(group);
    const auto state = runtime_->log().Group(group);
    if (state.has_value()) {
      damaged->set_replica(state->creation.replica);
      damaged->set_needs_replacement(state->suspect);
      const std::string directory = runtime_->DirectoryOf(group, state->creation.replica);
      damaged->set_state_missing(absl::IsDataLoss(why) &&
                                 !seams_.file_system.Exists(directory).value_or(true));
    }
    damaged->set_failure(model::Readable(why.ToString()));
  }
  if (options_.process.is_out_of_files()) report.mutable_process()->set_out_of_files(true);
  if (options_.runtime.appliers > 1)
    report.mutable_process()->set_appliers(static_cast<uint32_t>(options_.runtime.appliers));
  *report.mutable_process()->mutable_processor() = processor_.use();
  if (links_ != nullptr) report.mutable_process()->MergeFrom(links_->report());
  if (std::string table = activity_.OverloadedBy(); !table.empty())
    report.mutable_process()->set_overloaded_by(std::move(table));
  report.set_forgets_receipts(seams_.clock.Now().boot.count() <
                              background_.receipts.warns_until_ns);
  guard_->AddToReport(&report);
  report.set_wall_time_us(seams_.clock.WallMicros());
  *report.mutable_clock() = clock_echoes_.Echo();
  report.set_clock_drift(options_.runtime.replica.clock_drift_max);
  return report;
}

void Node::AnnounceCoordinators() const {
  if (options_.on_coordinators) options_.on_coordinators(kept_metadata_->coordinators());
}

void Node::CarryOut(const coordinator::v1::NodeOrders& orders) {
  if (orders.has_clock_probe()) clock_echoes_.TakeProbe(orders.clock_probe());
  if (orders.has_discarded())
    registry_.SetDiscardedStreams(
        {orders.discarded().ids().begin(), orders.discarded().ids().end()});
  if (orders.has_barred())
    drainer_->SetBarred({orders.barred().ids().begin(), orders.barred().ids().end()});
  if (orders.has_copy()) {
    kept_metadata_->Take(orders.copy());
    AnnounceCoordinators();
    if (map_version_ != 0) StoreAddresses();
  }
  kept_metadata_->TakeChanges(orders.copy_changes());
  if (orders.has_expiry_limits()) {
    const auto& limits = orders.expiry_limits().tables_us();
    background_.time.TakeExpiryLimits({limits.begin(), limits.end()});
  }
  if (orders.wall_time_us() != 0)
    background_.time.Take(orders.wall_time_us(), orders.wall_time_after());
  for (const auto& order : orders.create()) Create(order);
  for (const auto& order : orders.change()) Change(order);
  for (const auto& order : orders.destroy()) Destroy(order);
  for (const auto& order : orders.transfer()) {
    const auto replica = runtime_->Find(order.partition());
    // A transfer that its target does not take goes to another voter, so one to itself is dropped.
    if (replica == nullptr || !replica->view().serving || replica->id() == order.to_replica())
      continue;
    drainer_->Transfer(replica, order.to_replica());
  }
  ApplySchemas(orders);
  repairs_->Execute(orders);
  for (const auto& order : orders.force()) guard_->Force(order);
  for (const auto& order : orders.seal()) Seal(order);
  for (const auto& order : orders.close_shards()) CloseShard(order);
  if (orders.has_capacity()) capacity_.SetShares(orders.capacity());
}

void Node::Seal(const coordinator::v1::SealPartition& order) {
  const auto replica = runtime_->Find(order.partition());
  if (replica == nullptr) return;
  replica->applier().Post([this, replica, order] {
    if (Partition* partition = registry_.Open(replica->group()))
      partition->BeginSeal(replica, order.token(), order.by_load());
  });
}

void Node::CloseShard(const coordinator::v1::CloseShard& order) {
  const auto replica = runtime_->Find(order.partition());
  if (replica == nullptr) return;
  replica->applier().Post([this, replica, after = order.after()] {
    if (Partition* partition = registry_.Open(replica->group()))
      partition->CloseShard(replica, after);
  });
}

void Node::Create(const coordinator::v1::CreateReplica& order) {
  replication::NewGroup group{.group = order.partition(), .replica = order.replica()};
  for (const coordinator::v1::Replica& voter : order.voters()) {
    group.configuration.voters.push_back({voter.id(), voter.node()});
  }
  std::sort(group.configuration.voters.begin(), group.configuration.voters.end());
  group.plan = order.plan();
  if (absl::Status valid = replication::ValidateConfiguration(group.configuration);
      !valid.ok() || group.group == 0 || order.first_token() > order.last_token()) {
    LogWarning("a directive to create a replica of partition ", order.partition(),
               " makes no sense");
    return;
  }
  const auto known = runtime_->log().Group(group.group);
  // Unless a leader's message was faster than this order, and made what only the order can fill.
  const bool stub =
      known.has_value() && known->creation.replica == group.replica && known->is_stub();
  if (known.has_value() && !known->destroyed && !stub) return;
  if (order.has_split()) return children_->Create(order, std::move(group));
  group.is_first_attempt = !factory_->MayHavePlan(group.group, group.replica);
  const absl::Status saved =
      factory_->SavePlan(group.group, group.replica, {order.first_token(), order.last_token()});
  if (!saved.ok()) {
    LogWarning("partition ", group.group, ": its plan can't be stored: ", saved.ToString());
    return;
  }
  runtime_->CreateGroup(std::move(group), [id = order.partition()](const absl::Status& created) {
    if (!created.ok() && !absl::IsAlreadyExists(created)) {
      LogWarning("partition ", id, ": not created: ", created.ToString());
    }
  });
}

void Node::Change(const coordinator::v1::ChangeMembers& order) {
  const auto replica = runtime_->Find(order.partition());
  if (replica == nullptr) return;
  if (!MayChangeMembers(replica->view(), order)) return;
  std::vector<Member> voters;
  std::vector<Member> learners;
  for (const coordinator::v1::Replica& member : order.members()) {
    (member.voter() ? voters : learners).push_back({member.id(), member.node()});
  }
  std::sort(voters.begin(), voters.end());
  std::sort(learners.begin(), learners.end());
  replica->ChangeMembers(
      std::move(voters), std::move(learners),
      [id = order.partition()](const auto& begun) {
        if (begun.ok()) LogInfo("partition ", id, ": its members change");
      },
      order.expected_version());
}

void Node::Destroy(const coordinator::v1::DestroyReplica& order) {
  const replication::GroupId group = order.partition();
  const replication::ReplicaId replica = order.replica();
  const auto destroyed = [this, group, replica](const absl::Status& status) {
    if (status.ok()) factory_->RemovePlan(group, replica);
  };
  if (order.if_unfit() && !MUTANT("destroys-who-votes"))
    return runtime_->DestroyUnfitReplica(group, replica, destroyed);
  const auto parent = registry_.SealOf(group).has_value() ? runtime_->Find(group) : nullptr;
  if (parent == nullptr) return runtime_->DestroyReplica(group, replica, destroyed);
  // Its children may share the applier. The directive is repeated.
  parent->applier().Post([this, group, replica, destroyed] {
    if (const Partition* partition = registry_.Open(group);
        partition != nullptr && partition->IsReclaiming())
      return;
    executor_->Post(
        [this, group, replica, destroyed] { runtime_->DestroyReplica(group, replica, destroyed); });
  });
}

// Each partition gets all its definitions in one task, so that they share log entries.
void Node::ApplySchemas(const coordinator::v1::NodeOrders& orders) {
  std::map<replication::GroupId, std::vector<std::shared_ptr<const TableRecord>>> by_group;
  for (const coordinator::v1::ApplySchema& order : orders.schema()) {
    auto record = MakeTableRecord(order.table());
    if (!record.ok()) {
      LogWarning("table ", order.table().id(), ": ", record.status().ToString());
      continue;
    }
    const auto shared = std::make_shared<const TableRecord>(*std::move(record));
    by_group[order.partition()].push_back(shared);
    for (const uint64_t group : order.more_partitions()) by_group[group].push_back(shared);
  }
  for (auto& each : by_group) {
    const auto replica = runtime_->Find(each.first);
    if (replica == nullptr) continue;
    replica->applier().Post([this, replica, records = std::move(each.second)] {
      Partition* const partition = registry_.Open(replica->group());
      if (partition == nullptr) return;
      for (const auto& record : records) partition->ProposeTable(replica, *record);
    });
  }
}

void Node::TakeMap(const coordinator::v1::MapUpdate& update) {
  TakeClusterVersion(update.cluster_version());
  changing_tables_.Take(update);
  if (!update.tables().empty()) ReportSoon();
  courier_->ApplyMap(update);
  activity_.ApplyMap(update);
  if (links_ != nullptr) links_->TakeMap(update);
  if (update.complete()) peers_.clear();
  for (const coordinator::v1::Node& node : update.nodes()) {
    if (node.id() == identity_.node || node.address().empty()) continue;
    peers_[node.id()] = node.address();
  }
  FindPeers();
  StoreAddresses();
}

// The node's own address comes last, because it vouches for the others. After a failure, the next
// update of the map tries again.
void Node::StoreAddresses() {
  absl::Status saved;
  if (peers_ != saved_peers_) saved = SavePeers(seams_.file_system, options_.data, peers_);
  if (saved.ok()) saved_peers_ = peers_;
  if (saved.ok() && !has_stored_address_ && kept_metadata_->is_trusted()) {
    saved = SaveOwnAddress(seams_.file_system, options_.data, options_.advertise);
    has_stored_address_ = saved.ok();
  }
  if (!saved.ok()) LogWarning("the next start won't know its peers: ", saved.ToString());
}

void Node::FindPeers() {
  for (const auto& [node, address] : peers_) {
    registry_.SetAddress(node, address);
    runtime_->transport().SetAddress(node, address);
  }
}

}  // namespace ringleader

#include "coordinator/control/director.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/logging.h"
#include "common/probes/mutants.h"
#include "coordinator/control/leader_route.h"
#include "coordinator/control/node_reports.h"
#include "coordinator/control/opening.h"
#include "coordinator/control/relocation.h"
#include "coordinator/health/health.h"
#include "coordinator/health/process_checks.h"
#include "coordinator/health/replica_lag.h"
#include "coordinator/health/tolerance.h"
#include "coordinator/health/usage.h"
#include "coordinator/metadata/former_addresses.h"
#include "coordinator/metadata/server_labels.h"
#include "coordinator/placement/capacity_shares.h"
#include "coordinator/placement/old_splits.h"
#include "coordinator/sickness/verdict.h"
#include "jobs/regions/removed_items.h"

namespace ringleader::coordinator {
namespace {

// A node hosts at most one replica of each partition; removed ones may still be reported.
constexpr int kReplicasReportedMax = 2 * static_cast<int>(kPartitionsMax);
// Nodes without directives get a changed copy of the metadata this often, in ticks, and less often
// if that would send more than kCopyBytesPerRound.
constexpr uint64_t kCopyTicks = 10;
constexpr uint64_t kCopyBytesPerRound = 32 << 20;
// The voters are checked for progress this often.
constexpr uint64_t kStillTicks = 10;
constexpr uint64_t kProgressTicks = 10;
constexpr uint64_t kCapacityTicks = 10;
constexpr uint64_t kProbeTicks = 10;
constexpr uint64_t kPruneStatisticsTicks = 100;
constexpr uint64_t kOldSplitsTicks = 100;
constexpr uint64_t kShardTicks = 10;
constexpr uint64_t kVerdictTicks = 5;
constexpr size_t kCommitBytesMax = 64;
constexpr absl::string_view kNewerReportStream =
    "report stream closed: this node opened a newer one. If this repeats, check whether two "
    "processes use copies of one data directory";
constexpr Duration kWallTimePeriod = std::chrono::seconds(1);

}  // namespace

Director::Director(const DirectorOptions& options, MetadataStore& store, MemberList& members,
                   Executor& control, Clock& clock, Random random)
    : options_(options),
      store_(store),
      members_(members),
      control_(control),
      clock_(clock),
      balancer_(options.balancer),
      copies_(store, clock, options.copy_keys, random, [this] { ActSoon(); }),
      followed_(clock.Now()),
      verdict_(std::make_unique<Verdict>(options.balancer.outage_wait)) {
  store_.OnLeadership([this](bool leads) { LeadershipChanged(leads); });
  // Other decisions wait for the tick, so that nodes which join together are balanced together.
  store_.OnMapChange([this] {
    FollowRoster();
    const auto is_changing = [](const auto& each) {
      return each.second.table().state() != v1::TABLE_STATE_ACTIVE ||
             each.second.table().updating();
    };
    const auto is_new_child = [this](const auto& each) {
      return IsNewChild(store_.metadata(), each.second.partition());
    };
    if (std::ranges::any_of(store_.metadata().tables(), is_changing) ||
        std::ranges::any_of(store_.metadata().partitions(), is_new_child)) {
      return ActSoon();
    }
    TellFollower();
    TellWatchers();
  });
}

Director::~Director() = default;

void Director::Start() {
  control_.PostAfter(options_.tick_period, [this] { Tick(); });
}

std::string Director::leader_address() const { return members_.AddressOf(store_.leader()); }

std::string Director::DetourAddress() const {
  const CoordinatorSeen* const own = coordinators_.Find(members_.identity().coordinator());
  if (store_.leads() || own == nullptr || !own->process.has_value()) return "";
  const Instant now = clock_.Now();
  // An answer from before this coordinator lost the leader may come from that leader.
  if (IsStale()) return FindFollower(coordinators_, members_, WaiterElapsed(followed_, now), now);
  // Heartbeats pass a link that drops large packets, but most answers do not.
  for (const v1::Link& link : own->process->links()) {
    if (link.drops_large_packets() && link.address() == leader_address())
      return FindFollower(coordinators_, members_, kReportGapMax, now);
  }
  return "";
}

void Director::LeadershipChanged(bool leads) {
  // What was reported to an earlier leadership is old: nodes attend anew.
  observations_.clear();
  statistics_ = {};
  reset_ms_ = clock_.WallMicros() / 1000;
  still_voters_.Clear();
  lagging_.Clear();
  gateways_.Clear();
  verdict_->Restart(store_.leading_term(), clock_.Now());
  registering_.clear();
  for (auto& [node, attendance] : std::exchange(attendances_, {})) {
    attendance.call->Finish(absl::UnavailableError("the metadata's leadership has changed"));
  }
  commands_under_way_ = 0;
  clocks_.Clear();
  copies_.Reset();
  if (!leads) return;
  // The last leader may have died since its last answer, so every coordinator must answer again.
  for (const uint64_t id : coordinators_.Responsive(clock_.Now())) coordinators_.Take(id, {});
  balancer_.Reset(clock_.Now());
  shards_.Reset();
  balancer_.disputes().Load(store_.metadata(), clock_.Now());
}

// Silence during its own pause says nothing about the nodes, so the leader starts as a new one
// does.
void Director::NoticePause() {
  const Instant now = clock_.Now();
  const Duration gap = WaiterElapsed(std::exchange(awake_, now).value_or(now), now);
  if (store_.leads() && gap >= options_.balancer.alive_timeout / 2 &&
      !MUTANT("paused-leader-blames-nodes")) {
    ForgetNodes();
  }
}

void Director::Tick() {
  NoticePause();
  ++ticks_;
  FollowRoster();
  if (ticks_ % kVerdictTicks == 0) UpdateVerdict();
  if (store_.leads() && !store_.is_outdated()) {
    UpdateLags(store_.metadata(), clock_.Now(), observations_);
    Decide();
    SendCopies();
    SendWallTime();
    if (ticks_ % kCapacityTicks == 0) SendCapacity();
    SendProbes();
    const size_t splits = store_.metadata().splits().size();
    if (std::exchange(pruned_splits_, splits) != splits || ticks_ % kPruneStatisticsTicks == 0)
      statistics_.Prune(store_.metadata());
    if (ticks_ % kOldSplitsTicks == 0) ForgetOldSplits();
    if (ticks_ % kShardTicks == 0 || has_new_boundary_) AdvanceShards();
    if (ticks_ % kProgressTicks == 0) RecordProgress();
    if (ticks_ % kStillTicks == 0) {
      still_voters_.Update(store_.metadata(), observations_, clock_.Now());
      if (const auto replica = store_.replica())
        lagging_.Update(coordinators_.FindLagging(store_.metadata(), replica->view(), clock_.Now()),
                        clock_.Now());
    }
  }
  TellFollower();
  PublishBarredNodes();
  TellWatchers();
  control_.PostAfter(options_.tick_period, [this] { Tick(); });
}

void Director::UpdateVerdict() {
  if (!store_.leads()) return verdict_->Expire(clock_.Now());
  verdict_->Update(DescribeServers(), clock_.Now(), observations_);
  yield_.ConsiderSuccessors(verdict_->better_leaders(), clock_.Now());
}

v1::SharedVerdict Director::ShareVerdict() const { return verdict_->Share(clock_.Now()); }

void Director::PublishBarredNodes() {
  if (std::exchange(published_barred_, verdict_->barred()) == verdict_->barred()) return;
  for (auto& [number, watcher] : watchers_) watcher.greeted = false;
  if (followed_version_ != 0) follow_map_(MapSince(followed_version_));
}

void Director::ActSoon() {
  if (std::exchange(is_action_due_, true)) return;
  control_.Post([this] {
    is_action_due_ = false;
    TellFollower();
    TellWatchers();
    if (store_.leads()) Decide();
  });
}

// --- Deciding -----------------------------------------------------------------------------------

void Director::Decide() {
  NoticePause();
  if (commands_under_way_ > 0) return;  // it would decide the same again
  const Instant now = clock_.Now();
  if (!store_.metadata().formed() || !store_.is_settled() || store_.is_outdated()) return;
  if (!store_.suspension().empty() && !store_.metadata().partitions().empty()) return;
  Decision decision = balancer_.Decide(store_.metadata(), observations_, now);
  size_t proposed = 0;
  for (v1::Command& command : decision.commands) {
    if (++proposed > options_.commands_per_tick_max) break;
    ++commands_under_way_;
    if (command.has_finish_split()) command.set_time_ms(clock_.WallMicros() / 1000);
    store_.Propose(std::move(command), [this](const CommandOutcome&) {
      // A refused one was decided on something older; the next tick decides anew.
      if (commands_under_way_ > 0) --commands_under_way_;
    });
  }
  SendOrders(std::move(decision.orders), now);
}

void Director::SendOrders(std::map<uint64_t, v1::NodeOrders> orders, const Instant& now) {
  for (auto& [node, order] : orders) {
    const auto found = attendances_.find(node);
    if (found == attendances_.end() || found->second.IsBusy()) continue;
    Attendance& attendance = found->second;
    std::string bytes = order.SerializeAsString();
    if (bytes == attendance.last_orders &&
        WaiterElapsed(attendance.last_sent, now) < options_.order_repeat) {
      continue;
    }
    if (!SendCopy(attendance)) continue;
    attendance.last_orders = bytes;
    attendance.last_sent = now;
    attendance.call->Send(std::move(bytes));
  }
}

bool Director::SendCopy(Attendance& attendance) {
  if (!attendance.keeps_copy) return true;
  if (!copies_.Refresh([this] { return Addresses(); })) return false;
  if (attendance.copy_revision == copies_.revision()) return true;
  if (!attendance.call->Send(copies_.OrdersAfter(attendance.copy_revision))) return false;
  attendance.copy_revision = copies_.revision();
  return true;
}

void Director::SendCopies() {
  if (!store_.is_settled()) return;
  const uint64_t rounds = 1 + copies_.image_bytes() * attendances_.size() / kCopyBytesPerRound;
  const bool is_due = ticks_ % (rounds * kCopyTicks) == 0;
  for (auto& [node, attendance] : attendances_) {
    if ((is_due || attendance.copy_revision == 0) && !attendance.IsBusy()) SendCopy(attendance);
  }
}

// Nodes check their clocks against this time before they expire items or date changes. It travels
// in a message of its own, so that it does not make the other directives differ from the previous
// ones.
void Director::SendWallTime() {
  const auto uses_time = [](const auto& each) {
    const v1::TableSchema& schema = each.second.table().schema();
    return !schema.expiry_attribute().empty() || schema.stream().view() != v1::STREAM_VIEW_NONE ||
           schema.archive().view() != v1::STREAM_VIEW_NONE;
  };
  if (std::ranges::none_of(store_.metadata().tables(), uses_time)) return;
  const Instant now = clock_.Now();
  if (WaiterElapsed(wall_time_sent_, now) < kWallTimePeriod) return;
  wall_time_sent_ = now;
  v1::NodeOrders orders;
  orders.set_wall_time_us(clock_.WallMicros());
  *orders.mutable_expiry_limits() = expiry_limits_;
  // This tick's directives may still be queued. A full queue drops the message, which only pauses
  // expiry.
  for (const auto& [node, attendance] : attendances_) {
    orders.set_wall_time_after(attendance.last_report);
    attendance.call->Send(orders.SerializeAsString());
  }
}

// Nodes keep their shares while no coordinator answers. A node that meters requests although this
// leader enforces nothing therefore gets an empty set.
void Director::SendCapacity() {
  std::map<uint64_t, v1::CapacityShares> shares;
  if (options_.enforces_throughput) shares = ShareCapacity(store_.metadata(), observations_);
  for (const auto& [node, attendance] : attendances_) {
    const bool meters =
        std::ranges::any_of(observations_[node].demands, &v1::TableDemand::has_units);
    if (!meters && !options_.enforces_throughput) continue;
    v1::NodeOrders orders;
    *orders.mutable_capacity() = std::move(shares[node]);
    attendance.call->Send(orders.SerializeAsString());
  }
}

// Nodes keep the discarded streams and the barred nodes only in memory, so the lists are repeated
// with each clock probe.
void Director::SendProbes() {
  v1::NodeOrders orders;
  *orders.mutable_clock_probe() = clock_rates_.Probe();
  for (const auto& [id, stream] : store_.metadata().streams().all()) {
    if (stream.discarded()) orders.mutable_discarded()->add_ids(id);
  }
  orders.mutable_barred()->mutable_ids()->Add(verdict_->barred().begin(), verdict_->barred().end());
  for (auto& [node, attendance] : attendances_) {
    if (ticks_ < attendance.probed_tick + kProbeTicks || attendance.call->queued_bytes() > 0)
      continue;
    attendance.probed_tick = ticks_;
    attendance.call->Send(orders.SerializeAsString());
    attendance.probe_bytes = attendance.call->queued_bytes();
  }
}

uint64_t Director::ProgressOf(uint64_t node) const {
  const v1::NodeRecord* record = store_.metadata().FindNode(node);
  if (record == nullptr) return 0;
  const auto seen = observations_.find(node);
  return std::max(record->progress(), seen == observations_.end() ? 0 : seen->second.progress);
}

void Director::RecordProgress() {
  v1::Command command;
  for (const auto& [id, record] : store_.metadata().nodes()) {
    if (ProgressOf(id) <= record.progress()) continue;
    command.mutable_record_progress()->add_nodes(id);
    command.mutable_record_progress()->add_progress(ProgressOf(id));
  }
  if (!command.has_record_progress() || std::exchange(records_progress_, true)) return;
  store_.Propose(std::move(command), [this](const CommandOutcome&) { records_progress_ = false; });
}

void Director::ForgetOldSplits() {
  const int64_t before_ms =
      clock_.WallMicros() / 1000 - options_.balancer.split_kept_for / std::chrono::milliseconds(1);
  for (const uint64_t parent : FindOldSplits(store_.metadata(), observations_, before_ms)) {
    v1::Command command;
    command.set_forget_split(parent);
    store_.Propose(std::move(command), [](const CommandOutcome&) {});
  }
}

// The directives travel in messages of their own, like the wall time. A lost one is repeated.
void Director::AdvanceShards() {
  if (records_shards_ || !store_.suspension().empty()) return;
  Decision decision =
      shards_.Decide(store_.metadata(), observations_, clock_.Now(), clock_.WallMicros() / 1000);
  if (decision.commands.empty()) has_new_boundary_ = false;
  for (v1::Command& command : decision.commands) {
    records_shards_ = true;
    store_.Propose(std::move(command), [this](const CommandOutcome&) { records_shards_ = false; });
  }
  for (const auto& [node, orders] : decision.orders) {
    const auto found = attendances_.find(node);
    if (found != attendances_.end()) found->second.call->Send(orders.SerializeAsString());
  }
}

void Director::FollowRoster() {
  if (store_.metadata().roster_version() <= members_.roster().version()) return;
  v1::Roster roster = store_.metadata().Roster();
  roster.set_group(members_.identity().plan().formation());
  members_.Learn(roster);
}

std::vector<std::string> Director::Addresses() const {
  std::vector<std::string> addresses;
  for (const auto& [id, record] : store_.metadata().coordinators()) {
    std::string address = record.address().empty() ? members_.AddressOf(id) : record.address();
    if (address.empty() || record.leaving() || IsMarkedAsFormer(address)) continue;
    addresses.push_back(std::move(address));
  }
  return addresses;
}

void Director::CoordinatorHeard(uint64_t number, const std::string& missing,
                                const std::string& commit,
                                std::optional<v1::ProcessState> process) {
  if (process.has_value() && missing.empty()) verdict_->Adopt(process->verdict(), clock_.Now());
  coordinators_.Take(number, {clock_.Now(), missing, commit, std::move(process)});
}

Servers Director::DescribeServers() const {
  std::map<uint64_t, CoordinatorReport> coordinators;
  for (const auto& [id, record] : store_.metadata().coordinators()) {
    coordinators[id] = {record.address().empty() ? members_.AddressOf(id) : record.address(),
                        coordinators_.Find(id)};
  }
  const Instant now = clock_.Now();
  v1::StatusResponse gateways;
  gateways_.AddTo(gateways, now);
  return ListServers(store_.metadata(), observations_, coordinators, store_.leader(), gateways,
                     now);
}

// --- Nodes --------------------------------------------------------------------------------------

void Director::Registered(uint64_t node) { observations_[node].heard = clock_.Now(); }

void Director::Reported(uint64_t number, const std::shared_ptr<Call>& call, v1::NodeReport report) {
  if (!store_.leads()) {
    call->Finish(absl::UnavailableError(
        absl::StrCat("not the metadata leader; it is at '", leader_address(), "'")));
    return;
  }
  if (report.replicas_size() > kReplicasReportedMax)
    return call->Finish(absl::InvalidArgumentError("a report of too many replicas"));
  if (!store_.suspension().empty() && !store_.metadata().partitions().empty())
    return call->Finish(absl::UnavailableError(store_.suspension()));
  if (store_.is_outdated()) return call->Finish(absl::UnavailableError(OutdatedReason(store_)));
  if (store_.metadata().FindNode(report.node()) == nullptr)
    return call->Finish(absl::NotFoundError(absl::StrCat("there is no node ", report.node())));
  Attendance& attendance = attendances_[report.node()];
  if (attendance.number > number) return call->Finish(absl::AbortedError(kNewerReportStream));
  NodeSeen& seen = observations_[report.node()];
  if (attendance.number != number) {
    if (attendance.call != nullptr) attendance.call->Finish(absl::AbortedError(kNewerReportStream));
    attendance = {.number = number, .call = call};
    seen = {
        .progress = seen.progress, .is_barred = seen.is_barred, .cut_off_from = seen.cut_off_from};
  }
  if (!seen.complete || WaiterElapsed(seen.heard, clock_.Now()) >= kReportGapMax)
    seen.steady_since = clock_.Now();
  seen.heard = clock_.Now();
  attendance.last_report = report.sequence();
  attendance.keeps_copy = report.keeps_copy() && options_.sends_copies;
  seen.commit = report.commit().substr(0, kCommitBytesMax);
  if (report.wall_time_us() != 0)
    clocks_.Record(report.node(), report.wall_time_us(), clock_.WallMicros(), seen.heard);
  clock_rates_.Record(NodeLabel(store_.metadata(), report.node()), report.clock(),
                      report.clock_drift());
  TakeNodeFields(report, seen);
  const bool is_first = report.complete() && !seen.complete;
  if (report.complete()) {
    seen.complete = true;
    seen.replicas.clear();
  }
  // Somebody waits for the first partitions of a cluster, and for every change of a table.
  if (store_.metadata().partitions().empty()) ActSoon();
  for (v1::ReplicaReport& replica : *report.mutable_replicas()) {
    if (store_.metadata().tables().empty() || !replica.applied_tables().empty() ||
        !replica.retired_tables().empty() || !replica.schemas().empty() ||
        AdvancesSplit(store_.metadata(), replica) || HasNewLeader(store_.metadata(), replica)) {
      ActSoon();
    }
    has_new_boundary_ |= ShardPlanner::HasNewBoundary(store_.metadata(), replica);
    if (store_.metadata().partitions().contains(replica.partition())) statistics_.Record(replica);
    seen.replicas[replica.partition()].Swap(&replica);
  }
  if (is_first) DoubtReplicas(seen);
}

v1::Encryption Director::encryption() const {
  return EncryptionOfNodes(store_.metadata(), observations_);
}

void Director::AttendanceEnded(uint64_t number) {
  for (auto found = attendances_.begin(); found != attendances_.end(); ++found) {
    if (found->second.number != number) continue;
    observations_[found->first].hung_up = true;
    attendances_.erase(found);
    return;
  }
}

absl::Status Director::OrderTransfer(uint64_t partition, uint64_t to_node) {
  if (!store_.metadata().partitions().contains(partition)) {
    return absl::NotFoundError(absl::StrCat("there is no partition ", partition));
  }
  uint64_t leader = 0;
  const v1::ReplicaReport* report =
      Balancer::LeaderReport(store_.metadata(), observations_, partition, &leader);
  const auto attendance = attendances_.find(leader);
  if (report == nullptr || attendance == attendances_.end()) {
    return absl::UnavailableError("the partition's leader is not known");
  }
  if (leader == to_node) return absl::OkStatus();
  for (const v1::Replica& member : report->members()) {
    if (!member.voter() || member.node() != to_node) continue;
    v1::NodeOrders orders;
    v1::TransferLeadership& order = *orders.add_transfer();
    order.set_partition(partition);
    order.set_to_replica(member.id());
    if (attendance->second.call->Send(orders.SerializeAsString())) return absl::OkStatus();
    return absl::UnavailableError(
        "the leader's node is not connected to the metadata leader; try again");
  }
  return absl::NotFoundError("no voter on " + NodeLabel(store_.metadata(), to_node));
}

// This leader has had every report about a table that was just created, so that was empty then.
std::vector<v1::Statistics> Director::StatisticsOf(const v1::Table& table) const {
  constexpr int64_t kNewTableMs = 10'000;
  std::vector<v1::Statistics> all =
      statistics_.Describe(table, store_.metadata().partitions().size());
  if (table.created_ms() < std::max(reset_ms_, clock_.WallMicros() / 1000 - kNewTableMs))
    return all;
  for (v1::Statistics& each : all) {
    if (each.counted_ms() == 0) each.set_counted_ms(table.created_ms());
  }
  return all;
}

v1::StatusResponse Director::DescribeHealth(bool with_round_trips) const {
  const Instant now = clock_.Now();
  std::set<uint64_t> coordinators_alive = coordinators_.Responsive(now);
  coordinators_alive.insert(store_.leader());
  std::vector<std::string> addresses(kMembersMax);
  for (const auto& [id, address] : members_.Addresses()) addresses[id - 1] = address;
  v1::StatusResponse health = coordinator::DescribeHealth(
      store_.metadata(), observations_, addresses, store_.leader(), coordinators_alive);
  for (v1::Coordinator& coordinator : *health.mutable_coordinators()) {
    if (const auto* seen = coordinators_.Find(coordinator.id()))
      coordinator.set_commit(seen->commit);
  }
  if (const auto group = store_.replica())
    AddTolerance(store_.metadata(), observations_, group->view(), health);
  if (!store_.suspension().empty()) health.add_alarms(store_.suspension());
  if (store_.is_outdated()) {
    health.clear_alarms();  // they would only show that no node reports
    health.add_alarms(OutdatedReason(store_));
    return health;
  }
  for (const std::string& alarm : {UnconfirmedMove(store_.metadata()), job_alarm_()}) {
    if (!alarm.empty()) health.add_alarms(alarm);
  }
  AddUsage(store_.metadata(), observations_, statistics_, health);
  AddLags(store_.metadata(), observations_, health);
  for (std::string& warning : ClockWarnings()) health.add_warnings(std::move(warning));
  for (std::string& warning : balancer_.splits().hindered().Warnings())
    health.add_warnings(std::move(warning));
  for (const auto& [id, record] : store_.metadata().tables()) {
    if (std::string warning = regions::RemovedItemsWarning(record.table()); !warning.empty())
      health.add_warnings(std::move(warning));
  }
  if (const auto spread = clock_rates_.Measure(); spread.is_excessive())
    health.add_alarms(spread.Alarm());
  gateways_.AddTo(health, now);
  const auto states = CoordinatorStates();
  AddSharedProcessObstacles(store_.metadata(), states, health);
  AddProcessChecks(store_.metadata(), observations_, states, health);
  for (const auto& sicknesses :
       {verdict_->sicknesses(), lagging_.Sicknesses(store_.metadata(), now)}) {
    for (const v1::Sickness& sickness : sicknesses) {
      *health.add_sicknesses() = sickness;
      *(sickness.is_alarm() ? health.add_alarms() : health.add_warnings()) = sickness.description();
    }
  }
  if (with_round_trips) AddRoundTrips(DescribeServers(), health);
  for (std::string& alarm : still_voters_.Alarms(store_.metadata(), now))
    health.add_alarms(std::move(alarm));
  for (std::string& alarm : balancer_.disputes().Alarms(store_.metadata()))
    health.add_alarms(std::move(alarm));
  for (const uint64_t node : balancer_.Unreached()) {
    if (store_.metadata().FindNode(node) == nullptr) continue;
    health.add_alarms(absl::StrCat(NodeSubject(store_.metadata().FindNode(node)->node()),
                                   " is unreachable from the other nodes or cannot create "
                                   "replicas. Check its --advertise address and the firewall."));
  }
  return health;
}

// --- Watchers -----------------------------------------------------------------------------------

void Director::Watch(uint64_t watcher, std::shared_ptr<Call> call,
                     const v1::WatchRequest& request) {
  const Metadata& metadata = store_.metadata();
  if (!metadata.formed()) {
    call->Finish(absl::UnavailableError("this coordinator does not know the cluster yet"));
    return;
  }
  if (store_.is_outdated()) return call->Finish(absl::UnavailableError(OutdatedReason(store_)));
  if (request.formation() != 0 && request.formation() != metadata.plan().formation()) {
    // Coordinators without partitions may be about to recover the watcher's cluster.
    call->Finish(absl::Status(metadata.partitions().empty() ? absl::StatusCode::kUnavailable
                                                            : absl::StatusCode::kFailedPrecondition,
                              "this is another cluster"));
    return;
  }
  if (watchers_.size() >= options_.watchers_max) {
    call->Finish(absl::ResourceExhaustedError("as many watchers as this coordinator takes"));
    return;
  }
  const Instant now = clock_.Now();
  Watcher& added = watchers_[watcher] = {.call = std::move(call),
                                         .sent_version = request.have_version(),
                                         .since = now,
                                         .last_sent = now};
  // A new client can send nothing before it has the map, so it must not wait for the next tick.
  if (store_.is_settled() && added.sent_version <= metadata.version() &&
      added.call->Send(MapSince(added.sent_version).SerializeAsString())) {
    added.sent_version = metadata.version();
    added.greeted = true;
  }
}

v1::MapUpdate Director::MapSince(uint64_t version) const {
  v1::MapUpdate update = store_.metadata().MapSince(version);
  for (std::string& address : Addresses()) update.add_coordinators(std::move(address));
  update.mutable_barred_nodes()->Add(published_barred_.begin(), published_barred_.end());
  update.set_time_us(clock_.WallMicros());
  return update;
}

void Director::TellFollower() {
  const Metadata& metadata = store_.metadata();
  if (!follow_map_ || !metadata.formed() || !store_.is_settled() || store_.is_outdated()) return;
  if (metadata.version() <= followed_version_) return;
  follow_map_(MapSince(followed_version_));
  followed_version_ = metadata.version();
}

// What this coordinator knows may be old, and its keepalives would hide that for ever. Whoever
// comes anew gets what there is, as it may be all that anybody has, and looks elsewhere after a
// while too.
void Director::EndStaleWatches(const Instant& now) {
  if (store_.follows(now)) followed_ = now;
  if (!IsStale()) return;
  std::erase_if(watchers_, [&](const auto& each) {
    if (WaiterElapsed(each.second.since, now) < options_.watch_stale_max) return false;
    each.second.call->Finish(
        absl::UnavailableError("this coordinator does not follow the metadata any more"));
    return true;
  });
}

// Watchers that are equally far share one update.
void Director::TellWatchers() {
  const Instant now = clock_.Now();
  EndStaleWatches(now);
  if (watchers_.empty() || !store_.is_settled() || store_.is_outdated()) return;
  const Metadata& metadata = store_.metadata();
  std::map<uint64_t, std::string> updates;  // by the version that they follow
  for (auto& [number, watcher] : watchers_) {
    const bool due = WaiterElapsed(watcher.last_sent, now) >= options_.watch_keepalive;
    if (watcher.greeted && watcher.sent_version == metadata.version() && !due) continue;
    // One that reads slowly gets everything in between at once, later. One that knows more than
    // this coordinator has seen waits for it to follow.
    if (watcher.call->queued_bytes() > 0 || watcher.sent_version > metadata.version()) continue;
    std::string& bytes = updates[watcher.sent_version];
    if (bytes.empty()) bytes = MapSince(watcher.sent_version).SerializeAsString();
    if (!watcher.call->Send(bytes)) continue;
    watcher.sent_version = metadata.version();
    watcher.greeted = true;
    watcher.last_sent = now;
  }
}

}  // namespace ringleader::coordinator

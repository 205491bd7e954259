#include "jobs/regions/replica.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/logging.h"
#include "common/probes/mutants.h"
#include "jobs/regions/backdated.h"
#include "jobs/regions/history.h"
#include "jobs/regions/removed_items.h"
#include "jobs/runner/recoveries.h"
#include "model/item_codec.h"

namespace ringleader::regions {
namespace {

constexpr Duration kExchangeTimeout = std::chrono::seconds(6);

int64_t WholeMicros(Duration duration) { return duration / std::chrono::microseconds(1); }

v1::ReplicaLink LinkTo(uint64_t member, const v1::ReplicaLinks& links) {
  const auto found = std::ranges::find(links.links(), member, &v1::ReplicaLink::member);
  return found == links.links().end() ? v1::ReplicaLink() : *found;
}

bool HasCurrentLink(const PeerState& peer, const v1::Table& table) {
  return peer.link != nullptr &&
         peer.link->definition().table().schema_version() == table.schema_version();
}

// The time rises with the writes of other tables too, so a small rise alone is not stored.
bool IsWorthStoring(v1::ReplicaLink link, const v1::ReplicaLink& stored, int64_t step_us) {
  if (link.sent_through_us() - stored.sent_through_us() >= step_us) return true;
  link.set_sent_through_us(stored.sent_through_us());
  return link.SerializeAsString() != stored.SerializeAsString();
}

void LogChange(const v1::Table& table, const v1::ChangeJobs& change) {
  const v1::Replication& before = ReplicationOf(table);
  const v1::Replication& after = change.update_table().replication();
  if (change.has_delete_table()) {
    LogInfo("deleting table ", table.name(), ", because its replica here is no member any more");
  } else if (!after.detached().empty()) {
    LogWarning("table ", table.name(), " stops being replicated, because ", after.detached());
  } else if (after.is_repairing() && after.repair() != before.repair()) {
    LogWarning("repairing table ", table.name(), ", because this region was recovered or reset");
    return;
  } else if (before.is_repairing() && !after.is_repairing()) {
    LogInfo("the repair of table ", table.name(), " has ended");
  }
  for (const Member& member : after.members()) {
    if (FindMember(before, member.id()).state() == member.state()) continue;
    LogInfo("member ", member.id(), " of table ", table.name(), " in ", member.region(), " is in ",
            Member::State_Name(member.state()));
  }
}

}  // namespace

absl::Status CheckHasClock(const v1::MemberReport& report) {
  if (report.clock_us() != 0) return absl::OkStatus();
  return absl::InvalidArgumentError("one of the regions is below cluster version 8; upgrade it");
}

v1::MemberReport StoredReport(const RegionTerm& term, const v1::Table& table,
                              const jobs::ClusterView& view) {
  const v1::ReplicaLinks links = term.LinksOf(table);
  v1::MemberReport report = ReportOf(table, view.formation, links);
  report.set_clock_us(view.now_us);
  *report.mutable_history() = links.history();
  *report.mutable_seen() = links.seen();
  return report;
}

bool WasRecovered(const RegionTerm& term, const v1::Table& table, const jobs::ClusterView& view) {
  const v1::ReplicaLinks links = term.LinksOf(table);
  return !jobs::RecoveredShards({links.epochs().begin(), links.epochs().end()}, view).empty();
}

int64_t Replica::NowMicros() const { return viewed_us_ + WholeMicros(Now() - viewed_at_); }

void Replica::Advance(const v1::Table& table, const jobs::ClusterView& view) {
  CHECK(IsGlobal(table));
  CHECK_GE(table.revision(), table_.revision()) << table.name();
  table_ = table;
  own_ = StoredReport(term_, table, view);
  viewed_us_ = view.now_us;
  viewed_at_ = Now();
  const v1::Replication& replication = ReplicationOf(table_);
  const auto is_gone = [&replication](const auto& each) {
    return !IsLive(FindMember(replication, each.first));
  };
  std::erase_if(peers_, is_gone);
  std::erase_if(reports_, is_gone);
  for (const Member& member : PeersOf(replication)) {
    PeerState& peer = peers_.try_emplace(member.id(), Now()).first->second;
    if (peer.confirmed_us == 0) {
      const jobs::ProcessStart& start = term_.runtime().start();
      peer.confirmed_us =
          EarliestReset(term_.LinksOf(table_).confirmed_us(), start.wall_us(), start.Uptime());
    }
    if (peer.seen.count() == 0 && own_.seen().contains(member.id()))
      peer.seen = own_.seen().at(member.id());
    if (IsExchangeDue(member, peer)) scope_.Spawn(Exchange(member));
    Supervise(member, peer);
    const bool is_unserved = peer.link == nullptr && HasWrites(SelfOf(replication));
    peer.unserved_since =
        is_unserved ? std::optional(peer.unserved_since.value_or(Now())) : std::nullopt;
  }
}

void Replica::AddObservations(v1::MemberReport& own) const {
  for (const auto& [id, peer] : peers_) {
    (*own.mutable_seen())[id] = peer.seen;
    if (peer.IsStalled(Now(), limits().alarm_after)) own.add_stalled(id);
  }
}

void Replica::Answer(const v1::MemberReport& theirs, v1::MemberReport& own) {
  TakeReport(theirs);
  const auto peer = peers_.find(ReplicationOf(theirs.table()).self());
  if (peer != peers_.end()) peer->second.called_by_at = Now();
  AddObservations(own);
}

// A member that is not known yet is heard too, because only its report may introduce it.
void Replica::TakeReport(v1::MemberReport report) {
  const v1::Replication& own = ReplicationOf(table_);
  const uint64_t id = ReplicationOf(report.table()).self();
  if (ReplicationOf(report.table()).group() != own.group() || id == own.self() ||
      !IsLive(FindMember(own, id))) {
    return;
  }
  if (const auto known = peers_.find(id); known != peers_.end()) {
    PeerState& peer = known->second;
    peer.is_absent = false;
    if (Covers(report.history(), peer.seen)) {
      peer.seen = NewestOf(report.history());
    } else {
      report.clear_sent_through_us();  // the report is late, or its region has lost writes
    }
  }
  reports_[id] = std::move(report);
}

uint64_t Replica::LostCheckpoint() const {
  uint64_t lost = 0;
  if (!HasWrites(SelfOf(ReplicationOf(table_)))) return lost;
  for (const auto& [id, report] : reports_) {
    const auto seen = report.seen().find(ReplicationOf(table_).self());
    if (seen != report.seen().end() && !Covers(own_.history(), seen->second))
      lost = std::max(lost, seen->second.count());
  }
  return lost;
}

void Replica::SetConfirmed(v1::ReplicaLinks& links) const {
  links.set_confirmed_us(viewed_us_);
  for (const auto& [id, peer] : peers_) {
    if (!HasWrites(FindMember(ReplicationOf(table_), id))) continue;
    links.set_confirmed_us(std::min(links.confirmed_us(), peer.confirmed_us));
  }
}

std::optional<v1::ChangeJobs> Replica::Plan(const jobs::ClusterView& view) {
  const v1::Replication& replication = ReplicationOf(table_);
  std::set<uint64_t> absent;
  ReplicaFacts facts{.table = table_,
                     .own = own_,
                     .reports = reports_,
                     .absent = absent,
                     .is_drained = true,
                     .was_recovered = WasRecovered(term_, table_, view) || LostCheckpoint() != 0,
                     .forget_step_us = WholeMicros(limits().forget_period)};
  if (facts.was_recovered) facts.repair = term_.runtime().random().Next() | 1;
  for (const auto& [id, peer] : peers_) {
    if (peer.is_absent) absent.insert(id);
    // A sender of an older definition may have missed the last writes.
    facts.is_drained &=
        HasCurrentLink(peer, table_) && peer.link->Report(Now()).is_drained() && !peer.is_absent;
    if (!HasWrites(FindMember(replication, id))) continue;
    const bool is_lost = peer.is_absent || peer.IsUnreachable(Now(), limits().alarm_after);
    if (is_lost || (!peer.has_answered && std::ranges::count(replication.unavailable(), id) > 0)) {
      facts.unavailable.push_back(id);
    }
  }
  std::optional<v1::ChangeJobs> change = PlanReplica(facts);
  if (!change.has_value() && std::ranges::any_of(peers_, [this](const auto& each) {
        return HasCurrentLink(each.second, table_) &&
               each.second.link->Report(Now()).awaits_table();
      })) {
    *change.emplace().mutable_create_table() = TableOfRemovedItems(table_);
  }
  if (!change.has_value()) change_error_.clear();
  if (change_error_.empty()) changeable_at_ = Now();
  if (!change.has_value()) return change;
  if (change_error_.empty() && !change->has_create_table()) LogChange(table_, *change);
  if (facts.repair != 0 && change->update_table().replication().repair() == facts.repair) {
    const v1::ReplicaLinks links = RepairRecord(view);
    term_.SetLinks(table_.name(), &links, *change);
  }
  return change;
}

bool Replica::IsExchangeDue(const Member& member, const PeerState& peer) const {
  const v1::Replication& replication = ReplicationOf(table_);
  const auto report = reports_.find(member.id());
  const bool is_settled = member.state() == Member::STATE_ACTIVE &&
                          SelfOf(replication).state() == Member::STATE_ACTIVE &&
                          peer.told == std::pair(table_.revision(), own_.history().count()) &&
                          report != reports_.end() &&
                          HaveSameMembers(ReplicationOf(report->second.table()), replication);
  return !peer.is_calling && (!is_settled || Now() - peer.called_at >= limits().exchange_period);
}

// A member that has no table yet is invited instead.
async::Task<> Replica::Exchange(Member member) {
  PeerState& peer = peers_.at(member.id());
  const bool invites = peer.is_absent && member.state() == Member::STATE_JOINING &&
                       HasWrites(SelfOf(ReplicationOf(table_)));
  v1::RegionRequest request;
  request.set_region(member.region());
  request.set_table(table_.name());
  request.set_to_member(member.id());
  *request.mutable_report() = own_;
  AddObservations(*request.mutable_report());
  if (invites) {
    v1::Table& source = *request.mutable_report()->mutable_table();
    source.set_settings(table_.settings());
    // These describe this replica alone.
    v1::Replication& replication = *source.mutable_schema()->mutable_replication();
    replication.clear_repair();
    replication.clear_is_repairing();
    replication.clear_unavailable();
  }
  peer.is_calling = true;
  peer.called_at = Now();
  peer.told = {table_.revision(), own_.history().count()};
  const int64_t called_us = NowMicros();
  const char* const method = invites ? "InviteReplica" : "ExchangeReports";
  absl::StatusOr<v1::RegionResponse> answer =
      co_await term_.CallPeer(method, std::move(request), kExchangeTimeout);
  if (answer.ok() && !CheckHasClock(answer->report()).ok())
    answer = CheckHasClock(answer->report());
  if (!peers_.contains(member.id())) co_return;
  peer.is_calling = false;
  if (!answer.ok() && peer.error.empty() && HasWrites(member))
    LogWarning("table ", table_.name(), " cannot reach ", member.region(), ": ",
               answer.status().message());
  peer.error = model::Readable(answer.status().message());
  peer.is_absent |= absl::IsNotFound(answer.status());
  if (!answer.ok()) co_return;
  peer.has_answered = true;
  peer.answered_at = Now();
  const int64_t clock_us = answer->report().clock_us();
  const int64_t answered_us = called_us + WholeMicros(Now() - peer.called_at);
  peer.clock_offset_us = clock_us - std::clamp(clock_us, called_us, answered_us);
  TakeReport(answer->report());
  if (LostCheckpoint() != 0) co_return;
  peer.confirmed_us = called_us;
}

// A member that does not know the new one could forget a tombstone that the new one still needs.
bool Replica::IsKnownToAll(const Member& member) const {
  return std::ranges::all_of(PeersOf(ReplicationOf(table_)), [&](const Member& peer) {
    const auto report = reports_.find(peer.id());
    return report != reports_.end() &&
           FindMember(ReplicationOf(report->second.table()), member.id()).id() != 0;
  });
}

// A link starts only when every partition has the definition. From then on no partition takes a
// write of a removed member, and all stamp their writes. A stored link resumes at any time.
void Replica::Supervise(const Member& member, PeerState& peer) {
  if (peer.link != nullptr) peer.link->Advance(limits().busy_records_per_s);
  const absl::StatusOr<StoredPeer> region = term_.FindPeer(member.region());
  const v1::Replication& replication = ReplicationOf(table_);
  // A loading member cannot tell which items of a damaged replica were deleted long ago.
  const bool sends = region.ok() && HasWrites(SelfOf(replication)) &&
                     (HasWrites(member) || !replication.is_repairing());
  if (!sends ||
      (peer.link != nullptr && peer.link->definition().peer_revision() != region->revision))
    peer.link = nullptr;
  if (!sends || (table_.updating() && peer.link != nullptr)) return;
  const v1::ReplicaLinks stored = term_.LinksOf(table_);
  v1::ReplicaLink link = peer.link != nullptr ? peer.link->position() : LinkTo(member.id(), stored);
  const auto report = reports_.find(member.id());
  const uint64_t incarnation =
      report == reports_.end() ? link.incarnation() : report->second.incarnation();
  if (HasCurrentLink(peer, table_) && incarnation == link.incarnation()) {
    return;
  }
  // A removed member's last writes may have reached only this replica, so all versions are sent.
  const bool has_removal =
      link.removals() != CountRemovals(replication) && !MUTANT("removal-sends-nothing");
  if (has_removal || (link.incarnation() != 0 && link.incarnation() != incarnation)) link.Clear();
  const bool is_new = link.incarnation() == 0 && member.state() == Member::STATE_JOINING;
  if (incarnation == 0 || (is_new && !IsKnownToAll(member))) return;
  if (table_.updating() && link.shards().empty()) return;
  if (link.incarnation() == 0 && replication.is_repairing() && stored.has_backdated() &&
      !MayStartRepairScan(own_, reports_, stored.backdated(), member.id())) {
    return;
  }
  v1::SenderDefinition definition;
  if (!IsEmpty(stored.backdated())) *definition.mutable_backdated() = stored.backdated();
  *definition.mutable_table() = own_.table();
  definition.mutable_table()->set_schema_version(table_.updating() ? 0 : table_.schema_version());
  *definition.mutable_peer() = region->peer;
  definition.set_peer_revision(region->revision);
  link.set_member(member.id());
  link.set_incarnation(incarnation);
  link.set_removals(CountRemovals(replication));
  peer.link =
      std::make_unique<Link>(term_.term().dispatcher, std::move(definition), std::move(link));
}

v1::ReplicaLinks Replica::NextRecord(const jobs::ClusterView& view) const {
  v1::ReplicaLinks links;
  links.set_self(ReplicationOf(table_).self());
  for (const v1::Partition& partition : view.partitions)
    (*links.mutable_epochs())[partition.id()] = partition.epoch();
  *links.mutable_history() = own_.history();
  for (const auto& [id, peer] : peers_) (*links.mutable_seen())[id] = peer.seen;
  SetConfirmed(links);
  const v1::Replication& replication = ReplicationOf(table_);
  const v1::ReplicaLinks stored = term_.LinksOf(table_);
  if (stored.has_backdated() && replication.is_repairing()) {
    ExtendSpan(reports_, *links.mutable_backdated() = stored.backdated());
  } else if (stored.backdated().through_us() > replication.complete_through_us()) {
    *links.mutable_backdated() = stored.backdated();
  }
  return links;
}

v1::ReplicaLinks Replica::RepairRecord(const jobs::ClusterView& view) const {
  v1::ReplicaLinks links = NextRecord(view);
  *links.mutable_history() =
      HistoryAfter(std::max(LostCheckpoint(), own_.history().count()), term_.run());
  // Every new write is stamped above the complete time, however far behind the clock is.
  int64_t after_us = std::max(links.confirmed_us() - kNodeClockMarginMicros,
                              ReplicationOf(table_).complete_through_us());
  // The backdated writes of an earlier reset may not have been delivered yet.
  if (!IsEmpty(links.backdated())) after_us = std::min(after_us, links.backdated().after_us());
  links.mutable_backdated()->set_after_us(after_us);
  ExtendSpan(reports_, *links.mutable_backdated());
  return links;
}

// A seen checkpoint is stored without making one, or two replicas would never come to rest.
std::optional<v1::ReplicaLinks> Replica::Checkpoint(const jobs::ClusterView& view) {
  if (Now() - stored_at_ < limits().checkpoint_period || WasRecovered(term_, table_, view) ||
      LostCheckpoint() != 0) {
    return std::nullopt;
  }
  const v1::ReplicaLinks stored = term_.LinksOf(table_);
  v1::ReplicaLinks links = NextRecord(view);
  bool has_changed = links.backdated().through_us() != stored.backdated().through_us();
  for (const v1::Partition& partition : view.partitions) {
    const auto known = stored.epochs().find(partition.id());
    has_changed |= known == stored.epochs().end() || known->second != partition.epoch();
  }
  bool has_advanced = false;
  for (const auto& [id, peer] : peers_) {
    const v1::ReplicaLink before = LinkTo(id, stored);
    const v1::ReplicaLink& link = peer.link == nullptr ? before : peer.link->position();
    if (link.member() != 0) *links.add_links() = link;
    has_advanced |= IsWorthStoring(link, before, WholeMicros(limits().forget_period / 4));
    has_changed |= links.seen().contains(id) && (!stored.seen().contains(id) ||
                                                 stored.seen().at(id).count() != peer.seen.count());
  }
  if (links.has_history() && HasWrites(SelfOf(ReplicationOf(table_)))) {
    has_advanced |=
        std::exchange(has_new_writes_, false) || NewestOf(links.history()).run() != term_.run();
    if (has_advanced) AddCheckpoint(term_.run(), *links.mutable_history());
  }
  if (!has_changed && !has_advanced) return std::nullopt;
  stored_at_ = Now();
  return links;
}

int64_t Replica::ExpiryLimitMicros() const {
  int64_t limit_us = viewed_us_;
  for (const auto& [id, peer] : peers_) {
    if (!HasWrites(FindMember(ReplicationOf(table_), id))) continue;
    const auto report = reports_.find(id);
    if (report == reports_.end() ||
        report->second.table().schema().expiry_attribute() != table_.schema().expiry_attribute()) {
      return 0;
    }
    limit_us = std::min(limit_us, report->second.clock_us() - kNodeClockMarginMicros);
  }
  return limit_us;
}

std::vector<v1::ReplicaInfo> Replica::Describe() const {
  std::vector<v1::ReplicaInfo> rows;
  for (const auto& [id, peer] : peers_) {
    const auto report = reports_.find(id);
    v1::ReplicaInfo& row = rows.emplace_back(
        peer.Describe(table_, FindMember(ReplicationOf(table_), id),
                      report == reports_.end() ? nullptr : &report->second, limits(), Now()));
    if (row.alarm().empty() && !change_error_.empty() &&
        Now() - changeable_at_ > limits().alarm_after)
      row.set_alarm("the table cannot follow a change of that region: " + change_error_);
  }
  return rows;
}

}  // namespace ringleader::regions

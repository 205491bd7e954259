#include "jobs/regions/replica.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/logging.h"
#include "common/probes/mutants.h"
#include "jobs/triggers/recoveries.h"

namespace ringleader::regions {
namespace {

constexpr Duration kExchangeTimeout = std::chrono::seconds(6);

int64_t WholeMicros(Duration duration) { return duration / std::chrono::microseconds(1); }

v1::ReplicaLink LinkTo(uint64_t member, const v1::ReplicaLinks& links) {
  const auto found = std::ranges::find(links.links(), member, &v1::ReplicaLink::member);
  return found == links.links().end() ? v1::ReplicaLink() : *found;
}

// The time rises with the writes of other tables too, so a small rise alone is not stored.
bool IsWorthStoring(v1::ReplicaLink link, const v1::ReplicaLink& stored, int64_t step_us) {
  if (link.sent_through_us() - stored.sent_through_us() >= step_us) return true;
  link.set_sent_through_us(stored.sent_through_us());
  return link.SerializeAsString() != stored.SerializeAsString();
}

}  // namespace

void Replica::Advance(const v1::Table& table, const backup::ClusterView& view) {
  table_ = table;
  const v1::Replication& replication = ReplicationOf(table_);
  const auto is_gone = [&replication](uint64_t id) { return !IsLive(FindMember(replication, id)); };
  std::erase_if(peers_, [&](const auto& each) { return is_gone(each.first); });
  std::erase_if(reports_, [&](const auto& each) { return is_gone(each.first); });
  std::erase_if(absent_, is_gone);
  ChangeTable(view);
  for (const Member& member : PeersOf(replication)) {
    Peer& peer = peers_[member.id()];
    Exchange(member, peer);
    Supervise(member, peer);
    const bool is_unserved = peer.sender == nullptr && HasWrites(SelfOf(replication));
    peer.unserved_since =
        is_unserved ? std::optional(peer.unserved_since.value_or(Now())) : std::nullopt;
  }
}

void Replica::TakeReport(const v1::MemberReport& report) {
  const v1::Replication& own = ReplicationOf(table_);
  const v1::Replication& other = ReplicationOf(report.table());
  if (other.group() != own.group() || other.self() == own.self() ||
      !IsLive(FindMember(own, other.self()))) {
    return;
  }
  reports_[other.self()] = report;
  absent_.erase(other.self());
}

bool Replica::WasRecovered(const backup::ClusterView& view) const {
  const v1::ReplicaLinks links = term_.LinksOf(table_);
  return !triggers::RecoveredShards({links.epochs().begin(), links.epochs().end()}, view).empty();
}

void Replica::ChangeTable(const backup::ClusterView& view) {
  if (is_changing_) return;
  // A sender of an older definition may have missed the last writes.
  const auto is_drained = [this](const Member& member) {
    const std::shared_ptr<Sender>& sender = peers_[member.id()].sender;
    return sender != nullptr && sender->schema_version() == table_.schema_version() &&
           sender->IsDrained();
  };
  const v1::MemberReport own = ReportOf(table_, term_.formation(), term_.LinksOf(table_));
  std::optional<v1::ChangeJobs> change =
      PlanReplica({.table = table_,
                   .own = own,
                   .reports = reports_,
                   .absent = absent_,
                   .is_drained = std::ranges::all_of(PeersOf(ReplicationOf(table_)), is_drained),
                   .was_recovered = WasRecovered(view),
                   .forget_step_us = WholeMicros(term_.parts().limits.forget_period)});
  if (!change.has_value()) change_error_.clear();
  if (change_error_.empty()) changeable_at_ = Now();
  if (!change.has_value()) return;
  if (change->has_delete_table())
    LogInfo("deleting table ", table_.name(), ", because its replica here is no member any more");
  is_changing_ = true;
  term_.Commit(*std::move(change),
               [weak = weak_from_this()](const absl::StatusOr<v1::Table>& done) {
                 const auto self = weak.lock();
                 if (self == nullptr) return;
                 self->is_changing_ = false;
                 self->change_error_ = std::string(done.status().message());
               });
}

// A member that has no table yet is invited instead.
void Replica::Exchange(const Member& member, Peer& peer) {
  const v1::Replication& replication = ReplicationOf(table_);
  const auto report = reports_.find(member.id());
  const bool is_settled = member.state() == Member::STATE_ACTIVE &&
                          SelfOf(replication).state() == Member::STATE_ACTIVE &&
                          peer.told_revision == table_.revision() && report != reports_.end() &&
                          HaveSameMembers(ReplicationOf(report->second.table()), replication);
  if (peer.is_calling ||
      (is_settled && Now() - peer.called_at < term_.parts().limits.exchange_period)) {
    return;
  }
  const bool invites = absent_.contains(member.id()) && member.state() == Member::STATE_JOINING &&
                       HasWrites(SelfOf(replication));
  v1::RegionRequest request;
  request.set_region(member.region());
  request.set_table(table_.name());
  request.set_to_member(member.id());
  *request.mutable_report() = ReportOf(table_, term_.formation(), term_.LinksOf(table_));
  if (invites) request.mutable_report()->mutable_table()->set_settings(table_.settings());
  peer.is_calling = true;
  peer.called_at = Now();
  peer.told_revision = table_.revision();
  term_.CallPeer(invites ? "InviteReplica" : "ExchangeReports", std::move(request),
                 kExchangeTimeout,
                 [weak = weak_from_this(),
                  id = member.id()](const absl::StatusOr<v1::RegionResponse>& answer) {
                   if (const auto self = weak.lock()) self->TakeAnswer(id, answer);
                 });
}

void Replica::TakeAnswer(uint64_t member, const absl::StatusOr<v1::RegionResponse>& answer) {
  const auto found = peers_.find(member);
  if (found == peers_.end()) return;
  Peer& peer = found->second;
  peer.is_calling = false;
  peer.error = std::string(answer.status().message());
  if (absl::IsNotFound(answer.status())) absent_.insert(member);
  if (!answer.ok()) return;
  peer.answered_at = Now();
  TakeReport(answer->report());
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
void Replica::Supervise(const Member& member, Peer& peer) {
  const v1::Replication& replication = ReplicationOf(table_);
  if (!HasWrites(SelfOf(replication))) peer.sender = nullptr;
  if (!HasWrites(SelfOf(replication)) || (table_.updating() && peer.sender != nullptr)) return;
  v1::ReplicaLink link =
      peer.sender != nullptr ? peer.sender->link() : LinkTo(member.id(), term_.LinksOf(table_));
  const auto report = reports_.find(member.id());
  const uint64_t incarnation =
      report == reports_.end() ? link.incarnation() : report->second.incarnation();
  if (peer.sender != nullptr && peer.sender->schema_version() == table_.schema_version() &&
      incarnation == link.incarnation()) {
    return;
  }
  // A removed member's last writes may have reached only this replica, so all versions are sent.
  const bool has_removal =
      link.removals() != CountRemovals(replication) && !MUTANT("removal-sends-nothing");
  if (has_removal || (link.incarnation() != 0 && link.incarnation() != incarnation)) link.Clear();
  const bool is_new = link.incarnation() == 0 && member.state() == Member::STATE_JOINING;
  if (incarnation == 0 || (is_new && !IsKnownToAll(member))) return;
  if (table_.updating() && link.shards().empty()) return;
  v1::Table applied = table_;
  if (table_.updating()) applied.set_schema_version(0);
  link.set_member(member.id());
  link.set_incarnation(incarnation);
  link.set_removals(CountRemovals(replication));
  peer.sender = std::make_shared<Sender>(term_, std::move(applied), member, std::move(link));
  peer.sender->Start();
}

std::optional<v1::ReplicaLinks> Replica::Checkpoint(const backup::ClusterView& view) {
  const RegionLimits& limits = term_.parts().limits;
  if (Now() - stored_at_ < limits.checkpoint_period || WasRecovered(view)) return std::nullopt;
  const v1::ReplicaLinks stored = term_.LinksOf(table_);
  v1::ReplicaLinks links;
  links.set_self(ReplicationOf(table_).self());
  bool has_changed = false;
  for (const v1::Partition& partition : view.partitions) {
    (*links.mutable_epochs())[partition.id()] = partition.epoch();
    const auto known = stored.epochs().find(partition.id());
    has_changed |= known == stored.epochs().end() || known->second != partition.epoch();
  }
  for (const auto& [id, peer] : peers_) {
    const v1::ReplicaLink before = LinkTo(id, stored);
    const v1::ReplicaLink& link = peer.sender == nullptr ? before : peer.sender->link();
    if (link.member() != 0) *links.add_links() = link;
    has_changed |= IsWorthStoring(link, before, WholeMicros(limits.forget_period / 4));
  }
  if (!has_changed) return std::nullopt;
  stored_at_ = Now();
  return links;
}

std::string Replica::AlarmOf(const Member& member, const Peer& peer) const {
  const Duration limit = term_.parts().limits.alarm_after;
  if (absent_.contains(member.id()) && member.state() != Member::STATE_JOINING &&
      IsLive(SelfOf(ReplicationOf(table_)))) {
    return absl::StrCat("that region no longer has its replica; run `ringctl replica remove ",
                        table_.name(), " ", member.region(), " --force`");
  }
  if (Now() - peer.answered_at.value_or(began_) > limit && !peer.error.empty())
    return "that region does not answer, or refuses; `ringctl replica list` shows the error";
  if (Now() - changeable_at_ > limit && !change_error_.empty())
    return "the table cannot follow a change of that region: " + change_error_;
  if (Now() - peer.unserved_since.value_or(Now()) > limit) {
    return table_.updating() ? "nothing is sent until every partition has the table's last change"
                             : "nothing is sent until all regions of the table know each other";
  }
  if (peer.sender == nullptr) return "";
  if (peer.sender->Stall() > limit)
    return "writes are not delivered; `ringctl replica list` shows the error";
  const bool is_behind = !peer.sender->link().is_scanning() && peer.sender->Lag() > 10 * limit;
  return is_behind ? "that region is far behind" : "";
}

std::vector<v1::ReplicaInfo> Replica::Describe() const {
  std::vector<v1::ReplicaInfo> rows;
  for (const auto& [id, peer] : peers_) {
    const Member member = FindMember(ReplicationOf(table_), id);
    v1::ReplicaInfo& row = rows.emplace_back();
    row.set_table(table_.name());
    row.set_region(member.region());
    const Member::State own = SelfOf(ReplicationOf(table_)).state();
    row.set_state(own == Member::STATE_ACTIVE ? member.state() : own);
    row.set_error(peer.error);
    row.set_alarm(AlarmOf(member, peer));
    if (peer.unserved_since.has_value())
      row.set_lag_ms((Now() - *peer.unserved_since) / std::chrono::milliseconds(1));
    if (peer.sender == nullptr) continue;
    row.set_lag_ms(peer.sender->Lag() / std::chrono::milliseconds(1));
    row.set_is_scanning(peer.sender->link().is_scanning());
    if (peer.error.empty()) row.set_error(peer.sender->error());
  }
  return rows;
}

}  // namespace ringleader::regions

#include "jobs/regions/peer_state.h"

#include <algorithm>
#include <cstdlib>

#include "absl/strings/str_cat.h"

namespace ringleader::regions {
namespace {

std::string DeliveryAlarm(const PeerState& peer, const v1::Table& table, Duration limit,
                          Duration now) {
  if (peer.IsUnreachable(now, limit))
    return "that region does not answer, or refuses; `ringctl replica list` shows the error";
  if (peer.IsStalled(now, limit)) {
    if (peer.link != nullptr)
      return "writes are not delivered; `ringctl replica list` shows the error";
    if (table.updating())
      return "nothing is sent until every partition has the table's last change";
    return ReplicationOf(table).is_repairing()
               ? "nothing is sent until the repair has received the items of all other regions"
               : "nothing is sent until all regions of the table know each other";
  }
  const bool is_behind = peer.link != nullptr && !peer.link->position().is_scanning() &&
                         peer.link->Report(now).lag_ms() > jobs::MillisOf(10 * limit);
  return is_behind ? "that region is far behind" : "";
}

std::string ClockAlarm(const PeerState& peer, Duration tolerance, Duration now) {
  const int64_t offset_ms = peer.clock_offset_us / 1000;
  if (std::abs(offset_ms) > jobs::MillisOf(tolerance)) {
    return absl::StrCat(
        "the clock of that region is ", std::abs(offset_ms) / 1000, " s ",
        offset_ms > 0 ? "ahead of" : "behind",
        " this one's. Expiry follows the slower clock, and the faster one wins concurrent writes");
  }
  const int64_t ahead_ms = peer.link == nullptr ? 0 : peer.link->Report(now).ahead_ms();
  if (ahead_ms <= jobs::MillisOf(tolerance)) return "";
  return absl::StrCat("the clocks of this region were ahead, so for ", ahead_ms / 1000,
                      " s its writes still win against concurrent ones");
}

}  // namespace

bool PeerState::IsStalled(Duration now, Duration limit) const {
  if (link == nullptr) return now - unserved_since.value_or(now) > limit;
  return link->Report(now).stall_ms() > jobs::MillisOf(limit);
}

v1::ReplicaInfo PeerState::Describe(const v1::Table& table, const Member& member,
                                    const v1::MemberReport* report, const RegionLimits& limits,
                                    Duration now) const {
  const Member self = SelfOf(ReplicationOf(table));
  v1::ReplicaInfo row;
  row.set_table(table.name());
  row.set_region(member.region());
  row.set_state(self.state() == Member::STATE_ACTIVE ? member.state() : self.state());
  row.set_error(error);
  if (is_absent && HasWrites(member) && IsLive(self)) {
    row.set_condition("missing");
    row.set_alarm(
        absl::StrCat("that region no longer has its replica; run `ringctl replica remove ",
                     table.name(), " ", member.region(), " --force`"));
    return row;
  }
  if (unserved_since.has_value()) row.set_lag_ms(jobs::MillisOf(now - *unserved_since));
  if (link != nullptr) {
    const v1::WorkReport sent = link->Report(now);
    row.set_lag_ms(sent.lag_ms());
    row.set_is_scanning(link->position().is_scanning());
    if (error.empty()) row.set_error(sent.error());
  }
  const v1::MemberReport& other =
      report == nullptr ? v1::MemberReport::default_instance() : *report;
  const bool is_repairing = ReplicationOf(table).is_repairing();
  std::string alarm;
  if (!error.empty()) {
    row.set_condition("unreachable");
  } else if (HasWrites(member) && (now - called_by_at > limits.alarm_after ||
                                   std::ranges::count(other.stalled(), self.id()) > 0)) {
    row.set_condition("silent");
    alarm = "the writes of that region do not arrive here; run `ringctl replica list` there";
  } else if (is_repairing || ReplicationOf(other.table()).is_repairing()) {
    row.set_condition("repairing");
    alarm = absl::StrCat(is_repairing ? "this" : "that",
                         " region was recovered or reset, and may lack writes until the replicas "
                         "have been compared");
  }
  row.set_alarm(DeliveryAlarm(*this, table, limits.alarm_after, now));
  if (row.alarm().empty())
    row.set_alarm(alarm.empty() ? ClockAlarm(*this, limits.clock_tolerance, now) : alarm);
  return row;
}

}  // namespace ringleader::regions

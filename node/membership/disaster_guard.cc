#include "node/membership/disaster_guard.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/logging.h"
#include "common/base/status.h"

namespace ringleader {
namespace {

constexpr Duration kLeaderCheckPeriod = std::chrono::milliseconds(300);
// An ordinary election is shorter, and does not make the node unready.
constexpr Duration kLeaderlessGrace = std::chrono::seconds(5);

}  // namespace

DisasterGuard::DisasterGuard(replication::Runtime& runtime, const Clock& clock, Duration check_wait,
                             Duration lease_term)
    : runtime_(runtime),
      clock_(clock),
      check_wait_(check_wait),
      lease_term_(lease_term),
      opened_(clock.Now()) {
  for (const auto& replica : runtime_.Replicas()) leaderless_[replica->group()] = std::nullopt;
}

bool DisasterGuard::TakeSuspension() {
  if (asked_at_ == runtime_.suspensions() || is_asking_again_) return false;
  return is_asking_again_ = true;
}

void DisasterGuard::BeginCheck() {
  asked_at_ = runtime_.suspensions();
  is_asking_again_ = false;
}

// Every registration compares the counters, because a restored image of the memory may show no gap
// in its clocks, but always loses its connections. The counter is raised only after the ban is
// durable, so a crash in between repeats the verdict.
absl::Status DisasterGuard::Registered(uint64_t remembered_progress) {
  const bool is_first = !checked_at_.has_value();
  const uint64_t own = std::max(runtime_.progress().counter(), progress_min_);
  const bool is_known = !is_first || runtime_.progress().counter_at_start().has_value();
  if (is_known && own < remembered_progress) {
    LogError("this node runs from an older copy: its progress counter is ", own,
             ", and the node has reported ", remembered_progress,
             " before. Its replicas do not vote and are refilled from their peers");
    RETURN_IF_ERROR(runtime_.MarkAllOutdated());
    has_banned_ = true;
  }
  checked_at_ = asked_at_;
  is_revoked_ = false;
  progress_min_ = std::max(own, remembered_progress);
  if (is_first || own < remembered_progress) runtime_.RaiseProgress(remembered_progress);
  return absl::OkStatus();
}

absl::Status DisasterGuard::DeclaredLost() {
  if (std::exchange(has_banned_, true)) return absl::OkStatus();
  LogError(
      "this node was declared lost by `ringctl recover`. Stop it, empty its data directory and "
      "start it again");
  return runtime_.MarkAllOutdated();
}

void DisasterGuard::RevokeCheck() {
  if (!checked_at_.has_value() || std::exchange(is_revoked_, true)) return;
  LogError(
      "the coordinators that have confirmed this data directory are an old copy, and it may be as "
      "old. Its replicas neither vote nor lead until they are confirmed again");
  runtime_.RevokeConfirmation();
}

bool DisasterGuard::MayServe() {
  const bool are_closed = !has_banned_ || runtime_.CloseOutdated();
  if (!are_closed) return serves_;
  if (std::exchange(confirmed_at_, checked_at_) != checked_at_) runtime_.Confirm(*checked_at_);
  if (serves_) return true;
  if (!checked_at_.has_value() && check_wait_ > Duration(0)) {
    if (WaiterElapsed(opened_, clock_.Now()) < check_wait_) return false;
    LogWarning(
        "no coordinator has confirmed that this data directory is current. Its replicas follow "
        "their leaders, and vote once a coordinator or their leader has confirmed them");
  }
  serves_ = true;
  return true;
}

void DisasterGuard::Maintain() {
  const Instant now = clock_.Now();
  if (WaiterElapsed(maintained_, now) < kLeaderCheckPeriod) return;
  maintained_ = now;
  std::map<replication::GroupId, std::optional<Instant>> leaderless;
  for (const auto& replica : runtime_.Replicas()) {
    if (replica->view().leader.replica != 0) continue;
    const auto known = leaderless_.find(replica->group());
    leaderless[replica->group()] = known == leaderless_.end() ? now : known->second;
  }
  leaderless_ = std::move(leaderless);
}

// The metadata leader repeats the directive until the replica leads.
void DisasterGuard::Force(const coordinator::v1::ForceReplica& directive) {
  const replication::ForcedRecovery recovery{directive.partition(), directive.replica(),
                                             directive.term(), directive.configuration_version(),
                                             directive.ignore_through()};
  if (const absl::Status fenced = runtime_.FenceFormerMembers(recovery); !fenced.ok()) {
    LogWarning("partition ", recovery.group, " cannot be recovered yet: ", fenced.ToString());
    return;
  }
  const Instant since =
      fenced_.try_emplace({recovery.group, recovery.configuration_version}, clock_.Now())
          .first->second;
  if (WaiterElapsed(since, clock_.Now()) >= lease_term_) runtime_.ForceSoleVoter(recovery);
}

void DisasterGuard::AddToReport(coordinator::v1::NodeReport* report) const {
  report->set_progress(runtime_.progress().counter());
  for (coordinator::v1::ReplicaReport& replica : *report->mutable_replicas()) {
    if (replica.leads()) continue;
    const bool is_outdated = runtime_.bans().IsOutdated(replica.partition(), replica.replica());
    replica.set_forked(runtime_.bans().IsForked(replica.partition(), replica.replica()));
    if (is_outdated || replica.forked() || replica.lost_end()) {
      const std::optional<replication::GroupState> state =
          runtime_.log().Group(replica.partition());
      if (!state.has_value()) continue;
      replica.set_last_index(state->intact_last);
      replica.set_promised_index(state->promised.index);
      replica.set_term(std::max(replica.term(), state->hard_state.term));
      replica.set_outdated(is_outdated && !state->suspect);
    }
    if (is_outdated) replica.set_needs_replacement(true);
    replica.set_last_term(
        runtime_.log().TermAt(replica.partition(), replica.last_index()).value_or(0));
  }
}

void DisasterGuard::AddMissing(std::vector<std::string>* missing) const {
  if (!serves_) {
    missing->push_back(
        "The node waits for a coordinator to confirm that its data directory is current.");
    return;
  }
  const auto is_unchecked = [](const auto& replica) { return !replica->view().is_checked; };
  if (const auto count = std::ranges::count_if(runtime_.Replicas(), is_unchecked); count > 0) {
    missing->push_back(
        absl::StrCat(count,
                     " of its replicas neither vote nor lead until a coordinator or their leader "
                     "has confirmed that their data is current. Start the coordinators."));
    return;
  }
  const auto is_overdue = [now = clock_.Now()](const auto& replica) {
    return !replica.second.has_value() || WaiterElapsed(*replica.second, now) >= kLeaderlessGrace;
  };
  if (const auto count = std::ranges::count_if(leaderless_, is_overdue); count > 0) {
    missing->push_back(absl::StrCat(
        count,
        " of its partitions have no leader and serve only eventually consistent reads. "
        "If their other nodes are gone permanently, run `ringctl recover`."));
  }
  if (const size_t count = runtime_.damaged().size(); count > 0) {
    missing->push_back(
        absl::StrCat(count, " of its replicas are not open; `ringctl health` gives the reasons."));
  }
}

}  // namespace ringleader

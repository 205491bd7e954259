#include "jobs/runner/dispatcher.h"

#include <algorithm>
#include <set>
#include <utility>

#include "common/base/logging.h"
#include "common/probes/rare_branches.h"

namespace ringleader::jobs {
namespace {

constexpr Duration kAssignPeriod = std::chrono::milliseconds(500);
constexpr Duration kAssignTimeout = std::chrono::seconds(2);
// The worker's clock may be slower than the leader's.
constexpr Duration kWorkerLostAfter = kWorkerLease + kWorkerLease / 20;
constexpr Duration kBalancePeriod = std::chrono::seconds(2);
// One call that hangs must not hold up the other shards for longer than this.
constexpr Duration kMoveTimeout = std::chrono::seconds(2);
constexpr Duration kMoveRest = std::chrono::seconds(30);
// A move must leave its target with less than this share of the load that its source had.
constexpr double kMoveLoadShare = 0.8;
// An idle assignment weighs as much as this many records per second.
constexpr double kIdleWeight = 50;
static_assert(kAssignPeriod + kAssignTimeout < kWorkerLease);

double WeightOf(const Assignment& assignment) { return kIdleWeight + assignment.records_per_s(); }

using WorkerLoad = std::pair<const std::string, double>;

}  // namespace

Duration Assignment::Overdue(Duration now) const {
  return now - reported_at_ > 2 * kAssignPeriod ? now - reported_at_ : Duration(0);
}

Duration Assignment::Lag(Duration now) const {
  return std::chrono::milliseconds(report_.lag_ms()) + Overdue(now);
}

Duration Assignment::Stall(Duration now) const {
  return std::chrono::milliseconds(report_.stall_ms()) + Overdue(now);
}

void Dispatcher::Confirm(Duration asked, const ClusterView& view) {
  leads_until_ = std::max(leads_until_, asked + kWorkerLease);
  shared_.set_formation(view.formation);
  shared_.set_now_us(view.now_us);
  shared_.set_confirmed_us(view.confirmed_us.value_or(0));
  own_address_ = view.leader;
  members_ = {own_address_};
  members_.insert(members_.end(), view.coordinators.begin(), view.coordinators.end());
  for (const std::string& address : members_) {
    if (hosts_.try_emplace(address).second) scope_.Spawn(Serve(address));
  }
}

AssignmentPtr Dispatcher::Start(v1::JobInfo::Kind kind, const std::string& name,
                                const std::string& table, std::string definition,
                                std::string state) {
  CHECK(!definition.empty() && !hosts_.empty()) << name;
  Assignment& assignment = assignments_.emplace_back();
  assignment.info_.set_kind(kind);
  assignment.info_.set_id(name);
  assignment.info_.set_table(table);
  assignment.definition = std::move(definition);
  assignment.state = std::move(state);
  assignment.reported_at_ = runtime_.Now();
  Wake();
  return {&assignment, [this](Assignment* retired) {
            retired->phase_ = Assignment::Phase::kRetired;
            Wake();
          }};
}

void Dispatcher::Abandon(const std::string& name) {
  for (Assignment& each : assignments_) {
    if (!each.is_live() && each.info_.id() == name) each.phase_ = Assignment::Phase::kAbandoned;
  }
  Wake();
}

bool Dispatcher::Move(Assignment& assignment, std::function<void()> on_stop) {
  const Duration now = runtime_.Now();
  if (assignment.phase_ != Assignment::Phase::kRunning || !assignment.is_confirmed_ ||
      (assignment.moved_at_.has_value() && now - *assignment.moved_at_ < kMoveRest)) {
    return false;
  }
  assignment.phase_ = Assignment::Phase::kMoving;
  assignment.moved_at_ = now;
  assignment.on_stop_ = std::move(on_stop);
  Wake();
  return true;
}

void Dispatcher::Wake() {
  ++round_;
  wake_.Notify();
}

bool Dispatcher::IsAwaited(uint64_t round) const {
  return std::ranges::any_of(assignments_, [this, round](const Assignment& assignment) {
    const auto host = hosts_.find(assignment.info_.worker());
    return host != hosts_.end() && host->second.answers && host->second.round < round;
  });
}

async::Task<> Dispatcher::Refresh() {
  Wake();
  const Duration deadline = runtime_.Now() + kAssignTimeout;
  const uint64_t round = round_;
  while (runtime_.Now() < deadline && IsAwaited(round))
    co_await exchanged_.Wait(deadline - runtime_.Now());
}

// A cluster without assignments has no timer and makes no call.
async::Task<> Dispatcher::Serve(std::string address) {
  Host& host = hosts_.at(address);
  bool has_work = false;
  while (true) {
    while (assignments_.empty() && !has_work) co_await wake_.Wait();
    const uint64_t round = round_;
    const bool had_lease = host.has_lease || !host.answers;
    const v1::AssignRequest request = RequestFor(address);
    absl::StatusOr<v1::AssignResponse> response = co_await Send(address, request);
    if (host.answers && !response.ok())
      LogWarning("the worker ", address, " does not answer: ", response.status().message());
    host.answers = response.ok();
    host.round = round;
    has_work = response.ok() && !request.assignments().empty();
    for (Assignment& each : assignments_) {
      if (each.info_.worker() == address) each.is_confirmed_ = false;
    }
    if (response.ok()) TakeResponse(address, request, *std::move(response));
    Place();
    Balance();
    exchanged_.Notify();
    // The first answer after a pause only brings the time from which a lease can count.
    const bool is_due = host.answers && (round != round_ || (had_lease && !host.has_lease));
    const Duration pause = is_due ? Duration(0) : kAssignPeriod;
    co_await wake_.Wait(pause);
  }
}

v1::AssignRequest Dispatcher::RequestFor(const std::string& address) {
  v1::AssignRequest request = shared_;
  request.set_term(term_);
  request.set_sequence(runtime_.NextNumber());
  *request.mutable_lease_from() = address == own_address_ ? own_.Time() : hosts_.at(address).time;
  request.set_lease_ms(MillisOf(leads_until_ - runtime_.Now()));
  CHECK_LE(request.lease_ms(), MillisOf(kWorkerLease));
  for (Assignment& each : assignments_) {
    if (each.info_.worker() != address || each.phase_ == Assignment::Phase::kAbandoned) continue;
    if (each.phase_ == Assignment::Phase::kMoving &&
        runtime_.Now() - *each.moved_at_ > kMoveTimeout)
      each.phase_ = Assignment::Phase::kRunning;
    v1::AssignRequest::Assignment& sent = *request.add_assignments();
    sent.set_id(each.id_);
    sent.set_holds(each.phase_ != Assignment::Phase::kRunning);
    if (each.is_confirmed_ || !each.is_live()) continue;
    sent.set_kind(each.info_.kind());
    sent.set_definition(each.definition);
    sent.set_state(each.state);
  }
  return request;
}

async::Task<absl::StatusOr<v1::AssignResponse>> Dispatcher::Send(const std::string& address,
                                                                 const v1::AssignRequest& request) {
  if (address == own_address_) co_return own_.Assign(request);
  if (std::ranges::count(members_, address) == 0)
    co_return absl::NotFoundError("it is no longer a coordinator");
  CO_ASSIGN_OR_RETURN(
      const std::string answer,
      co_await runtime_.Call(address, kAssignMethod, request.SerializeAsString(), kAssignTimeout));
  v1::AssignResponse response;
  if (!response.ParseFromString(answer)) co_return absl::DataLossError("its answer is malformed");
  co_return response;
}

void Dispatcher::TakeResponse(const std::string& address, const v1::AssignRequest& request,
                              v1::AssignResponse response) {
  Host& host = hosts_.at(address);
  host.answered_at = runtime_.Now();
  host.time = response.time();
  host.has_lease = response.has_lease();
  std::map<uint64_t, bool> may_call;
  for (const auto& sent : request.assignments()) may_call[sent.id()] = !sent.holds();
  std::map<uint64_t, v1::WorkReport*> reports;
  for (v1::WorkReport& report : *response.mutable_reports()) reports[report.id()] = &report;
  for (Assignment& each : assignments_) {
    if (each.info_.worker() != address) continue;
    if (v1::WorkReport* const report = reports[each.id_]) TakeReport(std::move(*report), each);
    const bool is_busy = may_call[each.id_] || (each.is_confirmed_ && each.report_.is_calling());
    if (each.phase_ != Assignment::Phase::kRunning && !is_busy) Release(each);
  }
}

void Dispatcher::TakeReport(v1::WorkReport report, Assignment& assignment) const {
  if (report.has_state() && report.state() != assignment.state) {
    assignment.state = std::move(*report.mutable_state());
    assignment.has_news_ = true;
  }
  report.clear_state();
  assignment.recent_records_ +=
      report.records() - std::min(report.records(), assignment.report_.records());
  assignment.report_ = std::move(report);
  assignment.reported_at_ = runtime_.Now();
  assignment.is_confirmed_ = true;
}

void Dispatcher::Release(Assignment& assignment) {
  CHECK(!assignment.info_.worker().empty()) << assignment.info_.id();
  assignment.info_.clear_worker();
  assignment.is_confirmed_ = false;
  Wake();
  if (assignment.phase_ != Assignment::Phase::kMoving) return;
  RARE_BRANCH("jobs: an assignment moves");
  assignment.phase_ = Assignment::Phase::kRunning;
  if (assignment.on_stop_ != nullptr) assignment.on_stop_();
}

// The leader loses a tie, because it also runs the backups.
std::map<std::string, double> Dispatcher::Loads() const {
  std::map<std::string, double> loads;
  for (const auto& [address, host] : hosts_) {
    if (host.answers) loads[address] = address == own_address_ ? 1 + own_records_per_s_ : 0;
  }
  for (const Assignment& each : assignments_) {
    const auto load = loads.find(each.info_.worker());
    if (each.is_live() && load != loads.end()) load->second += WeightOf(each);
  }
  return loads;
}

void Dispatcher::Place() {
  std::set<std::string> retiring;
  for (Assignment& each : assignments_) {
    if (each.info_.worker().empty()) continue;
    const Host& host = hosts_.at(each.info_.worker());
    if (!host.answers && runtime_.Now() - host.answered_at > kWorkerLostAfter) {
      RARE_BRANCH("jobs: a worker is lost");
      Release(each);
    } else if (!each.is_live()) {
      retiring.insert(each.info_.id());
    }
  }
  assignments_.remove_if(
      [](const Assignment& each) { return !each.is_live() && each.info_.worker().empty(); });
  // The first request also ends the work of the previous term.
  const auto is_untried = [](const auto& host) { return host.second.round == 0; };
  std::map<std::string, double> loads = Loads();
  if (loads.empty() || std::ranges::any_of(hosts_, is_untried)) return;
  for (Assignment& each : assignments_) {
    if (!each.info_.worker().empty() || retiring.contains(each.info_.id())) continue;
    WorkerLoad& least = *std::ranges::min_element(loads, {}, &WorkerLoad::second);
    least.second += WeightOf(each);
    each.info_.set_worker(least.first);
    each.id_ = runtime_.NextNumber();
    LogInfo("job ", each.info_.id(), " runs on ", least.first);
    Wake();
  }
}

void Dispatcher::Balance() {
  const Duration now = runtime_.Now();
  if (now - balanced_at_ < kBalancePeriod) return;
  const std::chrono::duration<double> period = now - std::exchange(balanced_at_, now);
  const auto average = [period](uint64_t& records, double& per_s) {
    per_s = (per_s + static_cast<double>(std::exchange(records, 0)) / period.count()) / 2;
  };
  for (Assignment& each : assignments_) average(each.recent_records_, each.records_per_s_);
  average(own_records_, own_records_per_s_);
  const std::map<std::string, double> loads = Loads();
  if (loads.size() < 2) return;
  const auto [least, most] = std::ranges::minmax_element(loads, {}, &WorkerLoad::second);
  std::vector<Assignment*> movable;
  for (Assignment& each : assignments_) {
    // A move would restart the count of a failing batch's retries, and the time to its alarm.
    if (each.info_.worker() == most->first && each.report_.error().empty() &&
        least->second + WeightOf(each) < kMoveLoadShare * most->second) {
      movable.push_back(&each);
    }
  }
  std::ranges::stable_sort(movable, std::greater(), &Assignment::records_per_s);
  for (Assignment* const each : movable) {
    if (Move(*each)) break;
  }
}

std::vector<v1::JobInfo> Dispatcher::List() const {
  std::vector<v1::JobInfo> jobs;
  const Duration now = runtime_.Now();
  for (const Assignment& each : assignments_) {
    if (!each.is_live()) continue;
    v1::JobInfo& job = jobs.emplace_back(each.info_);
    job.set_progress_us(shared_.now_us() - 1000 * MillisOf(each.Stall(now)));
    // The error itself may quote an item.
    if (!each.report_.error().empty()) job.set_error("it is retrying");
    if (each.Overdue(now) > Duration(0)) job.set_error("no worker reports its progress");
  }
  return jobs;
}

}  // namespace ringleader::jobs

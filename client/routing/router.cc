#include "client/routing/router.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/protocol/timing.h"
#include "client/protocol/unchecked.h"
#include "client/routing/incarnation.h"
#include "client/routing/reads/scan.h"
#include "client/routing/request_check.h"
#include "client/routing/router_operation.h"
#include "common/base/check.h"
#include "common/probes/mutants.h"

namespace ringleader::client {
namespace {

data::v1::Response ErrorResponse(data::v1::Error error, absl::string_view message) {
  data::v1::Response response;
  response.set_error(error);
  response.set_message(std::string(message));
  return response;
}

// Whether an answer to the last attempt is one for all of them: it comes from behind the
// partition's record of the write's sequence, or from a check that every attempt fails alike.
bool SettlesEarlierAttempts(data::v1::Error error) {
  return error == data::v1::ERROR_NONE || error == data::v1::ERROR_CONDITION_FAILED ||
         error == data::v1::ERROR_VALIDATION || error == data::v1::ERROR_UNKNOWN_OUTCOME ||
         error == data::v1::ERROR_TRANSACTION_CANCELED || error == data::v1::ERROR_ITEM_CHANGED ||
         error == data::v1::ERROR_TRANSACTION_CONFLICT || error == data::v1::ERROR_TOKEN_MISMATCH;
}

// The request names its tables by their ids once it has been sent.
void AddIncarnations(const data::v1::Request& request, uint64_t formation,
                     data::v1::Response& response) {
  if ((request.has_get() && response.found()) || request.query().has_prefix())
    response.set_incarnation(TableIncarnation(formation, request.table_id()));
  const auto& gets = request.transact_get().gets();
  for (int i = 0; i < std::min(gets.size(), response.results_size()); ++i)
    AddIncarnations(gets[i], formation, *response.mutable_results(i));
}

int64_t Milliseconds(Duration duration) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(duration).count();
}

}  // namespace

Router::Router(const RouterOptions& options, Network& network, Executor& executor, Clock& clock,
               Random random)
    : options_(options),
      executor_(executor),
      live_map_(executor, clock, [this] { MapChanged(); }),
      random_(random.Fork()),
      retry_(options.retry, random.Fork()),
      sessions_(random.Fork()),
      held_(executor, std::bind_front(&Router::ReleaseHeld, this)),
      destinations_(
          {.channel = options.channel,
           .leaves_nodes_alone = options.route == RouteMode::kAuto || options.detours.is_allowed,
           .probe_pause_min = options.unreachable_min,
           .probe_pause_max = options.unreachable_max,
           .detours = options.detours},
          map_, network, executor, [this] { return Now(); }) {
  CHECK(options_.route == RouteMode::kDirect || !options_.coordinators.empty())
      << "a router without coordinators";
}

// Operations go in the order in which they came: the last one that holds a channel or a caller's
// stream ends it, and equal seeds give equal runs.
Router::~Router() {
  std::map<uint64_t, std::unique_ptr<Operation>> ordered;
  for (auto& [number, operation] : operations_) ordered[number] = std::move(operation);
  while (!ordered.empty()) ordered.erase(ordered.begin());
}

void Router::ExecuteFor(flow::Callers callers, data::v1::Request request, ResponseCallback done) {
  const uint64_t bytes = request.ByteSizeLong();
  bool is_refused = false;
  bool is_first = false;
  {
    MutexLock lock(mutex_);
    is_refused = accepted_ >= options_.requests_max ||
                 (accepted_ > 0 && accepted_bytes_ + bytes > options_.bytes_max);
    if (!is_refused) {
      ++accepted_;
      accepted_bytes_ += bytes;
      is_first = incoming_.empty();
      incoming_.push_back({std::move(request), std::move(done), std::move(callers)});
    }
  }
  if (is_refused) {
    // On the executor like every other callback; bounded by how fast callers can be refused.
    executor_.Post([this, id = request.id(), done = std::move(done)]() mutable {
      ++counts_.refused;
      auto response = ErrorResponse(data::v1::ERROR_RESOURCE_EXHAUSTED,
                                    "Too many requests are outstanding in this client");
      response.set_id(id);
      done(std::move(response));
    });
  } else if (is_first) {
    executor_.Post([this] { TakeIncoming(); });
  }
}

void Router::TakeIncoming() {
  std::vector<Incoming> incoming;
  {
    MutexLock lock(mutex_);
    incoming.swap(incoming_);
    incoming_.reserve(incoming.size());
  }
  for (auto& [request, done, callers] : incoming) {
    const bool is_scan_of_all = request.has_scan() && request.route().partition() == 0 &&
                                options_.route != RouteMode::kCoordinators;
    if (!is_scan_of_all) {
      Begin(std::move(request), nullptr, std::move(done), /*is_part=*/false, std::move(callers));
      continue;
    }
    Release(request.ByteSizeLong());  // its steps are counted instead
    StartScan(*this, executor_, std::move(request), std::move(done));
  }
}

void Router::ExecuteStep(data::v1::Request request, std::shared_ptr<ScanStep> step,
                         ResponseCallback done) {
  {
    MutexLock lock(mutex_);
    ++accepted_;  // a scan was let in: its steps are not refused
    accepted_bytes_ += request.ByteSizeLong();
  }
  Begin(std::move(request), std::move(step), std::move(done));
}

void Router::ExecutePart(data::v1::Request request, ResponseCallback done) {
  {
    MutexLock lock(mutex_);
    ++accepted_;
    accepted_bytes_ += request.ByteSizeLong();
  }
  Begin(std::move(request), nullptr, std::move(done), /*is_part=*/true);
}

void Router::Release(uint64_t bytes) {
  MutexLock lock(mutex_);
  CHECK_GE(accepted_, size_t{1});
  CHECK_GE(accepted_bytes_, bytes);
  --accepted_;
  accepted_bytes_ -= bytes;
}

void Router::Begin(data::v1::Request&& request, std::shared_ptr<ScanStep> step,
                   ResponseCallback done, bool is_part, flow::Callers callers) {
  auto owned = std::make_unique<Operation>();
  Operation& operation = *owned;
  operation.number = ++last_operation_;
  operation.caller_id = request.id();
  operation.caller_epoch = request.route().epoch();
  operation.bytes = request.ByteSizeLong();
  operation.request = std::move(request);
  operation.done = std::move(done);
  operation.step = std::move(step);
  operation.is_part = is_part;
  operation.callers = std::move(callers);
  if (operation.step != nullptr) operation.asked = *operation.step;
  const uint32_t timeout_ms = operation.request.timeout_ms();
  const Duration timeout =
      timeout_ms == 0 ? options_.timeout : Duration(std::chrono::milliseconds(timeout_ms));
  operation.began = Now();
  operation.deadline = operation.began + std::min(timeout, options_.timeout_max);
  operations_.emplace(operation.number, std::move(owned));
  if (is_shut_down_) {
    return FinishWith(operation, data::v1::ERROR_UNAVAILABLE, "the client is closing");
  }
  if (const absl::Status sendable = CheckSendable(operation.request); !sendable.ok()) {
    return FinishWith(operation, data::v1::ERROR_VALIDATION, sendable.message());
  }
  SetExpiry(operation, operation.deadline);
  Attempt(operation);
}

Router::Operation* Router::Find(uint64_t number) {
  const auto found = operations_.find(number);
  return found == operations_.end() ? nullptr : found->second.get();
}

// The one way out of the router.
void Router::Finish(Operation& operation, data::v1::Response&& response) {
  CHECK(operation.channel == nullptr) << "an attempt is still under way";
  if (operation.retry_timer != 0) executor_.Cancel(operation.retry_timer);
  if (operation.expiry != Duration(0)) expiries_.erase({operation.expiry, operation.number});
  if (operation.ticket.has_value()) sessions_.End(*operation.ticket);
  Release(operation.bytes);
  if (operation.may_have_happened && !SettlesEarlierAttempts(response.error()) &&
      !MUTANT("unknown-called-deadline")) {
    response = ErrorResponse(
        data::v1::ERROR_UNKNOWN_OUTCOME,
        absl::StrCat("The write may have been carried out by an attempt that was not answered; the "
                     "last one: ",
                     response.message()));
  }
  response.set_id(operation.caller_id);
  AddIncarnations(operation.request, map_.formation(), response);
  if (describe_slow_) AddTiming(operation, response);
  ResponseCallback done = std::move(operation.done);
  operations_.erase(operation.number);
  done(std::move(response));
}

void Router::AddTiming(const Operation& operation, data::v1::Response& response) {
  const Duration elapsed = Now() - operation.began;
  if (elapsed < kSlowRequestMin) return;
  const bool has_given_up = !response.has_timing() && Now() >= operation.deadline;
  data::v1::Timing& timing = *response.mutable_timing();
  const uint32_t before_us =
      TimingMicros(has_given_up ? elapsed : operation.last_sent - operation.began);
  operation.was_held ? timing.set_queue_us(timing.queue_us() + before_us)
                     : timing.set_retries_us(before_us);
  timing.set_attempts(static_cast<uint32_t>(operation.attempts));
  timing.set_node(operation.target.address);
  describe_slow_(operation.request, elapsed, timing);
}

void Router::FinishWith(Operation& operation, data::v1::Error error, absl::string_view message) {
  Finish(operation, ErrorResponse(error, message));
}

// The time is over, or the client closes: what is certain about a request decides what is said.
void Router::GiveUp(Operation& operation, absl::string_view why) {
  if (operation.channel != nullptr) {
    const bool may_have_arrived = operation.channel->Forget(operation.channel_id);
    operation.channel = nullptr;
    if (may_have_arrived && operation.is_write()) operation.may_have_happened = true;
  }
  // The followers' refusals alone would suggest that the partition has no leader.
  if (operation.was_leader_unresponsive && operation.last_error == data::v1::ERROR_WRONG_ROUTE)
    absl::StrAppend(&operation.last_message, "; earlier: no answer from the leader");
  if (operation.has_met_unchecked && !absl::StrContains(operation.last_message, kAwaitsCheck))
    absl::StrAppend(&operation.last_message, "; earlier: a node ", kAwaitsCheck);
  const std::string waited = absl::StrCat(
      why, " after ", Milliseconds(Now() - operation.began), " ms and ", operation.attempts,
      " attempts", operation.last_message.empty() ? "" : "; last: ", operation.last_message);
  if (operation.may_have_happened && !MUTANT("unknown-called-deadline")) {
    return FinishWith(operation, data::v1::ERROR_UNKNOWN_OUTCOME,
                      absl::StrCat("The write may have been carried out: ", waited));
  }
  if (is_shut_down_) return FinishWith(operation, data::v1::ERROR_UNAVAILABLE, waited);
  const bool was_throttled = operation.last_error == data::v1::ERROR_RESOURCE_EXHAUSTED;
  data::v1::Response response = ErrorResponse(
      was_throttled ? data::v1::ERROR_RESOURCE_EXHAUSTED : data::v1::ERROR_DEADLINE, waited);
  if (was_throttled && operation.was_held)
    response.set_throttling(data::v1::THROTTLING_TABLE_QUEUE);
  Finish(operation, std::move(response));
}

void Router::RetryAfter(Operation& operation, Duration delay, bool also_when_map_changes) {
  CHECK(operation.channel == nullptr);
  CHECK_EQ(operation.retry_timer, TimerId{0});
  operation.wakes_with_map = also_when_map_changes;
  SetExpiry(operation, operation.deadline);
  operation.retry_timer = executor_.PostAfter(delay, [this, number = operation.number] {
    Operation* found = Find(number);
    // A wake-up by the map may have overtaken the timer's task.
    if (found == nullptr || found->retry_timer == 0) return;
    found->retry_timer = 0;
    Attempt(*found);
  });
}

void Router::SetExpiry(Operation& operation, Duration at) {
  if (operation.expiry == at) return;
  if (operation.expiry != Duration(0)) expiries_.erase({operation.expiry, operation.number});
  operation.expiry = at;
  expiries_.emplace(at, operation.number);
  ArmExpiry();
}

// One timer for all, never later than the first expiry; an early one finds nothing and arms again.
void Router::ArmExpiry() {
  if (expiries_.empty()) return;
  const Duration first = expiries_.begin()->first;
  if (expiry_timer_ != 0 && expiry_armed_for_ <= first) return;
  if (expiry_timer_ != 0) executor_.Cancel(expiry_timer_);
  expiry_armed_for_ = first;
  expiry_timer_ = executor_.PostAfter(first - Now(), [this] { Expire(); });
}

void Router::Expire() {
  expiry_timer_ = 0;
  const Duration now = Now();
  while (!expiries_.empty() && expiries_.begin()->first <= now) {
    Operation* operation = Find(expiries_.begin()->second);
    CHECK(operation != nullptr);
    expiries_.erase(expiries_.begin());
    operation->expiry = Duration(0);
    if (now >= operation->deadline) {
      GiveUp(*operation, "no answer in time");
      continue;
    }
    CHECK(operation->channel != nullptr) << "only an attempt expires before the deadline";
    if (!ExtendAttempt(*operation)) AbandonAttempt(*operation, "no answer from the node");
  }
  ArmExpiry();
}

void Router::AbandonAttempt(Operation& operation, absl::string_view why) {
  const std::shared_ptr<Channel> channel = std::exchange(operation.channel, nullptr);
  const bool may_have_arrived = channel->Forget(operation.channel_id);
  NoteSilence(operation, *channel);
  NoAnswer(operation, may_have_arrived, why);
}

// A leader that has vanished or is cut off never answers, and the attempt's timeout is long.
void Router::LeaveDeposedLeaders() {
  std::vector<uint64_t> deposed;
  for (const auto& [number, operation] : operations_) {
    const Target& target = operation->target;
    const auto* const partition = map_.FindPartition(operation->partition);
    if (operation->channel == nullptr || target.is_coordinator || partition == nullptr ||
        operation->consistency() == data::v1::CONSISTENCY_EVENTUAL)
      continue;
    const Leader leader = map_.LeaderOf(*partition, Now());
    if (leader.node != 0 && leader.address != target.address && leader.term > target.leader.term &&
        !MUTANT("waits-at-deposed-leader"))
      deposed.push_back(number);
  }
  std::ranges::sort(deposed);
  for (const uint64_t number : deposed) AbandonAttempt(*Find(number), "the leader was replaced");
}

void Router::MapChanged() {
  LeaveDeposedLeaders();
  Wake([](const Operation&) { return true; });
}

void Router::Wake(absl::FunctionRef<bool(const Operation&)> concerns) {
  std::vector<uint64_t> woken;
  for (const auto& [number, operation] : operations_) {
    const bool waits = operation->retry_timer != 0 && operation->wakes_with_map;
    if (waits && concerns(*operation)) woken.push_back(number);
  }
  std::sort(woken.begin(), woken.end());  // in the order they came
  for (const uint64_t number : woken) {
    Operation* operation = Find(number);
    if (operation == nullptr || operation->retry_timer == 0) continue;
    executor_.Cancel(operation->retry_timer);
    operation->retry_timer = 0;
    Attempt(*operation);
  }
}

void Router::Shutdown() {
  is_shut_down_ = true;
  TakeIncoming();
  std::vector<uint64_t> numbers;
  for (const auto& [number, operation] : operations_) numbers.push_back(number);
  std::sort(numbers.begin(), numbers.end());
  for (const uint64_t number : numbers) {
    if (Operation* operation = Find(number); operation != nullptr) {
      GiveUp(*operation, "the client is closing");
    }
  }
  destinations_.CloseAll(absl::CancelledError("the client is closing"));
}

}  // namespace ringleader::client

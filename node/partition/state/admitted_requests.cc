#include "node/partition/state/admitted_requests.h"

#include <algorithm>

#include "client/protocol/unchecked.h"
#include "client/serving/activity/activity.h"
#include "common/base/check.h"
#include "common/probes/mutants.h"
#include "node/execution/evaluate.h"

namespace ringleader {
namespace {

// Only their number bounds requests up to this size in a partition, so that one table's large items
// cannot keep out the others.
constexpr uint64_t kSmallRequestBytesMax = 4096;

Duration TimeoutOf(const data::v1::Request& request) {
  if (request.timeout_ms() == 0) return kRequestTimeoutDefault;
  return std::min<Duration>(std::chrono::milliseconds(request.timeout_ms()), kRequestTimeoutMax);
}

}  // namespace

std::vector<Waiter> WaitingRequest::TakeWaiters() {
  std::vector<Waiter> waiters = std::exchange(copies, {});
  waiters.push_back({pending.request.id(), bytes, std::move(pending.respond)});
  if (!pending.is_timed) return waiters;
  Waiter& own = waiters.back();
  own.received = pending.received;
  own.stages = stages;
  own.table = pending.request.relayed() ? 0 : pending.request.table_id();
  own.details = std::move(details);
  return waiters;
}

bool AdmittedRequests::Admit(const PendingRequest& pending, bool is_write, uint64_t* bytes) {
  const AdmissionOptions& options = place_.admission.options();
  *bytes = pending.request.ByteSizeLong();
  // Only its evaluation shows whether a write frees space, or whether a step takes new locks.
  if (is_write && !(pending.request.has_internal() ? EndsTransactions() : TakesDeletes())) {
    place_.admission.CountRefused(Admission::Refusal::kDisk);
    return false;
  }
  if (admitted_requests_ >= options.partition_requests_max ||
      (*bytes > kSmallRequestBytesMax && admitted_bytes_ + *bytes > options.partition_bytes_max)) {
    place_.admission.CountRefused(Admission::Refusal::kPartition);
    return false;
  }
  if (!place_.admission.Enter(*bytes)) {
    place_.admission.CountRefused(Admission::Refusal::kNode);
    return false;
  }
  ++admitted_requests_;
  admitted_bytes_ += *bytes;
  return true;
}

bool AdmittedRequests::AdmitAnswer(const data::v1::Response& response, WaitingRequest* waiting) {
  uint64_t bytes = response.item().size();
  for (const data::v1::Response& result : response.results()) bytes += result.item().size();
  if (bytes == 0) return true;
  if (admitted_bytes_ + bytes > place_.admission.options().partition_bytes_max) {
    place_.admission.CountRefused(Admission::Refusal::kPartition);
    return false;
  }
  if (!place_.admission.Grow(bytes)) {
    place_.admission.CountRefused(Admission::Refusal::kNode);
    return false;
  }
  admitted_bytes_ += bytes;
  waiting->bytes += bytes;
  return true;
}

bool AdmittedRequests::EndsTransactions() {
  return state_.store().failure().ok() && (TakesWrites() || !MUTANT("full-disk-keeps-locks"));
}

void AdmittedRequests::RefuseForSpace(WaitingRequest& waiting) {
  place_.admission.CountRefused(Admission::Refusal::kDisk);
  AnswerWaiting(waiting, NoWrites());
}

data::v1::Response AdmittedRequests::NoWrites() {
  const bool fit = TakesWrites();
  data::v1::Response refused =
      ErrorResponse(data::v1::ERROR_RESOURCE_EXHAUSTED,
                    fit ? "too many writes are waiting"
                        : "the node's disk is full or does not answer: it takes no writes");
  const AdmissionOptions& options = place_.admission.options();
  refused.set_retry_after_ms(fit ? options.retry_after_ms : options.disk_retry_after_ms);
  return refused;
}

data::v1::Response AdmittedRequests::Throttled(absl::string_view message) const {
  data::v1::Response response = ErrorResponse(data::v1::ERROR_RESOURCE_EXHAUSTED, message);
  response.set_retry_after_ms(place_.admission.options().retry_after_ms);
  return response;
}

void AdmittedRequests::Answer(Waiter& waiter, data::v1::Response&& response) {
  CHECK_GT(admitted_requests_, 0u);
  --admitted_requests_;
  admitted_bytes_ -= waiter.bytes;
  place_.admission.Leave(waiter.bytes);
  response.set_id(waiter.id);
  AddTiming(waiter, response);
  waiter.respond(std::move(response));
}

void AdmittedRequests::AddTiming(Waiter& waiter, data::v1::Response& response) const {
  if (!waiter.received.has_value()) return;
  waiter.stages.Enter(RequestStages::kQueue, *waiter.received, place_.store.clock.Now());
  if (waiter.stages.total() < client::kSlowRequestMin) return;
  response.set_allocated_timing(waiter.details.release());
  data::v1::Timing& timing = *response.mutable_timing();
  waiter.stages.WriteTo(timing, place_.admission.sync_time());
  // A sole voter waits for no follower, so the rest of its commit belongs to no known stage.
  if (state_.stored().applied.configuration.voters.size() == 1) timing.clear_replication_us();
  if (waiter.table == 0 || timing.has_subject() || !place_.activity->IsSlow(waiter.stages.total()))
    return;
  data::v1::Request named;
  named.set_table_id(waiter.table);
  *timing.mutable_subject() = place_.activity->subjects().Of(named);
}

void AdmittedRequests::AnswerWaiting(WaitingRequest& waiting, data::v1::Response response) {
  std::vector<Waiter> waiters = waiting.TakeWaiters();
  for (size_t i = 0; i + 1 < waiters.size(); ++i) Answer(waiters[i], data::v1::Response(response));
  Answer(waiters.back(), std::move(response));
}

void AdmittedRequests::AnswerAll(WriteOutcome& outcome, const data::v1::Response& response) {
  for (Waiter& waiter : outcome.waiters) Answer(waiter, data::v1::Response(response));
  outcome.waiters.clear();
  if (outcome.observer) std::exchange(outcome.observer, nullptr)(response);
}

Duration AdmittedRequests::TimeLeft(const PendingRequest& pending) const {
  return DeadlineOf(pending).Left(place_.store.clock.Now());
}

flow::Deadline DeadlineOf(const PendingRequest& pending) {
  return {pending.received, TimeoutOf(pending.request)};
}

int64_t ReplicaContext::EarliestMicros() const {
  const std::optional<int64_t> checked =
      place.background == nullptr ? std::nullopt : place.background->time.EarliestMicros();
  return checked.has_value() ? *checked : place.store.clock.WallMicros();
}

int64_t ReplicaContext::LatestMicros() const {
  return place.background == nullptr ? place.store.clock.WallMicros()
                                     : place.background->time.LatestMicros();
}

data::v1::Response ReplicaContext::WrongRoute(const ReplicaPointer& replica) const {
  data::v1::Response response =
      ErrorResponse(data::v1::ERROR_WRONG_ROUTE, "this node does not lead the partition");
  const replication::ReplicaView view = replica->view();
  if (!place.admission.disk_fit())
    response.mutable_message()->append(", and its disk is full or stalled");
  if (!view.is_checked && view.leader.node == 0)
    response.mutable_message()->append(", and ").append(client::kAwaitsCheck);
  // This replica itself may be about to lead: the sender asks again.
  if (view.leader.node == 0 || view.leader.replica == replica->id()) return response;
  data::v1::RouteHint* hint = response.mutable_route_hint();
  hint->set_partition(group);
  hint->set_epoch(view.configuration.version);
  hint->set_leader_node(view.leader.node);
  hint->set_leader_address(place.registry.Address(view.leader.node));
  hint->set_term(view.term);
  return response;
}

void RefuseRequest(PendingRequest& pending, data::v1::Response response) {
  response.set_id(pending.request.id());
  pending.respond(std::move(response));
}

data::v1::Response PastItsTime() {
  return ErrorResponse(data::v1::ERROR_DEADLINE, "the request's time is over");
}

}  // namespace ringleader

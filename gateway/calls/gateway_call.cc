#include "gateway/calls/gateway_call.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "access/request_authorization.h"
#include "client/protocol/request_kind.h"
#include "client/protocol/transactions.h"
#include "common/base/status.h"
#include "model/large_items.h"

namespace ringleader::gateway {
namespace {

constexpr uint32_t kExcessRetryAfterMs = 20;

Instant Before(const Instant& now, Duration wait) {
  return {.raw = now.raw - wait, .boot = now.boot - wait};
}

data::v1::Response NotExecuted(uint64_t id, bool is_abandoned) {
  data::v1::Response response;
  response.set_id(id);
  if (is_abandoned) {
    response.set_error(data::v1::ERROR_DEADLINE);
    response.set_message("the caller has left, or its deadline has passed");
    return response;
  }
  response.set_error(data::v1::ERROR_RESOURCE_EXHAUSTED);
  response.set_message("the gateway is overloaded with such requests for this table");
  response.set_throttling(data::v1::THROTTLING_TABLE_QUEUE);
  response.set_retry_after_ms(kExcessRetryAfterMs);
  return response;
}

}  // namespace

bool NamesReservedTable(const data::v1::Request& request) {
  return model::IsReservedTable(request.table_name()) ||
         (client::IsTransaction(request) &&
          std::ranges::any_of(client::ActionsOf(request), NamesReservedTable));
}

RequestAdmission::Arrival ArrivalOf(const data::v1::Request& request) {
  const bool has_actions = client::IsTransaction(request) && !client::ActionsOf(request).empty();
  const data::v1::Request& named = has_actions ? client::ActionsOf(request)[0] : request;
  const auto* const operation =
      data::v1::Request::descriptor()->FindFieldByNumber(request.operation_case());
  const bool is_bulk = request.has_scan() || request.has_read_changes();
  return {.operation = operation == nullptr ? absl::string_view() : operation->name(),
          .table = named.has_table_id() ? kTableIdMark + absl::StrCat(named.table_id())
                                        : named.table_name(),
          .body_bytes = request.ByteSizeLong(),
          .form = client::FormOfRequest(request),
          .is_patient = is_bulk || request.is_patient(),
          .has_pages = is_bulk || request.has_query() || request.has_transact_get(),
          .is_native = true,
          .timeout = request.timeout_ms() == 0 ? Duration::max()
                                               : std::chrono::milliseconds(request.timeout_ms())};
}

absl::Status AuthorizeEvent(access::Authorizer* authorizer, const access::AuditEvent& event) {
  if (event.caller == nullptr) return absl::OkStatus();
  RETURN_IF_ERROR(authorizer->Authorize(event.caller, event.action, event.resource));
  return event.is_read_only ? absl::OkStatus() : authorizer->trail().CheckMayChange(*event.caller);
}

GatewayCall::GatewayCall(Private /*key*/, std::shared_ptr<CallPath> path, Terms terms)
    : path_(std::move(path)),
      terms_(std::move(terms)),
      received_(Before(path_->clock().Now(), terms_.arrival.socket_wait)),
      waited_(terms_.arrival.socket_wait),
      charge_(path_->memory(), terms_.policy, terms_.unread_bytes) {}

void GatewayCall::Run(std::shared_ptr<CallPath> path, Terms terms, Executor& executor,
                      Handler handler) {
  const auto call = std::make_shared<GatewayCall>(Private(), std::move(path), std::move(terms));
  const Terms& own = call->terms_;
  const uint64_t bytes = RequestAdmission::kRequestOverheadBytes + own.arrival.body_bytes +
                         (own.arrival.requests - 1) * RequestAdmission::kBatchedOverheadBytes;
  if (own.policy == CallPolicy::kLasting) return handler(call, call->charge_.TryAdd(bytes));
  call->charge_.Add(bytes);
  if (own.policy != CallPolicy::kThrottled || !own.is_queued) return handler(call, true);
  if (call->path_->budget()->IsFull()) call->path_->budget()->CutStalled();
  auto start = [call, &executor, next = std::move(handler)](
                   std::optional<RequestAdmission::Ticket> ticket, bool has_waited) mutable {
    call->ticket_ = ticket;
    if (ticket.has_value())
      call->charge_.Add((call->held_ - 1) * (RequestAdmission::kRequestOverheadBytes -
                                             RequestAdmission::kBatchedOverheadBytes));
    if (has_waited) call->waited_ = call->Elapsed();
    if (ticket.has_value() && has_waited)
      return executor.Post([call, later = std::move(next)]() mutable { later(call, true); });
    if (ticket.has_value()) return next(call, true);
    call->NoteRefusal();
    // This may run in the callback of another call, whose timing is not this one's.
    data::v1::Response none;
    const client::TimingScope timing(none);
    next(call, false);
  };
  call->path_->admission().Enter(own.arrival, std::move(start));
}

void GatewayCall::Serve(std::shared_ptr<CallPath> path, Terms terms, DataPath& data,
                        data::v1::Request request, Served done) {
  auto handler = [&data, asked = std::move(request), reply = std::move(done)](
                     const std::shared_ptr<GatewayCall>& call, bool is_admitted) mutable {
    if (const absl::Status allowed = is_admitted ? call->Authorize(asked) : absl::OkStatus();
        !allowed.ok()) {
      call->End({.result = serving::TableResult::kClientError});
      return reply(allowed);
    }
    auto end = [call, last = std::move(reply)](data::v1::Response&& response) mutable {
      const std::optional<serving::TableResult> result = serving::TableResultOf(response);
      call->terms_.is_counted &= result.has_value();
      call->End({.result = result.value_or(serving::TableResult::kServerError),
                 .response_bytes = response.ByteSizeLong(),
                 .timing = response.has_timing() ? &response.timing() : nullptr});
      last(std::move(response));
    };
    if (!is_admitted) return end(NotExecuted(asked.id(), call->IsAbandoned()));
    call->ExecuteAuthorized(data, std::move(asked), std::move(end));
  };
  Run(std::move(path), std::move(terms), data.executor(), std::move(handler));
}

void GatewayCall::NoteRefusal() const {
  serving::Activity& activity = path_->activity();
  if (const uint64_t weight = activity.Sample() * terms_.arrival.requests) {
    const uint64_t reads = terms_.is_read ? weight : 0;
    activity.Count(path_->SubjectOf(table()), {reads, weight - reads, weight});
  }
}

absl::Status GatewayCall::Authorize(data::v1::Request& request) const {
  if (NamesReservedTable(request)) return absl::InvalidArgumentError(model::kTableIsReserved);
  const auto& [guard, signer, authorizer, operation, consumed_capacity] = terms_.identity;
  if (guard == nullptr && signer == nullptr) return absl::OkStatus();
  // The call may have waited for a table that the caller's snapshot lacks.
  ASSIGN_OR_RETURN(const access::CallerPtr caller, guard != nullptr
                                                       ? guard->Authenticate(kDataAction)
                                                       : authorizer->Refresh(signer));
  return access::AuthorizeRequest(guard != nullptr ? guard->authorizer() : *authorizer, caller,
                                  request, {operation, consumed_capacity});
}

// A caller that closes its side of a connection at once may still read the answer.
bool GatewayCall::IsAbandoned(const Patience& patience) const {
  const Duration wanted_for = flow::HasLeft(patience.has_left)
                                  ? std::min(patience.timeout, flow::kCallerPatienceMin)
                                  : patience.timeout;
  return wanted_for != Duration::max() && Elapsed() >= wanted_for;
}

void GatewayCall::Execute(DataPath& path, data::v1::Request request,
                          client::ResponseCallback done) const {
  Execute(path, patience(), std::move(request), std::move(done));
}

void GatewayCall::Execute(DataPath& path, const Patience& patience, data::v1::Request request,
                          client::ResponseCallback done) const {
  if (const absl::Status allowed = Authorize(request); !allowed.ok())
    return done(access::RefusalResponse(request.id(), allowed));
  Send(path, patience, std::move(request), std::move(done));
}

void GatewayCall::ExecuteAuthorized(DataPath& path, data::v1::Request request,
                                    client::ResponseCallback done) const {
  Send(path, patience(), std::move(request), std::move(done));
}

void GatewayCall::Send(DataPath& path, const Patience& patience, data::v1::Request request,
                       client::ResponseCallback done) const {
  if (IsAbandoned(patience)) return done(NotExecuted(request.id(), /*is_abandoned=*/true));
  if (patience.timeout != Duration::max()) {
    const Duration own = request.timeout_ms() == 0
                             ? path.router().options().timeout
                             : std::chrono::milliseconds(request.timeout_ms());
    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(std::min(own, patience.timeout - Elapsed()));
    request.set_timeout_ms(static_cast<uint32_t>(std::max<int64_t>(left.count(), 1)));
  }
  flow::Callers callers;
  if (patience.has_left != nullptr) callers.Add(patience.has_left);
  path.ExecuteFor(std::move(callers), std::move(request), std::move(done));
}

// The call's window has kept room for a response of the expected size.
bool GatewayCall::HoldResponse(uint64_t bytes) {
  wanted_bytes_ = bytes;
  const uint64_t further = bytes - std::min(bytes, charge_.result_bytes());
  const uint64_t expected = ticket_.has_value() ? ticket_->bytes - ticket_->request_bytes : 0;
  if (further > expected) return charge_.TryAdd(further);
  charge_.Add(further);
  return true;
}

// A batch leaves by halves. That takes few locks, and a slow call holds only its own place.
void GatewayCall::End(const Outcome& outcome) {
  if (open_ > 0) --open_;
  if (open_ == 0) Count(outcome);
  if (open_ > 0 && terms_.is_counted) Record(outcome);
  largest_bytes_ = std::max(largest_bytes_, outcome.response_bytes);
  if (open_ <= held_ / 2) Leave(outcome, held_ - open_);
}

void GatewayCall::Leave(const Outcome& outcome, uint32_t calls) {
  wanted_bytes_ = std::max(wanted_bytes_, charge_.result_bytes());
  calls == held_ ? charge_.Release() : charge_.FreeParts(calls, held_);
  held_ -= calls;
  if (!ticket_.has_value()) return;
  const RequestAdmission::Ticket ticket = *ticket_;
  if (held_ == 0) ticket_.reset();
  Duration other_waits(0);
  if (outcome.timing != nullptr) {
    const Duration latency = WaiterElapsed(ticket.started, path_->clock().Now());
    other_waits = latency - client::QueueingIn(latency, *outcome.timing);
  }
  const bool has_succeeded = outcome.result == serving::TableResult::kOk;
  path_->admission().Leave(ticket, has_succeeded, has_succeeded ? largest_bytes_ : wanted_bytes_,
                           other_waits, calls);
}

void GatewayCall::Count(const Outcome& outcome) {
  if (std::exchange(terms_.is_counted, false)) Record(outcome);
}

void GatewayCall::Record(const Outcome& outcome) {
  using enum serving::TableAccess;
  const Duration elapsed = Elapsed();
  const auto count = [&](serving::TableCounts* counts, serving::TableResult result) {
    if (counts != nullptr) counts->Record(terms_.is_read ? kRead : kWrite, result, elapsed);
  };
  serving::TableMetrics& tables = path_->activity().tables();
  if (outcome.tables.empty() && counts_ == nullptr) counts_ = tables.Find(table());
  if (outcome.tables.empty()) count(counts_.get(), outcome.result);
  for (const auto& [name, result] : outcome.tables) count(tables.Find(name).get(), result);
  if (terms_.policy != CallPolicy::kLasting && path_->activity().IsSlow(elapsed))
    NoteSlow(outcome, elapsed);
}

void GatewayCall::NoteSlow(const Outcome& outcome, Duration elapsed) const {
  coordinator::v1::SlowRequest slow;
  slow.set_protocol(std::string(terms_.protocol));
  slow.set_operation(std::string(terms_.arrival.operation));
  slow.set_request_id(std::string(outcome.request_id));
  slow.set_error(std::string(outcome.error));
  if (outcome.timing != nullptr) *slow.mutable_timing() = *outcome.timing;
  data::v1::Timing& stages = *slow.mutable_timing();
  if (!stages.has_subject()) *stages.mutable_subject() = path_->SubjectOf(table());
  stages.set_queue_us(stages.queue_us() + client::TimingMicros(waited_));
  path_->activity().AddSlow(elapsed, std::move(slow));
}

}  // namespace ringleader::gateway

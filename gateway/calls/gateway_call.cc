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
          .has_pages = is_bulk || request.has_query(),
          .is_native = true,
          .timeout = request.timeout_ms() == 0 ? Duration::max()
                                               : std::chrono::milliseconds(request.timeout_ms())};
}

absl::Status AuthorizeEvent(access::Authorizer* authorizer, const access::AuditEvent& event) {
  if (event.caller == nullptr) return absl::OkStatus();
  RETURN_IF_ERROR(authorizer->Authorize(event.caller, event.action, event.resource));
  return event.is_read_only ? absl::OkStatus() : authorizer->trail().CheckMayChange(*event.caller);
}

GatewayCall::GatewayCall(std::shared_ptr<CallPath> path, RequestAdmission::Arrival arrival,
                         bool is_read)
    : path_(std::move(path)),
      arrival_(std::move(arrival)),
      received_(Before(path_->clock().Now(), arrival_.socket_wait)),
      is_read_(is_read),
      waited_(arrival_.socket_wait),
      held_(path_->budget(), flow::ByteBudget::Use::kWork) {}

GatewayCall::~GatewayCall() { End(/*has_succeeded=*/false, 0, nullptr); }

void GatewayCall::Admit(Start start) {
  if (path_->budget()->IsFull()) path_->budget()->CutStalled();
  path_->admission().Enter(
      arrival_, [self = shared_from_this(), next = std::move(start)](
                    std::optional<RequestAdmission::Ticket> ticket, bool has_waited) mutable {
        self->ticket_ = ticket;
        if (has_waited) self->waited_ = self->Elapsed();
        if (ticket.has_value()) return next(/*is_admitted=*/true, has_waited);
        serving::Activity& activity = self->path_->activity();
        if (const uint64_t weight = activity.Sample()) {
          const uint64_t reads = self->is_read_ ? weight : 0;
          activity.Count(self->path_->SubjectOf(self->table()), {reads, weight - reads, weight});
        }
        // This may run in the callback of another call, whose timing is not this one's.
        data::v1::Response none;
        const client::TimingScope timing(none);
        next(/*is_admitted=*/false, has_waited);
      });
}

absl::Status GatewayCall::Authorize(data::v1::Request& request) const {
  if (NamesReservedTable(request)) return absl::InvalidArgumentError(model::kTableIsReserved);
  const auto& [guard, signer, authorizer, operation, consumed_capacity] = identity_;
  if (guard == nullptr && signer == nullptr) return absl::OkStatus();
  // The call may have waited for a table that the caller's snapshot lacks.
  ASSIGN_OR_RETURN(const access::CallerPtr caller, guard != nullptr
                                                       ? guard->Authenticate(kDataAction)
                                                       : authorizer->Refresh(signer));
  return access::AuthorizeRequest(guard != nullptr ? guard->authorizer() : *authorizer, caller,
                                  request, {operation, consumed_capacity});
}

// A caller that closes its side of a connection at once may still read the answer.
bool GatewayCall::IsAbandoned() const {
  const Duration wanted_for = flow::HasLeft(arrival_.has_left)
                                  ? std::min(arrival_.timeout, flow::kCallerPatienceMin)
                                  : arrival_.timeout;
  return wanted_for != Duration::max() && Elapsed() >= wanted_for;
}

void GatewayCall::Execute(DataPath& path, data::v1::Request request,
                          client::ResponseCallback done) const {
  if (IsAbandoned()) return done(NotExecuted(request.id(), /*is_abandoned=*/true));
  if (arrival_.timeout != Duration::max()) {
    const Duration own = request.timeout_ms() == 0
                             ? path.router().options().timeout
                             : std::chrono::milliseconds(request.timeout_ms());
    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(std::min(own, arrival_.timeout - Elapsed()));
    request.set_timeout_ms(static_cast<uint32_t>(std::max<int64_t>(left.count(), 1)));
  }
  flow::Callers callers;
  if (arrival_.has_left != nullptr) callers.Add(arrival_.has_left);
  path.ExecuteFor(std::move(callers), std::move(request), std::move(done));
}

bool GatewayCall::Hold(uint64_t bytes) {
  const uint64_t covered = held_.bytes() + (ticket_.has_value() ? ticket_->bytes : 0);
  const uint64_t wanted = collected_bytes_ + bytes;
  if (wanted > covered && !held_.TryAdd(wanted - covered)) return false;
  collected_bytes_ = wanted;
  return true;
}

void GatewayCall::End(bool has_succeeded, uint64_t response_bytes, const data::v1::Timing* timing) {
  held_.Set(0);
  if (!ticket_.has_value()) return;
  const RequestAdmission::Ticket ticket = *std::exchange(ticket_, std::nullopt);
  Duration other_waits(0);
  if (timing != nullptr) {
    const Duration latency = WaiterElapsed(ticket.started, path_->clock().Now());
    other_waits = latency - client::QueueingIn(latency, *timing);
  }
  path_->admission().Leave(ticket, has_succeeded, has_succeeded ? response_bytes : collected_bytes_,
                           other_waits);
}

void GatewayCall::Serve(DataPath& path, data::v1::Request request, client::ResponseCallback done) {
  Admit([self = shared_from_this(), &path, asked = std::move(request), reply = std::move(done)](
            bool is_admitted, bool has_waited) mutable {
    if (!is_admitted) return reply(NotExecuted(asked.id(), self->IsAbandoned()));
    auto execute = [self, &path, sent = std::move(asked), later = std::move(reply)]() mutable {
      self->Execute(path, std::move(sent),
                    [self, last = std::move(later)](data::v1::Response&& response) mutable {
                      self->End(response.error() == data::v1::ERROR_NONE, response.ByteSizeLong(),
                                response.has_timing() ? &response.timing() : nullptr);
                      last(std::move(response));
                    });
    };
    has_waited ? path.executor().Post(std::move(execute)) : execute();
  });
}

void GatewayCall::Count(absl::string_view table, serving::TableResult result,
                        Duration elapsed) const {
  if (const auto counts = path_->activity().tables().Find(table)) {
    counts->Record(is_read_ ? serving::TableAccess::kRead : serving::TableAccess::kWrite, result,
                   elapsed);
  }
}

void GatewayCall::NoteSlow(absl::string_view protocol, absl::string_view request_id,
                           absl::string_view error, Duration elapsed) const {
  if (!path_->activity().IsSlow(elapsed)) return;
  coordinator::v1::SlowRequest slow;
  slow.set_protocol(std::string(protocol));
  slow.set_operation(std::string(arrival_.operation));
  slow.set_request_id(std::string(request_id));
  slow.set_error(std::string(error));
  if (const auto* timing = client::TimingScope::current()) *slow.mutable_timing() = *timing;
  data::v1::Timing& stages = *slow.mutable_timing();
  if (!stages.has_subject()) *stages.mutable_subject() = path_->SubjectOf(table());
  stages.set_queue_us(stages.queue_us() + client::TimingMicros(waited_));
  path_->activity().AddSlow(elapsed, std::move(slow));
}

}  // namespace ringleader::gateway

#include "gateway/dynamodb/trigger_calls.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "dynamodb/errors.h"
#include "gateway/dynamodb/call_access.h"
#include "gateway/dynamodb/operations/backup_errors.h"
#include "gateway/workers/data_path.h"
#include "jobs/triggers/call_rights.h"

namespace ringleader::dynamodb {
namespace {

constexpr Duration kTriggerCallTimeout = std::chrono::seconds(10);

absl::Status TriggerCallError(const absl::StatusOr<meta::TriggerResponse>& response) {
  if (response.ok()) {
    return response->denial().empty() ? absl::OkStatus()
                                      : ApiError(ErrorType::kAccessDenied, response->denial());
  }
  if (KindOf(response.status()) == ErrorKind::kConflict)
    return ApiError(ErrorType::kResourceInUse, response.status().message());
  return BackupError(response.status(), ErrorType::kResourceNotFound, ErrorType::kResourceInUse);
}

}  // namespace

void CallTriggers(gateway::DataPath& path, TriggerCall call, Callback<meta::TriggerResponse> done) {
  access::AuditEvent event = triggers::DescribeCall(call.method, call.request);
  event.caller = call.caller;
  call.request.clear_caller();
  if (call.caller != nullptr) {
    absl::Status allowed = call.authorizer->Authorize(call.caller, event.action, event.resource);
    if (allowed.ok() && !event.is_read_only)
      allowed = call.authorizer->trail().CheckMayChange(*call.caller);
    if (!allowed.ok()) return done(AccessError(allowed));
    *call.request.mutable_caller()->mutable_identity() = call.caller->identity();
    *call.request.mutable_caller()->mutable_origin() = call.caller->origin();
  }
  auto finish = [authorizer = call.authorizer, audited = std::move(event),
                 reply = std::move(done)](absl::StatusOr<meta::TriggerResponse> response) mutable {
    const absl::Status status = TriggerCallError(response);
    if (!status.ok()) response = status;
    RecordOutcome(authorizer, std::move(audited), status,
                  [send = std::move(reply), result = std::move(response)]() mutable {
                    send(std::move(result));
                  });
  };
  path.executor().Post([&path, asked = std::move(call), reply = std::move(finish)]() mutable {
    path.admin().Call<meta::TriggerResponse>(
        absl::StrCat("/ringleader.coordinator.v1.Triggers/", asked.method), asked.request,
        kTriggerCallTimeout, std::move(reply));
  });
}

}  // namespace ringleader::dynamodb

#include "gateway/console/job_calls.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "access/table_copies.h"
#include "common/base/status.h"
#include "common/env/random.h"
#include "dynamodb/errors.h"
#include "gateway/console/message_json.h"
#include "gateway/dynamodb/call_access.h"
#include "gateway/dynamodb/operations/backup_errors.h"

namespace ringleader::console {
namespace {

using coordinator::v1::BackupRequest;
using coordinator::v1::BackupResponse;
using dynamodb::ErrorType;

constexpr Duration kJobCallTimeout = std::chrono::seconds(10);

// Copies only the fields that AuthorizeJobCall judges, so that no other one reaches the leader.
absl::StatusOr<BackupRequest> ParseJobCall(const ConsoleCall& call) {
  BackupRequest given;
  RETURN_IF_ERROR(ReadCallBody(call, given));
  BackupRequest request;
  request.set_request_id(SystemEntropy());
  if (call.method == "CancelJob") request.set_job(given.job());
  if (call.method == "ScheduleBackups") {
    request.set_table(given.table());
    *request.mutable_schedule() = given.schedule();
  }
  return request;
}

absl::StatusOr<access::AuditEvent> AuthorizeJobCall(const ConsoleCall& call,
                                                    const BackupRequest& request) {
  access::AuditEvent event{.caller = call.caller,
                           .action = ActionOfJobCall(call.method).value_or("")};
  if (call.caller == nullptr) return event;
  access::Authorizer& authorizer = *call.authorizer;
  event.is_read_only = access::IsReadOnlyAction(event.action);
  event.parameters = {{"job", request.job()}, {"schedule", request.schedule().name()}};
  if (!request.table().empty()) event.resource = access::TableResource(request.table());
  RETURN_IF_ERROR(authorizer.Authorize(call.caller, event.action, event.resource));
  if (request.has_schedule()) {
    const coordinator::v1::BackupSchedule& schedule = request.schedule();
    const access::Copy copy = access::ScheduleCopy(request.table(), schedule.name(),
                                                   schedule.every_s(), schedule.keep_s());
    event.parameters = copy.parameters;
    RETURN_IF_ERROR(access::AuthorizeCopy(authorizer, call.caller, copy));
  }
  if (!event.is_read_only) RETURN_IF_ERROR(authorizer.trail().CheckMayChange(*call.caller));
  return event;
}

absl::StatusOr<std::string> JobCallJson(absl::StatusOr<BackupResponse> response) {
  if (!response.ok()) {
    if (KindOf(response.status()) == ErrorKind::kConflict)
      return dynamodb::ApiError(ErrorType::kResourceInUse, response.status().message());
    return dynamodb::BackupError(response.status(), ErrorType::kResourceNotFound,
                                 ErrorType::kResourceInUse);
  }
  // The page needs only the name of a table, whose definition holds its tags and policies.
  for (coordinator::v1::Backup& backup : *response->mutable_backups()) {
    const std::string name = backup.table().name();
    backup.clear_table();
    backup.mutable_table()->set_name(name);
  }
  return ResponseJson(*response);
}

}  // namespace

std::optional<std::string> ActionOfJobCall(absl::string_view method) {
  if (method == "ListBackups") return "dynamodb:ListBackups";
  if (method == "ListJobs" || method == "CancelJob" || method == "ScheduleBackups")
    return absl::StrCat("ringleader:", method);
  return std::nullopt;
}

void RunJobCall(gateway::Worker& worker, const ConsoleCall& call, CallDone done) {
  absl::StatusOr<BackupRequest> request = ParseJobCall(call);
  if (!request.ok()) return done(request.status());
  absl::StatusOr<access::AuditEvent> authorized = AuthorizeJobCall(call, *request);
  if (!authorized.ok()) return done(dynamodb::AccessError(authorized.status()));
  auto finish = [authorizer = call.authorizer, event = *std::move(authorized),
                 reply = std::move(done)](absl::StatusOr<BackupResponse> response) mutable {
    absl::StatusOr<std::string> json = JobCallJson(std::move(response));
    const absl::Status outcome = json.status();
    dynamodb::RecordOutcome(
        authorizer, std::move(event), outcome,
        [send = std::move(reply), result = std::move(json)]() mutable { send(std::move(result)); });
  };
  worker.executor().Post([&worker, method = call.method, asked = *std::move(request),
                          reply = std::move(finish)]() mutable {
    worker.admin().Call<BackupResponse>(method, asked, kJobCallTimeout, std::move(reply));
  });
}

}  // namespace ringleader::console

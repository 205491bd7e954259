#include "gateway/console/job_calls.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "access/table_copies.h"
#include "common/base/status.h"
#include "common/env/random.h"
#include "gateway/console/message_json.h"

namespace ringleader::console {
namespace {

using coordinator::v1::BackupRequest;
using coordinator::v1::BackupResponse;

// Copies only the fields that authorization judges, so that no other one reaches the leader.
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

// A schedule also needs the permissions of the copies that it makes.
absl::StatusOr<access::AuditEvent> EventOfJobCall(const ConsoleCall& call,
                                                  const BackupRequest& request) {
  access::AuditEvent event{.caller = call.caller,
                           .action = ActionOfJobCall(call.method).value_or(""),
                           .parameters = {{"job", request.job()}, {"schedule", ""}}};
  event.is_read_only = access::IsReadOnlyAction(event.action);
  if (!request.table().empty()) event.resource = access::TableResource(request.table());
  if (call.caller == nullptr || !request.has_schedule()) return event;
  const coordinator::v1::BackupSchedule& schedule = request.schedule();
  const access::Copy copy =
      access::ScheduleCopy(request.table(), schedule.name(), schedule.every_s(), schedule.keep_s());
  event.parameters = copy.parameters;
  RETURN_IF_ERROR(gateway::AuthorizeEvent(call.authorizer, event));
  RETURN_IF_ERROR(access::AuthorizeCopy(*call.authorizer, call.caller, copy));
  return event;
}

// The page needs only the name of a table, whose definition holds its tags and policies.
void KeepTableNames(BackupResponse& response) {
  for (coordinator::v1::Backup& backup : *response.mutable_backups()) {
    const std::string name = backup.table().name();
    backup.clear_table();
    backup.mutable_table()->set_name(name);
  }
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
  absl::StatusOr<access::AuditEvent> event = EventOfJobCall(call, *request);
  if (!event.ok()) return done(dynamodb::AccessError(event.status()));
  ForwardCall<BackupResponse>(worker, call, call.method, *std::move(event), *std::move(request),
                              std::move(done), &KeepTableNames);
}

}  // namespace ringleader::console

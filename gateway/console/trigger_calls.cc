#include "gateway/console/trigger_calls.h"

#include <utility>

#include "gateway/console/message_json.h"
#include "gateway/dynamodb/trigger_calls.h"
#include "jobs/triggers/call_rights.h"

namespace ringleader::console {

std::optional<std::string> ActionOfTriggerCall(absl::string_view method) {
  if (method == "ListTriggers" || method == "PauseTrigger" || method == "ResumeTrigger")
    return triggers::ActionOfCall(method);
  return std::nullopt;
}

void RunTriggerCall(gateway::Worker& worker, const ConsoleCall& call, CallDone done) {
  coordinator::v1::TriggerRequest given;
  if (const absl::Status parsed = ReadCallBody(call, given); !parsed.ok()) return done(parsed);
  dynamodb::TriggerCall asked{
      .method = call.method, .caller = call.caller, .authorizer = call.authorizer};
  asked.request.mutable_trigger()->set_name(given.trigger().name());
  dynamodb::CallTriggers(
      worker, std::move(asked),
      [reply = std::move(done)](
          const absl::StatusOr<coordinator::v1::TriggerResponse>& response) mutable {
        reply(response.ok() ? ResponseJson(*response) : response.status());
      });
}

}  // namespace ringleader::console

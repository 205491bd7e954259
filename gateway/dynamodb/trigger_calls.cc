#include "gateway/dynamodb/trigger_calls.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "dynamodb/errors.h"
#include "gateway/dynamodb/cluster_calls.h"
#include "gateway/workers/data_path.h"
#include "jobs/triggers/call_rights.h"

namespace ringleader::dynamodb {

void CallTriggers(gateway::DataPath& path, TriggerCall call, Callback<meta::TriggerResponse> done) {
  access::AuditEvent event = triggers::DescribeCall(call.method, call.request);
  event.caller = call.caller;
  call.request.clear_caller();
  if (call.caller != nullptr) {
    *call.request.mutable_caller()->mutable_identity() = call.caller->identity();
    *call.request.mutable_caller()->mutable_origin() = call.caller->origin();
  }
  CallCluster<meta::TriggerResponse>(
      path,
      {absl::StrCat("/ringleader.coordinator.v1.Triggers/", call.method), std::move(event),
       call.authorizer},
      std::move(call.request), std::move(done));
}

}  // namespace ringleader::dynamodb

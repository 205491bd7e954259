// Makes a call of the coordinators for a caller of the console or of the Lambda API. It needs the
// same rights as the native call, and leaves an audit event. Thread-safe.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_CLUSTER_CALLS_H_
#define RINGLEADER_GATEWAY_DYNAMODB_CLUSTER_CALLS_H_

#include <string>
#include <utility>

#include "dynamodb/errors.h"
#include "gateway/calls/gateway_call.h"
#include "gateway/dynamodb/backend.h"
#include "gateway/dynamodb/call_access.h"

namespace ringleader::dynamodb {

inline constexpr Duration kClusterCallTimeout = std::chrono::seconds(10);

struct ClusterCall {
  std::string method;
  access::AuditEvent event;                  // without a caller, the call needs no permission
  access::Authorizer* authorizer = nullptr;  // set if there is a caller
};

// Converts an error of the client library to one of errors.h.
absl::Status ClusterCallError(const absl::Status& error);

// `done` runs once, on any thread, and after the audit trail has a change.
template <typename Response, typename Request>
void CallCluster(gateway::DataPath& path, ClusterCall call, Request request,
                 Callback<Response> done) {
  const absl::Status allowed = gateway::AuthorizeEvent(call.authorizer, call.event);
  if (!allowed.ok()) return done(AccessError(allowed));
  const std::string method = call.method;
  auto finish = [made = std::move(call),
                 reply = std::move(done)](absl::StatusOr<Response> response) mutable {
    absl::Status outcome = ClusterCallError(response.status());
    if constexpr (requires { response->denial(); }) {
      if (response.ok() && !response->denial().empty())
        outcome = ApiError(ErrorType::kAccessDenied, response->denial());
    }
    if (!outcome.ok()) response = outcome;
    RecordOutcome(made.authorizer, std::move(made.event), outcome,
                  [send = std::move(reply), result = std::move(response)]() mutable {
                    send(std::move(result));
                  });
  };
  path.executor().Post(
      [&path, method, asked = std::move(request), reply = std::move(finish)]() mutable {
        path.admin().Call<Response>(method, asked, kClusterCallTimeout, std::move(reply));
      });
}

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_CLUSTER_CALLS_H_

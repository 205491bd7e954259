#include "gateway/console/activity_calls.h"

#include <utility>

#include "access/key_visibility.h"
#include "common/net/coordinator_calls.h"
#include "gateway/console/message_json.h"
#include "gateway/dynamodb/call_access.h"
#include "ringleader/coordinator/v1/cache_clients.pb.h"

namespace ringleader::console {
namespace {

absl::Status AuthorizeActivity(const ConsoleCall& call, const char* action) {
  if (call.caller == nullptr) return absl::OkStatus();
  const absl::Status allowed = call.authorizer->Authorize(call.caller, action, {});
  if (!allowed.ok()) return dynamodb::AccessError(allowed);
  call.authorizer->trail().RecordUsage(
      {.caller = call.caller, .action = action, .is_read_only = true});
  return absl::OkStatus();
}

}  // namespace

void RunListCacheClients(gateway::Worker& worker, const ConsoleCall& call, CallDone done) {
  using coordinator::v1::CacheClientsResponse;
  if (const absl::Status allowed = AuthorizeActivity(call, kDescribeCache); !allowed.ok())
    return done(allowed);
  auto finish =
      [reply = std::move(done)](const absl::StatusOr<CacheClientsResponse>& response) mutable {
        if (response.ok()) return reply(ResponseJson(*response));
        reply(dynamodb::ApiError(dynamodb::ErrorType::kServiceUnavailable,
                                 response.status().message()));
      };
  worker.executor().Post([&worker, reply = std::move(finish)]() mutable {
    worker.admin().Call<CacheClientsResponse>(kListCacheClientsMethod,
                                              coordinator::v1::ListCacheClientsRequest(),
                                              worker.router().options().timeout, std::move(reply));
  });
}

void RunInspect(gateway::Worker& worker, const ConsoleCall& call, CallDone done) {
  using coordinator::v1::InspectResponse;
  if (const absl::Status allowed = AuthorizeActivity(call, kDescribeCluster); !allowed.ok())
    return done(allowed);
  coordinator::v1::InspectRequest request;
  if (const absl::Status read = ReadCallBody(call, request); !read.ok()) return done(read);
  request.clear_metrics();
  auto finish = [call, reply = std::move(done)](absl::StatusOr<InspectResponse> response) mutable {
    if (!response.ok())
      return reply(dynamodb::ApiError(dynamodb::ErrorType::kServiceUnavailable,
                                      response.status().message()));
    if (call.caller != nullptr)
      access::HideUnreadableKeys(*call.caller, call.authorizer->NowSeconds(),
                                 *response->mutable_activity());
    reply(ResponseJson(*response));
  };
  worker.executor().Post([&worker, request, reply = std::move(finish)]() mutable {
    worker.admin().Call<InspectResponse>(kInspectMethod, request, worker.router().options().timeout,
                                         std::move(reply));
  });
}

}  // namespace ringleader::console

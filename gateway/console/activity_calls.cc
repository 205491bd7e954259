#include "gateway/console/activity_calls.h"

#include <utility>

#include "access/key_visibility.h"
#include "common/net/coordinator_calls.h"
#include "gateway/console/message_json.h"
#include "ringleader/coordinator/v1/cache_clients.pb.h"

namespace ringleader::console {

void RunListCacheClients(gateway::Worker& worker, const ConsoleCall& call, CallDone done) {
  ForwardCall<coordinator::v1::CacheClientsResponse>(
      worker, call, kListCacheClientsMethod, {.action = kDescribeCache, .is_read_only = true},
      coordinator::v1::ListCacheClientsRequest(), std::move(done));
}

void RunInspect(gateway::Worker& worker, const ConsoleCall& call, CallDone done) {
  using coordinator::v1::InspectResponse;
  coordinator::v1::InspectRequest request;
  if (const absl::Status read = ReadCallBody(call, request); !read.ok()) return done(read);
  request.clear_metrics();
  ForwardCall<InspectResponse>(
      worker, call, kInspectMethod, {.action = kDescribeCluster, .is_read_only = true},
      std::move(request), std::move(done), [call](InspectResponse& response) {
        if (call.caller == nullptr) return;
        access::HideUnreadableKeys(*call.caller, call.authorizer->NowSeconds(),
                                   *response.mutable_activity());
      });
}

}  // namespace ringleader::console

#include "coordinator/service/node_cache_service.h"

#include <functional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "access/call_guard.h"
#include "access/request_authorization.h"
#include "common/base/status.h"
#include "common/net/unary_server.h"
#include "ringleader/coordinator/v1/node_caches.pb.h"

namespace ringleader::coordinator {
namespace {

constexpr size_t kNodeCacheCallsMax = 64;
constexpr size_t kNodeCacheRequestBytesMax = 64 << 10;
constexpr Duration kNodeCacheTimeout = std::chrono::seconds(5);

}  // namespace

absl::StatusOr<std::unique_ptr<CallHandler>> NodeCacheService::Accept(
    const IncomingCall& incoming) {
  if (incoming.method != absl::StrCat(kPrefix, "Describe"))
    return absl::UnimplementedError(absl::StrCat("no method ", incoming.method));
  if (const auto guard = access::CallGuard::For(authorizer_, incoming)) {
    constexpr const char* kAction = "ringleader:DescribeCache";
    ASSIGN_OR_RETURN(const access::CallerPtr caller, guard->Authenticate(kAction));
    RETURN_IF_ERROR(authorizer_->Authorize(caller, kAction, {}));
    authorizer_->trail().RecordUsage({.caller = caller, .action = kAction, .is_read_only = true});
  }
  return NewUnaryHandler(control_, incoming.call,
                         std::bind_front(&NodeCacheService::AskNode, this));
}

void NodeCacheService::AskNode(const std::shared_ptr<Call>& call, const std::string& message) {
  v1::NodeCacheRequest request;
  if (message.size() > kNodeCacheRequestBytesMax || !request.ParseFromString(message))
    return call->Finish(absl::InvalidArgumentError("the request is malformed or too large"));
  const v1::NodeRecord* const record = store_.metadata().FindNode(request.node());
  if (record == nullptr || !store_.is_settled())
    return call->Finish(absl::UnavailableError("this coordinator does not know the node"));
  if (open_calls_ >= kNodeCacheCallsMax)
    return call->Finish(absl::UnavailableError("too many such calls are open; try again"));
  ++open_calls_;
  client_.Call(record->node().address(), "/ringleader.cache.v1.Cache/Status",
               request.status().SerializeAsString(),
               {.timeout = kNodeCacheTimeout, .server_role = PeerRole::kNode},
               [this, call](absl::StatusOr<std::string> answer) {
                 --open_calls_;
                 if (!answer.ok())
                   return call->Finish(absl::AbortedError(answer.status().message()));
                 call->Send(*std::move(answer));
                 call->Finish(absl::OkStatus());
               });
}

}  // namespace ringleader::coordinator

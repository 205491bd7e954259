#include "gateway/dynamodb/iam_endpoint.h"

#include <memory>
#include <utility>

#include "access/iam/action_call.h"
#include "access/iam/action_service.h"
#include "access/iam/actions.h"
#include "access/iam/query_protocol.h"
#include "access/identity/errors.h"
#include "dynamodb/request/arn.h"
#include "model/item_codec.h"

namespace ringleader::dynamodb {

access::v1::Origin OriginOf(const HttpRequest& request, const std::string& request_id) {
  access::v1::Origin origin;
  origin.set_source_ip(request.source_ip);
  origin.set_user_agent(model::Readable(request.Header("user-agent").substr(0, 256)));
  origin.set_request_id(request_id);
  return origin;
}

void ServeIamRequest(iam::ActionService* service, const HttpRequest& request,
                     const std::string& request_id, HttpResponse response, HttpRespond respond) {
  const std::string action(iam::ClaimedAction(request.body));
  const auto reply = [action, request_id, response = std::move(response),
                      respond = std::make_shared<HttpRespond>(std::move(respond))](
                         const access::v1::CallResponse& result) {
    HttpResponse written = response;
    iam::WriteResponse(action, result, request_id, written);
    (*respond)(std::move(written));
  };
  // Deployment tools ask for the account before they create a table.
  if (!request.is_tls && action == "GetCallerIdentity") {
    access::v1::CallResponse root;
    iam::AddText(*root.mutable_result(), "UserId", kAccount);
    iam::AddText(*root.mutable_result(), "Account", kAccount);
    iam::AddText(*root.mutable_result(), "Arn", absl::StrCat("arn:aws:iam::", kAccount, ":root"));
    return reply(root);
  }
  if (service == nullptr || !request.is_tls) {
    return reply(iam::ErrorResponse(access::Error(
        access::Code::kInvalidAction,
        "IAM and STS need HTTPS and a secured cluster. See docs/operations/security.md.")));
  }
  iam::Authenticator& authenticator = service->authenticator();
  const access::v1::Origin origin = OriginOf(request, request_id);
  const absl::StatusOr<access::CallerPtr> caller =
      iam::TakesWebToken(action)
          ? access::Caller::Anonymous({}, origin, authenticator.authorizer().snapshot())
          : authenticator.BySignature(
                request, absl::StrCat(iam::SigningService(action), ":", action), origin);
  if (!caller.ok()) return reply(iam::ErrorResponse(caller.status()));
  absl::StatusOr<access::v1::CallRequest> call = iam::ParseForm(request.body);
  if (!call.ok()) return reply(iam::ErrorResponse(call.status()));
  service->Execute(*caller, *std::move(call), reply);
}

}  // namespace ringleader::dynamodb

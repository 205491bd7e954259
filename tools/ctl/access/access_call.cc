#include "ctl/access/access_call.h"

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/status.h"
#include "common/net/credential_keys.h"
#include "ctl/frame/output.h"
#include "model/json.h"

namespace ringleader::ctl {
namespace {

using access::v1::Element;

ErrorKind KindOfActionError(const std::string& code) {
  if (code == "NoSuchEntity") return ErrorKind::kNotFound;
  if (code == "EntityAlreadyExists" || code == "DeleteConflict") return ErrorKind::kConflict;
  if (code == "ServiceUnavailable" || code == "IDPCommunicationError")
    return ErrorKind::kUnavailable;
  if (code == "ServiceFailure") return ErrorKind::kUnknownOutcome;
  const bool is_refusal = code == "AccessDenied" || code == "InvalidAuthenticationCode" ||
                          code == "InvalidClientTokenId" ||
                          absl::StartsWith(code, "ExpiredToken") || code == "InvalidIdentityToken";
  return is_refusal ? ErrorKind::kPermissionDenied : ErrorKind::kValidation;
}

// An empty `indent` writes one line.
void AppendElementJson(const Element& element, const std::string& indent, std::string& json) {
  if (element.type() == Element::TYPE_LITERAL) return absl::StrAppend(&json, element.text());
  if (element.type() == Element::TYPE_DOCUMENT) {
    // JSON has line ends only between its tokens.
    for (const absl::string_view line : absl::StrSplit(element.text(), absl::ByAnyChar("\r\n"))) {
      absl::StrAppend(&json, absl::StripAsciiWhitespace(line));
    }
    return;
  }
  const bool is_list = element.type() == Element::TYPE_LIST;
  if (!is_list && element.type() != Element::TYPE_STRUCTURE) {
    return model::AppendJsonString(element.text(), &json);
  }
  const std::string inner = indent.empty() ? "" : indent + "  ";
  json += is_list ? '[' : '{';
  for (int at = 0; at < element.children_size(); ++at) {
    absl::StrAppend(&json, at == 0 ? "" : ",", inner);
    if (!is_list) absl::StrAppend(&json, "\"", element.children(at).name(), "\": ");
    AppendElementJson(element.children(at), inner, json);
  }
  absl::StrAppend(&json, element.children().empty() ? "" : indent, is_list ? "]" : "}");
}

}  // namespace

absl::StatusOr<std::string> CallAccessService(const Context& context, absl::string_view method,
                                              const google::protobuf::MessageLite& request) {
  if (context.identity == nullptr) {
    return MakeError(ErrorKind::kValidation,
                     "this command needs a secured cluster; give its --certificates");
  }
  const auto connection = context.Connect();
  const Instant began = SystemClock().Now();
  for (size_t attempt = 0;; ++attempt) {
    const std::string& address = context.coordinators[attempt % context.coordinators.size()];
    // A ticket shows that the coordinator is up, and asking for one changes nothing. So does a
    // refusal of the credentials, which a call with a web identity token does not need.
    absl::StatusOr<std::string> answer =
        connection->CallNode(address, "/ringleader.access.v1.Access/Ticket", "");
    const bool is_sent = answer.ok() || absl::IsUnauthenticated(answer.status());
    if (is_sent) {
      answer = connection->CallNode(address, absl::StrCat("/ringleader.access.v1.Access/", method),
                                    request.SerializeAsString());
    }
    if (answer.ok()) return answer;
    const absl::string_view message = answer.status().message();
    if (IsRefusal(answer.status())) return MakeError(ErrorKind::kPermissionDenied, message);
    if (is_sent && method == "Call") return MakeError(ErrorKind::kUnknownOutcome, message);
    if (WaiterElapsed(began, SystemClock().Now()) >=
        std::chrono::milliseconds(context.timeout_ms)) {
      return MakeError(ErrorKind::kUnavailable,
                       client::CoordinatorTrouble(address, answer.status()));
    }
    BlockFor(std::chrono::milliseconds(100));
  }
}

absl::Status RunAccessAction(const Context& context, const access::v1::CallRequest& request) {
  const Instant began = SystemClock().Now();
  access::v1::CallResponse response;
  while (true) {
    ASSIGN_OR_RETURN(const std::string answer, CallAccessService(context, "Call", request));
    if (!response.ParseFromString(answer)) {
      return MakeError(ErrorKind::kInternal, "the coordinator's answer cannot be read");
    }
    if (response.error().empty()) break;
    const ErrorKind kind = KindOfActionError(response.error());
    if (kind != ErrorKind::kUnavailable || WaiterElapsed(began, SystemClock().Now()) >=
                                               std::chrono::milliseconds(context.timeout_ms)) {
      return MakeError(kind, response.message());
    }
    BlockFor(std::chrono::milliseconds(200));
  }
  if (response.result().children().empty() && !context.is_json()) return absl::OkStatus();
  std::string json;
  AppendElementJson(response.result(), context.is_json() ? "" : "\n", json);
  Print(json + "\n");
  return absl::OkStatus();
}

}  // namespace ringleader::ctl

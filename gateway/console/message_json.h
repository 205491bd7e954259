// Reads, forwards and answers the console's calls that are Protocol Buffers in JSON form. Errors
// are those of dynamodb/errors.h. Thread-safe.
#ifndef RINGLEADER_GATEWAY_CONSOLE_MESSAGE_JSON_H_
#define RINGLEADER_GATEWAY_CONSOLE_MESSAGE_JSON_H_

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "dynamodb/errors.h"
#include "gateway/console/call.h"
#include "gateway/dynamodb/cluster_calls.h"
#include "google/protobuf/util/json_util.h"

namespace ringleader::console {

inline absl::Status ReadCallBody(const ConsoleCall& call, google::protobuf::Message& request) {
  constexpr size_t kBodyBytesMax = 4096;
  if (call.body.size() <= kBodyBytesMax &&
      google::protobuf::util::JsonStringToMessage(call.body, &request).ok()) {
    return absl::OkStatus();
  }
  return dynamodb::ApiError(dynamodb::ErrorType::kSerialization,
                            absl::StrCat("The body is not a request of ", call.method));
}

inline absl::StatusOr<std::string> ResponseJson(const google::protobuf::Message& response) {
  google::protobuf::util::JsonPrintOptions options;
#if GOOGLE_PROTOBUF_VERSION >= 5026000
  options.always_print_fields_with_no_presence = true;
#else
  options.always_print_primitive_fields = true;
#endif
  std::string json;
  if (google::protobuf::util::MessageToJsonString(response, &json, options).ok()) return json;
  return dynamodb::ApiError(dynamodb::ErrorType::kInternalServerError,
                            "The metadata leader's response cannot be written as JSON");
}

// Makes an audited call of the coordinators, and returns its response as JSON. `trim` removes the
// parts that the page must not get.
template <typename Response, typename Request, typename Trim = void (*)(Response&)>
void ForwardCall(
    gateway::DataPath& path, const ConsoleCall& call, std::string method, access::AuditEvent event,
    Request request, CallDone done, Trim trim = [](Response&) {}) {
  event.caller = call.caller;
  dynamodb::CallCluster<Response>(
      path, {std::move(method), std::move(event), call.authorizer}, std::move(request),
      [trim, reply = std::move(done)](absl::StatusOr<Response> response) mutable {
        if (!response.ok()) return reply(response.status());
        trim(*response);
        reply(ResponseJson(*response));
      });
}

}  // namespace ringleader::console

#endif  // RINGLEADER_GATEWAY_CONSOLE_MESSAGE_JSON_H_

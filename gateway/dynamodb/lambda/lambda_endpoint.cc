#include "gateway/dynamodb/lambda/lambda_endpoint.h"

#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "access/iam/action_service.h"
#include "access/iam/query_protocol.h"
#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "dynamodb/request/stream_names.h"
#include "gateway/dynamodb/call_access.h"
#include "gateway/dynamodb/iam_endpoint.h"
#include "gateway/dynamodb/lambda/mapping_json.h"
#include "gateway/dynamodb/trigger_calls.h"
#include "jobs/triggers/call_rights.h"
#include "model/item_codec.h"

namespace ringleader::dynamodb {
namespace {

constexpr absl::string_view kLambdaPathPrefix = "/2015-03-31/";
constexpr int kMappingsPerPage = 100;

// The parameters of ListEventSourceMappings.
struct MappingQuery {
  std::optional<StreamName> stream;
  std::string function;
  std::string marker;  // the last name of the previous page
  int items_max = kMappingsPerPage;
};

struct LambdaCall {
  TriggerCall call;
  MappingQuery query = {};
};

absl::StatusOr<MappingQuery> ReadMappingQuery(const HttpRequest& request,
                                              absl::string_view region) {
  const auto form = iam::ParseForm(absl::ClippedSubstr(request.target, request.path().size() + 1));
  if (!form.ok()) return ValidationError(form.status().message());
  MappingQuery query;
  for (const access::v1::Parameter& parameter : form->parameters()) {
    const std::string& value = parameter.value();
    if (parameter.name() == "EventSourceArn") {
      ASSIGN_OR_RETURN(query.stream, StreamName::FromArn(value));
    } else if (parameter.name() == "FunctionName") {
      query.function = FunctionOfArn(value, region);
    } else if (parameter.name() == "Marker") {
      query.marker = value;
    } else if (parameter.name() != "MaxItems") {
      return ValidationError("Ringleader does not support the parameter " + parameter.name());
    } else if (!absl::SimpleAtoi(value, &query.items_max) || query.items_max < 1) {
      return ValidationError("MaxItems must be a positive integer");
    }
  }
  return query;
}

// Returns the call's method and the trigger's name.
absl::StatusOr<TriggerCall> RouteLambdaRequest(const HttpRequest& request) {
  absl::string_view name = absl::StripSuffix(request.path(), "/");
  name = absl::StripPrefix(name, kLambdaPathPrefix);
  const bool is_of_all = name == "event-source-mappings";
  const bool is_of_one = absl::ConsumePrefix(&name, "event-source-mappings/");
  TriggerCall call;
  if (is_of_all && request.method == "GET") call.method = "ListTriggers";
  if (is_of_all && request.method == "POST") call.method = "CreateTrigger";
  if (is_of_one && request.method == "GET") call.method = "GetTrigger";
  if (is_of_one && request.method == "PUT") call.method = "UpdateTrigger";
  if (is_of_one && request.method == "DELETE") call.method = "DeleteTrigger";
  if (call.method.empty()) {
    return ApiError(ErrorType::kUnknownOperation,
                    "Of Lambda's API, Ringleader serves only the calls on event source mappings");
  }
  call.request.mutable_trigger()->set_name(is_of_one ? model::Readable(name) : access::NewUuid());
  return call;
}

absl::StatusOr<LambdaCall> ReadLambdaRequest(const LambdaContext& context,
                                             const HttpRequest& request) {
  if (context.backend == nullptr || (request.is_tls && context.access == nullptr))
    return ApiError(ErrorType::kServiceUnavailable, "The gateway is starting");
  LambdaCall parsed;
  TriggerCall& call = parsed.call;
  ASSIGN_OR_RETURN(call, RouteLambdaRequest(request));
  if (request.is_tls) {
    iam::Authenticator& authenticator = context.access->authenticator();
    const absl::StatusOr<access::CallerPtr> caller = authenticator.BySignature(
        request, triggers::ActionOfCall(call.method), OriginOf(request, context.request_id));
    if (!caller.ok()) return AccessError(caller.status());
    call.caller = *caller;
    call.authorizer = &authenticator.authorizer();
  }
  if (call.method == "ListTriggers") {
    ASSIGN_OR_RETURN(parsed.query, ReadMappingQuery(request, context.region));
  }
  const bool creates = call.method == "CreateTrigger";
  if (!creates && call.method != "UpdateTrigger") return parsed;
  ASSIGN_OR_RETURN(const meta::TriggerRequest given, ReadMapping(request.body, creates));
  call.request.MergeFrom(given);
  call.request.mutable_trigger()->set_function(
      FunctionOfArn(given.trigger().function(), context.region));
  call.request.set_request_id(context.backend->NewRequestId());
  // Stopping a trigger needs none of the rights that running it does.
  if (!creates && given.fields().empty() && given.paused()) call.method = "PauseTrigger";
  return parsed;
}

// A name selects the functions of all accounts.
bool HasFunction(const meta::TriggerDefinition& trigger, const std::string& wanted) {
  return trigger.kinesis_stream().empty() && (wanted.empty() || trigger.function() == wanted ||
                                              trigger.function().ends_with(":function:" + wanted));
}

std::string MappingListJson(const meta::TriggerResponse& response, const MappingQuery& query,
                            absl::string_view region) {
  JsonWriter json;
  json.Array("EventSourceMappings");
  int listed = 0;
  std::string last;
  for (const meta::TriggerInfo& info : response.triggers()) {
    const StreamName stream =
        StreamName::Of(info.stream().table_name(), info.stream().created_ms());
    if (info.definition().name() <= query.marker || query.stream.value_or(stream) != stream ||
        !HasFunction(info.definition(), query.function)) {
      continue;
    }
    if (listed++ == query.items_max) return json.End().Text("NextMarker", last).Finish();
    json.Raw(MappingJson(info, region));
    last = info.definition().name();
  }
  return json.Finish();
}

// Returns the HTTP status and the name that Lambda has for the error.
std::pair<int, absl::string_view> LambdaErrorOf(ErrorType type) {
  switch (type) {
    case ErrorType::kValidation:
      return {400, "InvalidParameterValueException"};
    case ErrorType::kSerialization:
      return {400, "InvalidRequestContentException"};
    case ErrorType::kResourceNotFound:
    case ErrorType::kUnknownOperation:
      return {404, ErrorName(type)};
    case ErrorType::kResourceInUse:
      return {409, "ResourceConflictException"};
    case ErrorType::kServiceUnavailable:
    case ErrorType::kInternalServerError:
      return {HttpStatusOf(type), "ServiceException"};
    default:
      return {403, ErrorName(type)};
  }
}

void SendLambdaError(const absl::Status& error, HttpResponse response, HttpRespond respond) {
  const auto [status, name] = LambdaErrorOf(TypeOf(error));
  response.status = status;
  response.headers.emplace_back("x-amzn-ErrorType", name);
  response.body = JsonWriter()
                      .Text("Type", status < 500 ? "User" : "Service")
                      .Text("message", model::Readable(error.message()))
                      .Finish();
  respond(std::move(response));
}

}  // namespace

bool IsLambdaRequest(const HttpRequest& request) {
  return absl::StartsWith(request.target, kLambdaPathPrefix) && request.method != "OPTIONS";
}

void ServeLambdaRequest(const LambdaContext& context, const HttpRequest& request,
                        HttpResponse response, HttpRespond respond) {
  response.content_type = "application/json";
  response.headers.emplace_back("x-amzn-RequestId", context.request_id);
  absl::StatusOr<LambdaCall> parsed = ReadLambdaRequest(context, request);
  if (!parsed.ok())
    return SendLambdaError(parsed.status(), std::move(response), std::move(respond));
  response.status = request.method == "GET" ? 200 : 202;
  auto reply = [method = parsed->call.method, query = parsed->query, region = context.region,
                written = std::move(response), send = std::move(respond)](
                   const absl::StatusOr<meta::TriggerResponse>& result) mutable {
    absl::Status status = result.status();
    if (status.ok() && method != "ListTriggers" && result->triggers().empty())
      status = ApiError(ErrorType::kInternalServerError, "The metadata leader sent no trigger");
    if (!status.ok()) return SendLambdaError(status, std::move(written), std::move(send));
    written.body = method == "ListTriggers"
                       ? MappingListJson(*result, query, region)
                       : MappingJson(result->triggers(0), region, method == "DeleteTrigger");
    send(std::move(written));
  };
  CallTriggers(context.backend->path(), std::move(parsed->call), std::move(reply));
}

}  // namespace ringleader::dynamodb

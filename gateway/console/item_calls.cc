#include "gateway/console/item_calls.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "client/routing/incarnation.h"
#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "dynamodb/json_writer.h"
#include "dynamodb/request/arn.h"
#include "dynamodb/request/expressions.h"
#include "dynamodb/request/parser.h"
#include "gateway/calls/gateway_call.h"
#include "gateway/dynamodb/backend.h"
#include "gateway/dynamodb/call_access.h"
#include "gateway/dynamodb/operations/operation_table.h"
#include "model/item_codec.h"

namespace ringleader::console {
namespace {

// A write carries its version in `unchanged`.
absl::StatusOr<data::v1::Request> ParseItemCall(const ConsoleCall& call) {
  const absl::string_view method = call.method;
  dynamodb::Shape input =
      std::ranges::find(dynamodb::Operations(), method, &dynamodb::Operation::name)->input;
  input.members.emplace_back().name = "Version";
  ASSIGN_OR_RETURN(const dynamodb::Field given, dynamodb::ParseRequest(input, call.body));
  const std::string key = model::EncodeItem(given["Key"].item);
  data::v1::Request request;
  request.set_table_name(dynamodb::TableNameOf(given["TableName"].text));
  if (method == "GetItem") {
    request.mutable_get()->set_key(key);
    request.set_wants_time(true);  // No cache answers it then, so it has its table's incarnation.
    return request;
  }
  uint64_t version = 0;
  if (!absl::SimpleAtoi(given["Version"].text, &version) || version == 0)
    return dynamodb::ValidationError("A write needs the Version of an existing item");
  request.mutable_unchanged()->set_item_version(version);
  if (method == "DeleteItem") {
    request.mutable_delete_()->set_key(key);
    return request;
  }
  ASSIGN_OR_RETURN(const auto expressions, dynamodb::ReadExpressions(given));
  request.mutable_update()->set_key(key);
  *request.mutable_update()->mutable_expressions() =
      expressions.wire.value_or(data::v1::Expressions());
  return request;
}

absl::StatusOr<std::string> ItemCallJson(const data::v1::Response& response) {
  if (response.error() != data::v1::ERROR_NONE) return dynamodb::DataError(response);
  dynamodb::JsonWriter json;
  if (response.found()) {
    ASSIGN_OR_RETURN(const model::Item item, model::DecodeItem(response.item()));
    const uint64_t incarnation = response.incarnation();
    json.Text("Version",
              absl::StrCat(incarnation << client::kItemVersionBits | response.item_version()));
    json.Item("Item", item);
  }
  return json.Finish();
}

}  // namespace

bool IsItemCall(absl::string_view method) {
  return method == "GetItem" || method == "UpdateItem" || method == "DeleteItem";
}

void RunItemCall(gateway::Worker& worker, const ConsoleCall& call, CallDone done) {
  absl::StatusOr<data::v1::Request> request = ParseItemCall(call);
  if (!request.ok()) return done(request.status());
  gateway::GatewayCall::Terms terms{.protocol = "console",
                                    .arrival = gateway::ArrivalOf(*request),
                                    .identity = {.caller = call.caller,
                                                 .authorizer = call.authorizer,
                                                 .api_operation = call.method},
                                    .is_read = request->has_get()};
  terms.arrival.has_left = call.has_left;
  gateway::GatewayCall::Serve(
      call.path, std::move(terms), worker, *std::move(request),
      [reply = std::move(done)](const absl::StatusOr<data::v1::Response>& response) mutable {
        reply(response.ok() ? ItemCallJson(*response) : dynamodb::AccessError(response.status()));
      });
}

}  // namespace ringleader::console

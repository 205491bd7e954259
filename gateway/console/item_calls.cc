#include "gateway/console/item_calls.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "access/request_authorization.h"
#include "client/routing/incarnation.h"
#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "dynamodb/json_writer.h"
#include "dynamodb/request/arn.h"
#include "dynamodb/request/expressions.h"
#include "dynamodb/request/parser.h"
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

absl::Status ItemCallError(const data::v1::Response& response) {
  using dynamodb::ErrorType;
  switch (response.error()) {
    case data::v1::ERROR_NONE:
      return absl::OkStatus();
    case data::v1::ERROR_TRANSACTION_CANCELED:
      if (response.results_size() == 1 && response.results(0).error() != data::v1::ERROR_NONE)
        return ItemCallError(response.results(0));
      [[fallthrough]];
    case data::v1::ERROR_TRANSACTION_CONFLICT:
      return dynamodb::ApiError(ErrorType::kTransactionConflict,
                                "A transaction is using the item. Try again");
    case data::v1::ERROR_ITEM_CHANGED:
    case data::v1::ERROR_CONDITION_FAILED:
      return dynamodb::ConditionFailed("");
    case data::v1::ERROR_VALIDATION:
      return dynamodb::ValidationError(response.message());
    case data::v1::ERROR_TABLE_NOT_FOUND:
    case data::v1::ERROR_TABLE_IN_USE:
      return dynamodb::ApiError(ErrorType::kResourceNotFound, response.message());
    case data::v1::ERROR_RESOURCE_EXHAUSTED:
      return dynamodb::ApiError(ErrorType::kThrottling, response.message());
    default:
      return dynamodb::ApiError(ErrorType::kServiceUnavailable, response.message());
  }
}

absl::StatusOr<std::string> ItemCallJson(const data::v1::Response& response) {
  RETURN_IF_ERROR(ItemCallError(response));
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
  absl::StatusOr<data::v1::Request> action = ParseItemCall(call);
  if (!action.ok()) return done(action.status());
  // A policy sees the single write that the user has asked for, and not its transaction.
  if (call.caller != nullptr) {
    const absl::Status allowed =
        access::AuthorizeRequest(*call.authorizer, call.caller, *action, {call.method});
    if (!allowed.ok()) return done(dynamodb::AccessError(allowed));
  }
  data::v1::Request request;
  *(action->has_get() ? &request : request.mutable_transact_write()->add_actions()) =
      *std::move(action);
  worker.Execute(std::move(request),
                 [reply = std::move(done)](const data::v1::Response& response) mutable {
                   reply(ItemCallJson(response));
                 });
}

}  // namespace ringleader::console

// TransactWriteItems and TransactGetItems.
#include <memory>
#include <utility>

#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "dynamodb/request/arn.h"
#include "dynamodb/request/expressions.h"
#include "dynamodb/request/wording.h"
#include "gateway/dynamodb/operations/items/capacity.h"
#include "gateway/dynamodb/operations/items/table_lookup.h"
#include "gateway/dynamodb/operations/items/transaction.h"
#include "model/error_cause.h"
#include "model/item_codec.h"

namespace ringleader::dynamodb {
namespace {

// `given` is a Get, Put, Update, Delete or ConditionCheck.
absl::StatusOr<data::v1::Request> RequestOfAction(const Field& given) {
  ASSIGN_OR_RETURN(RequestExpressions expressions, ReadExpressions(given));
  data::v1::Request request;
  const auto set_expressions = [&](auto& operation) {
    if (expressions.wire.has_value())
      *operation.mutable_expressions() = *std::move(expressions.wire);
  };
  const auto set_write = [&](auto& write) {
    set_expressions(write);
    write.set_return_item_on_condition_failure(given["ReturnValuesOnConditionCheckFailure"].text ==
                                               "ALL_OLD");
  };
  const std::string key = model::EncodeItem(given["Key"].item);
  if (given.name == "Get") {
    set_expressions(*request.mutable_get());
    request.mutable_get()->set_key(key);
  } else if (given.name == "Put") {
    RETURN_IF_ERROR(model::ValidateItem(given["Item"].item));
    set_write(*request.mutable_put());
    request.mutable_put()->set_item(model::EncodeItem(given["Item"].item));
  } else if (given.name == "Update") {
    set_write(*request.mutable_update());
    request.mutable_update()->set_key(key);
  } else if (given.name == "Delete") {
    set_write(*request.mutable_delete_());
    request.mutable_delete_()->set_key(key);
  } else {
    set_write(*request.mutable_check());
    request.mutable_check()->set_key(key);
  }
  return request;
}

// A value that is nested too deeply cancels the transaction. Any other invalid value refuses it.
absl::StatusOr<TransactionAction> ActionOf(const Field& given) {
  TransactionAction action{.table = given["TableName"].text};
  const Field& values = given["ExpressionAttributeValues"];
  if (values.refusal.ok()) {
    ASSIGN_OR_RETURN(action.request, RequestOfAction(given));
  } else if (values.refusal.message() == model::NestedTooDeeply().message()) {
    action.key = values.refusal;
  } else {
    return ValueRefusal("TransactWriteItems", values.name, values.refusal);
  }
  return action;
}

absl::Status SetActionKey(const Field& request, const Field& given, const client::MapTable& table,
                          TransactionAction& action) {
  if (!action.key.ok()) return absl::OkStatus();
  const absl::StatusOr<model::KeyView> key = given["Item"]
                                                 ? table.schema.ValidateItemKeys(given["Item"].item)
                                                 : table.schema.ValidateKey(given["Key"].item);
  if (!key.ok()) {
    // DynamoDB refuses an empty key value at once, and cancels for a key that does not fit.
    if (model::CauseOf(key.status()) == model::ErrorCause::kEmptyKey) return key.status();
    action.key = key.status();
    return absl::OkStatus();
  }
  action.key = table.schema.CopyKey(*key);
  if (request["ReturnItemCollectionMetrics"].text == "SIZE" && !action.request.has_check()) {
    action.collection = CollectionKeyOf(table.description.schema(), *action.key);
  }
  return absl::OkStatus();
}

absl::Status StartTransactItems(const CallPtr& call, TransactionResults write_results) {
  const std::vector<Field>& entries = call->request["TransactItems"].children;
  auto actions = std::make_shared<std::vector<TransactionAction>>();
  std::set<std::string> names;
  for (const Field& entry : entries) {
    if (entry.children.empty()) {
      return ValidationError(
          "Invalid Request: TransactWriteRequest should contain Delete or Put or Update request");
    }
    if (entry.children.size() != 1) {
      return ValidationError("TransactItems can only contain one of Check, Put, Update or Delete");
    }
    const Field& given = entry.children.front();
    ASSIGN_OR_RETURN(actions->emplace_back(), ActionOf(given));
    names.insert(TableNameOf(given["TableName"].text));
  }
  WithTables(
      call, names,
      [call, &entries, actions,
       write_results = std::move(write_results)](const FoundTables& tables) -> absl::Status {
        for (size_t i = 0; i < entries.size(); ++i) {
          TransactionAction& action = (*actions)[i];
          const auto& table = tables.at(TableNameOf(action.table));
          RETURN_IF_ERROR(table.status());
          RETURN_IF_ERROR(SetActionKey(call->request, entries[i].children.front(), *table, action));
        }
        return RunTransaction(call, std::move(*actions), write_results);
      });
  return absl::OkStatus();
}

// An item of which the projection selects nothing is left out, like a missing one.
absl::Status WriteTransactGetResults(const data::v1::Response& response, JsonWriter& json) {
  json.Array("Responses");
  for (const data::v1::Response& result : response.results()) {
    ASSIGN_OR_RETURN(const model::Item item, model::DecodeItem(result.item()));
    json.Object();
    if (!item.empty()) json.Item("Item", item);
    json.End();
  }
  json.End();
  return absl::OkStatus();
}

}  // namespace

absl::Status TransactWriteItems(const CallPtr& call) { return StartTransactItems(call, nullptr); }

absl::Status TransactGetItems(const CallPtr& call) {
  return StartTransactItems(call, WriteTransactGetResults);
}

}  // namespace ringleader::dynamodb

#include "gateway/dynamodb/operations/items/transaction.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/serving/activity/table_metrics.h"
#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "dynamodb/request/arn.h"
#include "dynamodb/statement_page.h"
#include "gateway/dynamodb/operations/items/capacity.h"
#include "model/error_cause.h"
#include "model/item_codec.h"

namespace ringleader::dynamodb {
namespace {

using Actions = std::vector<TransactionAction>;

// DynamoDB charges for preparing and for committing each item.
constexpr int kTransactionCostFactor = 2;

struct CancellationReason {
  absl::string_view code;
  absl::string_view message = {};
};

CancellationReason ReasonOf(const TransactionAction& action, const data::v1::Response& result) {
  switch (result.error()) {
    case data::v1::ERROR_NONE:
      return {"None"};
    case data::v1::ERROR_CONDITION_FAILED:
      if (action.is_insert) return {"DuplicateItem", kDuplicateKeyMessage};
      return {"ConditionalCheckFailed", "The conditional request failed"};
    case data::v1::ERROR_VALIDATION:
      return {"ValidationError", result.message()};
    case data::v1::ERROR_RESOURCE_EXHAUSTED:
      if (result.throttling() == data::v1::THROTTLING_PROVISIONED)
        return {"ProvisionedThroughputExceeded", result.message()};
      return {"ThrottlingError", result.message()};
    case data::v1::ERROR_TRANSACTION_CONFLICT:
    case data::v1::ERROR_ITEM_CHANGED:
      return {"TransactionConflict", "Transaction is ongoing for the item"};
    default:
      return {"TransactionConflict", result.message()};
  }
}

// A retried success may come without results.
const data::v1::Response& ResultAt(const data::v1::Response& response, size_t position) {
  const int index = static_cast<int>(position);
  return index < response.results_size() ? response.results(index)
                                         : data::v1::Response::default_instance();
}

absl::Status CancellationOf(const Actions& actions, const data::v1::Response& response) {
  std::vector<absl::string_view> codes;
  std::vector<std::string> reasons;
  for (size_t i = 0; i < actions.size(); ++i) {
    const data::v1::Response& result = ResultAt(response, i);
    // DynamoDB refuses an update with an empty index key before the transaction begins.
    if (result.cause() == static_cast<uint32_t>(model::ErrorCause::kEmptyKey))
      return ValidationError(result.message());
    const CancellationReason reason = ReasonOf(actions[i], result);
    JsonWriter json;
    json.Text("Code", reason.code);
    if (!reason.message.empty()) json.Text("Message", reason.message);
    if (result.error() == data::v1::ERROR_CONDITION_FAILED && !result.item().empty()) {
      ASSIGN_OR_RETURN(const model::Item item, model::DecodeItem(result.item()));
      json.Item("Item", item);
    }
    codes.push_back(reason.code);
    reasons.push_back(json.Finish());
  }
  return TransactionCanceled(
      absl::StrCat(
          "Transaction cancelled, please refer cancellation reasons for specific reasons [",
          absl::StrJoin(codes, ", "), "]"),
      absl::StrCat("[", absl::StrJoin(reasons, ","), "]"));
}

// An exceeded capacity cancels a transaction, and is the reason of each action on that table.
absl::Status FailureOf(const Actions& actions, const absl::Status& error) {
  const std::string table = ThrottledTableOf(error);
  if (table.empty()) return error;
  data::v1::Response refusal;
  for (const TransactionAction& action : actions) {
    data::v1::Response& result = *refusal.add_results();
    if (TableNameOf(action.table) != table) continue;
    result.set_error(data::v1::ERROR_RESOURCE_EXHAUSTED);
    result.set_message(std::string(error.message()));
    if (TypeOf(error) == ErrorType::kProvisionedThroughputExceeded)
      result.set_throttling(data::v1::THROTTLING_PROVISIONED);
  }
  return CancellationOf(actions, refusal);
}

absl::Status CheckActionKeys(const Actions& actions) {
  std::set<std::pair<std::string, std::string>> items;
  data::v1::Response refusal;
  bool is_refused = false;
  for (const TransactionAction& action : actions) {
    data::v1::Response& result = *refusal.add_results();
    if (!action.key.ok()) {
      is_refused = true;
      result.set_error(data::v1::ERROR_VALIDATION);
      result.set_message(std::string(action.key.status().message()));
    } else if (!items.emplace(TableNameOf(action.table), model::EncodeItem(*action.key)).second) {
      return ValidationError("Transaction request cannot include multiple operations on one item");
    }
  }
  return is_refused ? CancellationOf(actions, refusal) : absl::OkStatus();
}

// A replayed write costs as much as reading its items.
void WriteTransactionCapacity(const Field& request, const Actions& actions, bool is_read,
                              const data::v1::Response& response, JsonWriter& json) {
  is_read = is_read || response.replayed();
  std::map<std::string, ConsumedCapacity> tables;
  for (size_t i = 0; i < actions.size(); ++i) {
    const data::v1::Response& result = ResultAt(response, i);
    ConsumedCapacity& capacity = tables[actions[i].table];
    if (is_read) {
      capacity.table += kTransactionCostFactor * ReadUnits(result.item_bytes(), true);
      continue;
    }
    data::v1::Capacity write = result.capacity();
    write.set_table_units(std::max(write.table_units(), 1U));
    capacity.Add(write, kTransactionCostFactor);
  }
  json.Array("ConsumedCapacity");
  for (const auto& [table, capacity] : tables) {
    capacity.Write(request, table, json.Object(),
                   is_read ? "ReadCapacityUnits" : "WriteCapacityUnits");
    json.End();
  }
  json.End();
}

void WriteTransactionCollections(const Actions& actions, const data::v1::Response& response,
                                 JsonWriter& json) {
  std::map<std::string, std::map<std::string, size_t>> tables;  // actions by table and collection
  for (size_t i = 0; i < actions.size(); ++i) {
    if (actions[i].collection.empty()) continue;
    tables[actions[i].table][model::EncodeItem(actions[i].collection)] = i;
  }
  if (tables.empty()) return;
  json.Object("ItemCollectionMetrics");
  for (const auto& [table, collections] : tables) {
    json.Array(table);
    for (const auto& [key, i] : collections) {
      WriteCollectionMetrics(actions[i].collection, ResultAt(response, i).collection_bytes(),
                             json.Object());
      json.End();
    }
    json.End();
  }
  json.End();
}

// Returns the error for which a cancellation stands, if the cluster and not the caller caused it.
ErrorType CauseOf(const absl::StatusOr<data::v1::Response>& response) {
  if (!response.ok()) return TypeOf(response.status());
  const auto result = serving::TableResultOf(*response);
  if (result == serving::TableResult::kThrottled) return ErrorType::kThrottling;
  return result == serving::TableResult::kServerError ? ErrorType::kServiceUnavailable
                                                      : ErrorType::kNone;
}

struct SentTransaction {
  CallPtr call;
  Actions actions;  // without their requests
  bool is_read = false;
  TransactionResults write_results;

  absl::StatusOr<std::string> Body(const absl::StatusOr<data::v1::Response>& response) const {
    // A cancellation says that nothing was applied, which a throttled retry cannot know.
    if (!response.ok() && !is_read && call->sdk.LeavesOpen(response.status()))
      return response.status();
    if (!response.ok()) return FailureOf(actions, response.status());
    if (response->error() != data::v1::ERROR_NONE) return CancellationOf(actions, *response);
    if (is_read && static_cast<size_t>(response->results_size()) != actions.size()) {
      return absl::InternalError("the response does not have one result for each read");
    }
    JsonWriter json;
    if (write_results != nullptr) RETURN_IF_ERROR(write_results(*response, json));
    if (WantsCapacity(call->request)) {
      WriteTransactionCapacity(call->request, actions, is_read, *response, json);
    }
    WriteTransactionCollections(actions, *response, json);
    return json.Finish();
  }
};

}  // namespace

absl::Status RunTransaction(const CallPtr& call, Actions actions,
                            TransactionResults write_results) {
  RETURN_IF_ERROR(CheckActionKeys(actions));
  const bool is_read = actions.front().request.has_get();
  data::v1::Request request;
  if (!is_read) {
    request.mutable_transact_write()->set_request_token(call->request["ClientRequestToken"].text);
    call->sdk.NameTransaction(request);
  }
  for (TransactionAction& action : actions) {
    data::v1::Request& part = is_read ? *request.mutable_transact_get()->add_gets()
                                      : *request.mutable_transact_write()->add_actions();
    part = std::move(action.request);
    part.set_table_name(TableNameOf(action.table));
    part.set_wants_capacity(!is_read && WantsCapacity(call->request));
    part.set_wants_collection_bytes(!action.collection.empty());
  }
  SentTransaction sent{call, std::move(actions), is_read, std::move(write_results)};
  call->backend.Execute(
      std::move(request),
      [sent = std::move(sent)](const absl::StatusOr<data::v1::Response>& response) {
        const ErrorType cause = CauseOf(response);
        for (const TransactionAction& action : sent.actions)
          sent.call->NoteOutcome(action.table, cause);
        sent.call->reply(sent.Body(response));
      });
  return absl::OkStatus();
}

}  // namespace ringleader::dynamodb

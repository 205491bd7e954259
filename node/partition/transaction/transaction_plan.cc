#include "node/partition/transaction/transaction_plan.h"

#include <set>
#include <utility>

#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/io/zero_copy_stream_impl_lite.h"
#include "node/execution/evaluate.h"
#include "node/storage/key_numbers.h"

namespace ringleader {

TransactionPlan PlanTransaction(data::v1::Request& request, FindActionTable find_table) {
  TransactionPlan plan;
  if (const absl::Status shape = client::CheckTransactionShape(request); !shape.ok()) {
    return {.refusal = StatusResponse(shape)};
  }
  for (data::v1::Request& action : client::MutableActionsOf(request)) {
    action.set_id(plan.keys.size());
    std::shared_ptr<const TableInfo> table = find_table(action);
    if (table == nullptr) return {.refusal = TableOfActionNotFound(action.id())};
    if (plan.keys.empty()) {
      plan.limits = client::LimitsOfTransaction(table->schema);
      const absl::Status count = client::CheckActionCount(request, plan.limits);
      if (!count.ok()) return {.refusal = StatusResponse(count)};
    }
    absl::StatusOr<std::string> key = KeyOfAction(action, *table);
    if (!key.ok()) return {.refusal = StatusResponse(key.status())};
    action.set_table_id(table->record.id);
    plan.tables.push_back(std::move(table));
    plan.keys.push_back(*std::move(key));
  }
  if (std::set<absl::string_view>(plan.keys.begin(), plan.keys.end()).size() != plan.keys.size()) {
    plan.refusal =
        ErrorResponse(data::v1::ERROR_VALIDATION,
                      "Transaction request cannot include multiple operations on one item");
  }
  return plan;
}

std::string TransactionId(const data::v1::Request& request) {
  const data::v1::TransactWrite& transaction = request.transact_write();
  if (!transaction.request_token().empty()) {
    return NumberedKey('t', transaction.principal()) + transaction.request_token();
  }
  if (request.has_call()) {
    std::string id = NumberedKey('c', request.call().id_high());
    AppendKeyNumber(request.call().id_low(), id);
    return id;
  }
  if (request.session().session() == 0) return "";
  std::string id = NumberedKey('s', request.session().session());
  AppendKeyNumber(request.session().sequence(), id);
  return id;
}

uint64_t DigestOfActions(const data::v1::TransactWrite& transaction) {
  uint64_t digest = 0;
  for (const data::v1::Request& action : transaction.actions()) {
    std::string bytes = NumberedKey(static_cast<char>(action.operation_case()), action.table_id());
    {
      google::protobuf::io::StringOutputStream stream(&bytes);
      google::protobuf::io::CodedOutputStream output(&stream);
      output.SetSerializationDeterministic(true);
      action.put().SerializeToCodedStream(&output);
      action.delete_().SerializeToCodedStream(&output);
      action.update().SerializeToCodedStream(&output);
      action.check().SerializeToCodedStream(&output);
    }
    digest = model::Xxh64(bytes, digest);
  }
  return digest;
}

data::v1::Response TableOfActionNotFound(uint64_t place) {
  data::v1::Response response =
      ErrorResponse(data::v1::ERROR_TABLE_NOT_FOUND, "Requested resource not found");
  data::v1::Response& result = *response.add_results();
  result.set_id(place);
  result.set_error(data::v1::ERROR_TABLE_NOT_FOUND);
  return response;
}

data::v1::Response TransactionConflict() {
  return ErrorResponse(data::v1::ERROR_TRANSACTION_CONFLICT, "Transaction is ongoing for the item");
}

data::v1::Response ItemChanged() {
  return ErrorResponse(data::v1::ERROR_ITEM_CHANGED, "The item has changed since it was read");
}

}  // namespace ringleader

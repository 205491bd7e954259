#include "gateway/dynamodb/operations/items/statement_input.h"

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "dynamodb/request/wording.h"
#include "dynamodb/statement_page.h"
#include "gateway/dynamodb/operations/isolation.h"
#include "model/item_codec.h"
#include "model/partiql/statement_error.h"

namespace ringleader::dynamodb {

absl::Status CheckGivenParameters(const Field& given) {
  for (const Field& parameter : given["Parameters"].children) {
    if (!parameter.refusal.ok())
      return ValueRefusal("ExecuteStatement", "Parameters", parameter.refusal);
  }
  return absl::OkStatus();
}

absl::StatusOr<Statement> ParseGivenStatement(const Field& given) {
  RETURN_IF_ERROR(CheckGivenParameters(given));
  std::vector<model::AttributeValue> parameters;
  for (const Field& parameter : given["Parameters"].children) parameters.push_back(parameter.value);
  auto statement = model::partiql::ParseStatement(given["Statement"].text, std::move(parameters));
  RETURN_IF_ERROR(model::partiql::InDynamoDbWords(statement.status()));
  statement->table = TablePrefixOf(given) + statement->table;
  return statement;
}

absl::StatusOr<Plan> PlanGivenStatement(const Statement& statement,
                                        const model::TableSchema& schema) {
  RETURN_IF_ERROR(model::partiql::CheckDynamoDbRestrictions(statement, schema));
  absl::StatusOr<Plan> plan = model::partiql::PlanStatement(statement, schema);
  RETURN_IF_ERROR(model::partiql::InDynamoDbWords(plan.status()));
  return plan;
}

bool WantsItemOnFailure(const Field& given) {
  return given["ReturnValuesOnConditionCheckFailure"].text == "ALL_OLD";
}

absl::StatusOr<Plan> PlanSingleItem(const Statement& statement, const FoundTables& tables,
                                    absl::string_view operation) {
  const absl::StatusOr<client::MapTable>& table = tables.at(statement.table);
  RETURN_IF_ERROR(table.status());
  ASSIGN_OR_RETURN(Plan plan, PlanGivenStatement(statement, table->schema));
  if (plan.is_read() &&
      (plan.operation != Plan::Operation::kGet || plan.keys.size() != 1 ||
       model::partiql::ConjunctionOf(statement).size() > plan.keys.front().size())) {
    return ValidationError(absl::StrCat("Select statements within ", operation,
                                        " must specify the primary key in the where clause."));
  }
  return plan;
}

void SendPlanned(const CallPtr& call, const Plan& plan, data::v1::Request request,
                 bool is_consistent, Callback<data::v1::Response> done) {
  if (plan.is_read()) return call->backend.Read(std::move(request), is_consistent, std::move(done));
  request.set_wants_capacity(WantsCapacity(call->request));
  const bool is_insert = request.has_put();
  call->backend.Execute(
      std::move(request),
      [is_insert, done = std::move(done)](absl::StatusOr<data::v1::Response> response) mutable {
        if (is_insert && TypeOf(response.status()) == ErrorType::kConditionalCheckFailed) {
          return done(ApiError(ErrorType::kDuplicateItem, kDuplicateKeyMessage));
        }
        done(std::move(response));
      });
}

absl::Status AddPlannedCapacity(const Plan& plan, bool is_consistent,
                                const data::v1::Response& response, ConsumedCapacity& capacity) {
  if (!plan.is_read()) {
    capacity.Add(response.capacity());
  } else if (plan.operation == Plan::Operation::kGet) {
    ASSIGN_OR_RETURN(const model::Item item, model::DecodeItem(response.item()));
    capacity.table += ReadUnits(model::ItemBytes(item), is_consistent);
  } else {
    capacity.AddPage(response.page(), plan.index, plan.is_global_index, is_consistent);
  }
  return absl::OkStatus();
}

absl::Status WriteSelectedItem(const Plan& plan, const data::v1::Response& response,
                               JsonWriter& json) {
  if (response.item().empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(model::Item item, model::DecodeItem(response.item()));
  if (const auto row = plan.rows.Select(std::move(item))) json.Item("Item", *row);
  return absl::OkStatus();
}

}  // namespace ringleader::dynamodb

// ExecuteStatement and ExecuteTransaction.
#include <algorithm>
#include <limits>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "dynamodb/statement_page.h"
#include "gateway/dynamodb/operations/items/statement_input.h"
#include "gateway/dynamodb/operations/items/transaction.h"
#include "model/item_codec.h"

namespace ringleader::dynamodb {
namespace {

// StatementCall sends the requests of one page, one at a time. The depth of its recursion, when
// reads come from the cache, is bounded by model::partiql::kReadsMax.
class StatementCall : public std::enable_shared_from_this<StatementCall> {
 public:
  StatementCall(CallPtr call, Plan plan) : call_(std::move(call)), plan_(std::move(plan)) {}

  absl::Status Start() {
    if (plan_.is_global_index && is_consistent()) {
      return ValidationError(
          "Strongly consistent read is not supported on Global Secondary Indexes");
    }
    const auto limit = static_cast<uint32_t>(
        std::min<int64_t>(request()["Limit"].number, std::numeric_limits<int32_t>::max()));
    ASSIGN_OR_RETURN(page_, StatementPage::Start(plan_, limit, request()["NextToken"].text));
    SendNext();
    return absl::OkStatus();
  }

 private:
  const Field& request() const { return call_->request; }
  bool is_consistent() const { return request()["ConsistentRead"].flag; }

  void SendNext() {
    if (page_->done()) return call_->reply(Body());
    data::v1::Request next = page_->NextRequest(WantsItemOnFailure(request()));
    if (!plan_.is_read()) call_->sdk.Name(next);
    SendPlanned(call_, plan_, std::move(next), is_consistent(),
                [self = shared_from_this()](const absl::StatusOr<data::v1::Response>& response) {
                  const absl::Status status = self->Take(response);
                  status.ok() ? self->SendNext() : self->call_->reply(status);
                });
  }

  absl::Status Take(const absl::StatusOr<data::v1::Response>& response) {
    RETURN_IF_ERROR(response.status());
    const bool finds_nothing_more =
        !page_->last_key().empty() && response->page().scanned_count() == 0;
    RETURN_IF_ERROR(page_->Take(*response));
    // Finding the end of the last page's read is free if another read follows.
    if (!WantsCapacity(request()) || (finds_nothing_more && !page_->done()))
      return absl::OkStatus();
    return AddPlannedCapacity(plan_, is_consistent(), *response, capacity_);
  }

  absl::StatusOr<std::string> Body() {
    JsonWriter json;
    json.Array("Items");
    for (const model::Item& row : page_->rows()) json.Item(row);
    json.End();
    if (const std::string token = page_->NextToken(); !token.empty()) json.Text("NextToken", token);
    if (!page_->last_key().empty()) {
      ASSIGN_OR_RETURN(const model::Item key, model::DecodeItem(page_->last_key()));
      json.Item("LastEvaluatedKey", key);
    }
    if (WantsCapacity(request())) {
      capacity_.Write(request(), plan_.table, json.Object("ConsumedCapacity"));
    }
    return json.Finish();
  }

  const CallPtr call_;
  const Plan plan_;
  std::optional<StatementPage> page_;
  ConsumedCapacity capacity_;
};

absl::Status InTransactStatement(size_t position, const absl::Status& status) {
  if (TypeOf(status) != ErrorType::kValidation) return status;
  return ValidationError(
      absl::StrCat("Validation failed in TransactStatements[", position, "]: ", status.message()));
}

absl::StatusOr<Statement> ParseTransactStatement(const Field& given) {
  ASSIGN_OR_RETURN(Statement statement, ParseGivenStatement(given));
  if (statement.returning != model::partiql::Returning::kNone)
    return ValidationError("RETURNING clause is not supported in ExecuteTransaction.");
  if (!statement.index.empty())
    return ValidationError("Reads on indices are not supported within transactions.");
  return statement;
}

absl::Status RunStatementTransaction(const CallPtr& call, const std::vector<Statement>& statements,
                                     const FoundTables& tables) {
  const std::vector<Field>& given = call->request["TransactStatements"].children;
  auto plans = std::make_shared<std::vector<Plan>>();
  std::vector<TransactionAction> actions;
  for (size_t i = 0; i < statements.size(); ++i) {
    absl::StatusOr<Plan> planned = PlanSingleItem(statements[i], tables, "ExecuteTransaction");
    RETURN_IF_ERROR(InTransactStatement(i, planned.status()));
    Plan& plan = *planned;
    actions.push_back({.table = plan.table,
                       .request = RequestOfPlan(plan, 0, WantsItemOnFailure(given[i])),
                       .key = plan.keys.front(),
                       .is_insert = plan.operation == Plan::Operation::kPut});
    if (plan.is_read()) plans->push_back(std::move(plan));
  }
  return RunTransaction(
      call, std::move(actions),
      [plans](const data::v1::Response& response, JsonWriter& json) -> absl::Status {
        json.Array("Responses");
        for (size_t i = 0; i < plans->size(); ++i) {
          const data::v1::Response& result = response.results(static_cast<int>(i));
          RETURN_IF_ERROR(WriteSelectedItem((*plans)[i], result, json.Object()));
          json.End();
        }
        json.End();
        return absl::OkStatus();
      });
}

}  // namespace

absl::Status ExecuteStatement(const CallPtr& call) {
  ASSIGN_OR_RETURN(Statement statement, ParseGivenStatement(call->request));
  const std::string table = statement.table;
  const std::string index = statement.index;
  call->backend.FindTable(table, index,
                          [call, statement = std::move(statement)](
                              const absl::StatusOr<const client::MapTable*>& found) {
                            if (!found.ok()) return call->reply(found.status());
                            absl::StatusOr<Plan> plan =
                                PlanGivenStatement(statement, (*found)->schema);
                            if (!plan.ok()) return call->reply(plan.status());
                            const absl::Status started =
                                std::make_shared<StatementCall>(call, *std::move(plan))->Start();
                            if (!started.ok()) call->reply(started);
                          });
  return absl::OkStatus();
}

absl::Status ExecuteTransaction(const CallPtr& call) {
  std::vector<Statement> statements;
  std::set<std::string> names;
  size_t reads = 0;
  for (const Field& given : call->request["TransactStatements"].children) {
    RETURN_IF_ERROR(CheckGivenParameters(given));
    absl::StatusOr<Statement> statement = ParseTransactStatement(given);
    RETURN_IF_ERROR(InTransactStatement(statements.size(), statement.status()));
    if (statement->kind == Statement::Kind::kSelect) ++reads;
    names.insert(statement->table);
    statements.push_back(*std::move(statement));
  }
  if (reads != 0 && reads != statements.size()) {
    return ValidationError(
        "ExecuteTransaction API does not support both read and write operations in the same "
        "request.");
  }
  WithTables(call, names, [call, statements = std::move(statements)](const FoundTables& tables) {
    return RunStatementTransaction(call, statements, tables);
  });
  return absl::OkStatus();
}

}  // namespace ringleader::dynamodb

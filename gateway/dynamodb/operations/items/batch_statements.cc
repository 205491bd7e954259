// BatchExecuteStatement. Every statement is planned before the first one is sent. A statement that
// fails has an Error in its place, and the others are still executed. If the outcome of an SDK's
// write is open, the whole call fails instead, so that the SDK repeats it.
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "dynamodb/statement_page.h"
#include "gateway/dynamodb/operations/items/statement_input.h"
#include "model/item_codec.h"

namespace ringleader::dynamodb {
namespace {

absl::string_view StatementErrorCode(const absl::Status& status) {
  switch (TypeOf(status)) {
    case ErrorType::kValidation:
    case ErrorType::kSerialization:
      return "ValidationError";
    case ErrorType::kConditionalCheckFailed:
      return "ConditionalCheckFailed";
    case ErrorType::kDuplicateItem:
      return "DuplicateItem";
    case ErrorType::kResourceNotFound:
      return "ResourceNotFound";
    case ErrorType::kTransactionConflict:
      return "TransactionConflict";
    case ErrorType::kAccessDenied:
      return "AccessDenied";
    case ErrorType::kProvisionedThroughputExceeded:
      return "ProvisionedThroughputExceeded";
    case ErrorType::kThrottling:
    case ErrorType::kServiceUnavailable:
      return "ThrottlingError";
    default:
      return "InternalServerError";
  }
}

// Once a statement has been sent, all methods run on the DataPath's executor.
class StatementBatch : public std::enable_shared_from_this<StatementBatch> {
 public:
  explicit StatementBatch(CallPtr call) : call_(std::move(call)) {}

  absl::Status Parse(std::set<std::string>& table_names) {
    std::set<bool> is_read;
    for (const Field& given : call_->request["Statements"].children) {
      const Entry& entry = entries_.emplace_back(Entry{given, ParseGivenStatement(given)});
      if (!entry.statement.ok()) continue;
      table_names.insert(entry.statement->table);
      is_read.insert(entry.statement->kind == Statement::Kind::kSelect);
    }
    writes_ = is_read.contains(false);
    if (is_read.size() <= 1) return absl::OkStatus();
    return ValidationError("Read and write requests together in the same batch is not supported.");
  }

  absl::Status Start(const FoundTables& tables) {
    std::set<std::pair<std::string, std::string>> items;
    for (Entry& entry : entries_) {
      entry.plan = PlanOf(entry, tables);
      if (!entry.plan.ok()) continue;
      if (!items.emplace(entry.plan->table, model::EncodeItem(entry.plan->keys.front())).second) {
        return ValidationError("Provided list of item keys contains duplicates");
      }
    }
    unfinished_ = entries_.size();
    for (Entry& entry : entries_) Send(entry);
    return absl::OkStatus();
  }

 private:
  struct Entry {
    const Field& given;
    absl::StatusOr<Statement> statement;
    absl::StatusOr<Plan> plan = absl::UnknownError("");
    absl::StatusOr<data::v1::Response> response = absl::UnknownError("");
  };

  static absl::StatusOr<Plan> PlanOf(const Entry& entry, const FoundTables& tables) {
    RETURN_IF_ERROR(entry.statement.status());
    if (entry.statement->kind == Statement::Kind::kExists) {
      return ValidationError(kMisplacedExistsMessage);
    }
    return PlanSingleItem(*entry.statement, tables, "BatchExecuteStatement");
  }

  void Send(Entry& entry) {
    auto done = [self = shared_from_this(), &entry](absl::StatusOr<data::v1::Response> response) {
      if (entry.statement.ok())
        self->call_->NoteOutcome(entry.statement->table, TypeOf(response.status()));
      entry.response = std::move(response);
      if (--self->unfinished_ == 0) self->call_->reply(self->Body());
    };
    if (!entry.plan.ok()) return done(entry.plan.status());
    data::v1::Request request = RequestOfPlan(*entry.plan, 0, WantsItemOnFailure(entry.given));
    if (writes_) call_->sdk.NameInBatch(request, static_cast<size_t>(&entry - entries_.data()));
    SendPlanned(call_, *entry.plan, std::move(request), entry.given["ConsistentRead"].flag, done);
  }

  absl::StatusOr<std::string> Body() const {
    std::map<std::string, ConsumedCapacity> capacities;
    JsonWriter json;
    json.Array("Responses");
    for (const Entry& entry : entries_) {
      json.Object();
      if (entry.plan.ok()) json.Text("TableName", entry.plan->table);
      if (const absl::Status& status = entry.response.status(); !status.ok()) {
        if (writes_ && call_->sdk.LeavesOpen(status)) return status;
        json.Object("Error").Text("Code", StatementErrorCode(status));
        json.Text("Message", model::Readable(status.message()));
        WriteErrorDetails(status, json);
        json.End().End();
        continue;
      }
      RETURN_IF_ERROR(WriteSelectedItem(*entry.plan, *entry.response, json));
      json.End();
      if (!WantsCapacity(call_->request)) continue;
      RETURN_IF_ERROR(AddPlannedCapacity(*entry.plan, entry.given["ConsistentRead"].flag,
                                         *entry.response, capacities[entry.plan->table]));
    }
    json.End();
    if (WantsCapacity(call_->request)) json.Array("ConsumedCapacity");
    for (const auto& [table, capacity] : capacities) {
      capacity.Write(call_->request, table, json.Object());
      json.End();
    }
    return json.Finish();
  }

  const CallPtr call_;
  std::vector<Entry> entries_;
  size_t unfinished_ = 0;
  bool writes_ = false;
};

}  // namespace

absl::Status BatchExecuteStatement(const CallPtr& call) {
  auto batch = std::make_shared<StatementBatch>(call);
  std::set<std::string> names;
  RETURN_IF_ERROR(batch->Parse(names));
  WithTables(call, names, [batch](const FoundTables& tables) { return batch->Start(tables); });
  return absl::OkStatus();
}

}  // namespace ringleader::dynamodb

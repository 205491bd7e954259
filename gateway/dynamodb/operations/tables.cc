// The operations that create, delete and describe tables, and those that describe the service.
//
// CreateTable and DeleteTable return the states CREATING and DELETING as DynamoDB does, but only
// after the change has finished or a few seconds have passed. An SDK's waiter then succeeds on its
// first poll instead of sleeping for 20 seconds.
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "dynamodb/json_writer.h"
#include "dynamodb/request/arn.h"
#include "dynamodb/tables/table_definition.h"
#include "gateway/dynamodb/operations/isolation.h"
#include "gateway/dynamodb/operations/item_counts.h"
#include "gateway/dynamodb/operations/operations.h"
#include "gateway/dynamodb/operations/resource_policies.h"
#include "gateway/dynamodb/operations/table_description.h"
#include "gateway/dynamodb/operations/table_encryption.h"

namespace ringleader::dynamodb {
namespace {

constexpr int64_t kEndpointCacheMinutes = 1440;
// DynamoDB's default quotas. Tools read them; the cluster does not enforce them.
constexpr int64_t kAccountUnitsMax = 80000;
constexpr int64_t kTableUnitsMax = 40000;

// Replies when this coordinator's map shows the table as active, or no longer has it.
void ReplyWhenSettled(const CallPtr& call, absl::StatusOr<meta::TableResponse> response) {
  if (!response.ok()) return call->reply(response.status());
  auto is_settled = [id = response->table().id(),
                     version = response->version()](const client::ClusterMap& map) {
    const client::MapTable* table = map.FindTable(id);
    return map.version() >= version &&
           (table == nullptr || table->description.state() == meta::TABLE_STATE_ACTIVE);
  };
  call->backend.AwaitMap(is_settled, [call, response = std::move(response)] {
    call->reply(TableBody("TableDescription", *call, response));
  });
}

// A client that loses the race to create a table goes on to use it, so it waits as the winner does.
void RefuseWhenCreated(const CallPtr& call, const std::string& name, const absl::Status& refusal) {
  auto is_created = [name](const client::ClusterMap& map) {
    const client::MapTable* table = map.FindTable(name);
    return table != nullptr && (table->description.state() != meta::TABLE_STATE_CREATING ||
                                !table->description.restore().empty());
  };
  call->backend.AwaitMap(is_created, [call, refusal] { call->reply(refusal); });
}

absl::Status CheckDeletable(const absl::StatusOr<meta::TableResponse>& response) {
  RETURN_IF_ERROR(response.status());
  const meta::Table& table = response->table();
  if (table.deletion_protection()) {
    return ValidationError(
        "Resource cannot be deleted as it is currently protected against deletion. Disable "
        "deletion protection first.");
  }
  if (table.state() == meta::TABLE_STATE_CREATING && table.restore().empty()) {
    return ApiError(ErrorType::kResourceInUse,
                    "Attempt to change a resource which is still in use: Table is being created: " +
                        table.name());
  }
  for (const meta::Index& index : table.schema().indexes()) {
    if (!index.paced() || index.state() != meta::INDEX_STATE_BACKFILLING) continue;
    return ApiError(ErrorType::kResourceInUse,
                    "Attempt to change a resource which is still in use: Cannot delete table while "
                    "indexes are being created, updated, or deleted.");
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CreateTable(const CallPtr& call) {
  ASSIGN_OR_RETURN(meta::CreateTableRequest create, PlanCreateTable(call->request));
  RETURN_IF_ERROR(AddResourcePolicy(*call, create));
  call->sdk.NameTable(create);
  return IfEncryptionIsAvailable(call, call->request["SSESpecification"], [call, create] {
    call->backend.CreateTable(
        create, [call, name = create.name()](absl::StatusOr<meta::TableResponse> response) {
          if (TypeOf(response.status()) == ErrorType::kResourceInUse)
            return RefuseWhenCreated(call, name, response.status());
          ReplyWhenSettled(call, std::move(response));
        });
    return absl::OkStatus();
  });
}

absl::Status DescribeTable(const CallPtr& call) {
  const auto reply = [call](const absl::StatusOr<meta::TableResponse>& response) {
    call->reply(TableBody("Table", *call, response));
  };
  call->backend.DescribeTableOrRecall(TableNameOf(call->request["TableName"].text),
                                      [call, reply](absl::StatusOr<meta::TableResponse> response) {
                                        if (!response.ok() || !call->backend.local().counts_items)
                                          return reply(response);
                                        CountItems(call->backend.path(), *std::move(response),
                                                   reply);
                                      });
  return absl::OkStatus();
}

// The table is deleted by id, so that a repeated attempt cannot delete a successor of the same
// name.
absl::Status DeleteTable(const CallPtr& call) {
  meta::TableRequest named;
  named.set_name(TableNameOf(call->request["TableName"].text));
  call->sdk.NameTable(named);
  call->backend.DescribeTable(
      named, [call, named](const absl::StatusOr<meta::TableResponse>& found) {
        if (found.ok() && found->repeated()) return ReplyWhenSettled(call, found);
        if (const absl::Status status = CheckDeletable(found); !status.ok())
          return call->reply(status);
        meta::TableRequest request = named;
        request.set_id(found->table().id());
        call->backend.DeleteTable(std::move(request),
                                  [call](absl::StatusOr<meta::TableResponse> response) {
                                    ReplyWhenSettled(call, std::move(response));
                                  });
      });
  return absl::OkStatus();
}

absl::Status ListTables(const CallPtr& call) {
  meta::ListTablesRequest request;
  request.set_start_after(
      std::max(call->request["ExclusiveStartTableName"].text, TablePrefixOf(call->request)));
  request.set_limit(static_cast<uint32_t>(call->request["Limit"].number));
  call->backend.ListTables(std::move(request),
                           [call](const absl::StatusOr<meta::ListTablesResponse>& response) {
                             if (!response.ok()) return call->reply(response.status());
                             JsonWriter json;
                             json.Array("TableNames");
                             const std::string& prefix = TablePrefixOf(call->request);
                             for (const std::string& name : response->names()) {
                               if (name.starts_with(prefix)) json.Text(name);
                             }
                             json.End();
                             if (response->more() && !response->names().empty() &&
                                 response->names().rbegin()->starts_with(prefix))
                               json.Text("LastEvaluatedTableName", *response->names().rbegin());
                             call->reply(json.Finish());
                           });
  return absl::OkStatus();
}

absl::Status DescribeLimits(const CallPtr& call) {
  JsonWriter json;
  json.Integer("AccountMaxReadCapacityUnits", kAccountUnitsMax)
      .Integer("AccountMaxWriteCapacityUnits", kAccountUnitsMax);
  json.Integer("TableMaxReadCapacityUnits", kTableUnitsMax)
      .Integer("TableMaxWriteCapacityUnits", kTableUnitsMax);
  call->reply(json.Finish());
  return absl::OkStatus();
}

absl::Status DescribeEndpoints(const CallPtr& call) {
  if (call->host.empty()) return ValidationError("DescribeEndpoints needs a Host header");
  JsonWriter json;
  json.Array("Endpoints")
      .Object()
      .Text("Address", call->host)
      .Integer("CachePeriodInMinutes", kEndpointCacheMinutes);
  call->reply(json.Finish());
  return absl::OkStatus();
}

}  // namespace ringleader::dynamodb

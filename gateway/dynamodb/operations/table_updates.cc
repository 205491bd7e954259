// UpdateTable and the operations on time to live.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/env/clock.h"
#include "dynamodb/errors.h"
#include "dynamodb/json_writer.h"
#include "dynamodb/request/arn.h"
#include "dynamodb/tables/table_definition.h"
#include "gateway/dynamodb/operations/operations.h"
#include "gateway/dynamodb/operations/replicas.h"
#include "gateway/dynamodb/operations/table_change.h"
#include "gateway/dynamodb/operations/table_description.h"
#include "gateway/dynamodb/operations/table_encryption.h"

namespace ringleader::dynamodb {
namespace {

absl::Status PlanTimeToLive(const Field& wanted, const meta::Table& table,
                            meta::UpdateTableRequest& update) {
  const std::string& current = table.schema().expiry_attribute();
  const std::string& attribute = wanted["AttributeName"].text;
  const bool enable = wanted["Enabled"].flag;
  if (!current.empty() && current != attribute) {
    return ValidationError(
        "TimeToLive is active on a different AttributeName: current AttributeName is " + current);
  }
  if (enable != current.empty())
    return ValidationError(absl::StrCat("TimeToLive is already ", enable ? "enabled" : "disabled"));
  update.set_expiry_attribute(enable ? attribute : "");
  return absl::OkStatus();
}

void ChangeAsRequested(const CallPtr& call) {
  ChangeTable(
      call, TableNameOf(call->request["TableName"].text),
      [call](const meta::Table& table, meta::UpdateTableRequest& update) {
        return PlanUpdateTable(call->request, table, call->backend.NowMs(), update);
      },
      [call](const absl::StatusOr<meta::TableResponse>& response) {
        call->reply(TableBody("TableDescription", *call, response));
      });
}

bool OnlyEndsProtection(const Field& request) {
  return std::ranges::all_of(request.children, [](const Field& member) {
    return !member || member.name == "TableName" ||
           (member.name == "DeletionProtectionEnabled" && !member.flag);
  });
}

void EndProtection(const CallPtr& call) {
  const auto take = [call](absl::StatusOr<meta::TableResponse> found) {
    if (!found.ok()) return call->reply(found.status());
    if (CheckSignedRegion(found->table(), call->signed_region).ok()) return ChangeAsRequested(call);
    found->mutable_table()->set_deletion_protection(false);
    SucceedIfOffInReplica(
        call, found->table(),
        [](const meta::Table& replica) { return replica.deletion_protection(); },
        [call, found] { call->reply(TableBody("TableDescription", *call, found)); });
  };
  call->backend.DescribeTable(TableNameOf(call->request["TableName"].text), take);
}

}  // namespace

absl::Status UpdateTable(const CallPtr& call) {
  if (call->request["ReplicaUpdates"] || call->request["MultiRegionConsistency"])
    return UpdateReplicas(call);
  RETURN_IF_ERROR(CheckUpdateTable(call->request));
  return IfEncryptionIsAvailable(call, call->request["SSESpecification"], [call] {
    OnlyEndsProtection(call->request) ? EndProtection(call) : ChangeAsRequested(call);
    return absl::OkStatus();
  });
}

absl::Status UpdateTimeToLive(const CallPtr& call) {
  const Field& wanted = call->request["TimeToLiveSpecification"];
  ChangeTable(
      call, TableNameOf(call->request["TableName"].text),
      [&wanted](const meta::Table& table, meta::UpdateTableRequest& update) {
        return PlanTimeToLive(wanted, table, update);
      },
      [call, &wanted](const absl::StatusOr<meta::TableResponse>& response) {
        if (!response.ok()) return call->reply(response.status());
        JsonWriter json;
        json.Object(wanted.name)
            .Text("AttributeName", wanted["AttributeName"].text)
            .Boolean("Enabled", wanted["Enabled"].flag);
        call->reply(json.Finish());
      });
  return absl::OkStatus();
}

absl::Status DescribeTimeToLive(const CallPtr& call) {
  const std::string name = TableNameOf(call->request["TableName"].text);
  call->backend.DescribeTable(name, [call](const absl::StatusOr<meta::TableResponse>& response) {
    if (!response.ok()) return call->reply(response.status());
    const std::string& attribute = response->table().schema().expiry_attribute();
    JsonWriter json;
    json.Object("TimeToLiveDescription")
        .Text("TimeToLiveStatus", attribute.empty() ? "DISABLED" : "ENABLED");
    if (!attribute.empty()) json.Text("AttributeName", attribute);
    call->reply(json.Finish());
  });
  return absl::OkStatus();
}

}  // namespace ringleader::dynamodb

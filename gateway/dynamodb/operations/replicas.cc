#include "gateway/dynamodb/operations/replicas.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "access/table_copies.h"
#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "dynamodb/request/arn.h"
#include "gateway/dynamodb/call_access.h"
#include "gateway/dynamodb/operations/table_description.h"
#include "ringleader/coordinator/v1/regions.pb.h"

namespace ringleader::dynamodb {
namespace {

absl::Status CheckReplicaUpdates(const Field& request) {
  if (request["MultiRegionConsistency"].text == "STRONG") {
    return ValidationError(
        "Ringleader does not support MultiRegionConsistency STRONG: its regions replicate "
        "asynchronously");
  }
  const std::vector<Field>& updates = request["ReplicaUpdates"].children;
  if (updates.size() != 1 ||
      static_cast<bool>(updates[0]["Create"]) == static_cast<bool>(updates[0]["Delete"])) {
    return ValidationError("ReplicaUpdates must have exactly one Create or Delete");
  }
  const auto is_other = [](const Field& member) {
    return member && member.name != "TableName" && member.name != "AttributeDefinitions" &&
           member.name != "ReplicaUpdates" && member.name != "MultiRegionConsistency";
  };
  if (std::ranges::none_of(request.children, is_other)) return absl::OkStatus();
  return ValidationError("ReplicaUpdates cannot be combined with other changes of the table");
}

}  // namespace

absl::Status UpdateReplicas(const CallPtr& call) {
  RETURN_IF_ERROR(CheckReplicaUpdates(call->request));
  const Field& update = call->request["ReplicaUpdates"].children[0];
  const bool adds = static_cast<bool>(update["Create"]);
  meta::RegionRequest request;
  request.set_table(TableNameOf(call->request["TableName"].text));
  request.set_region(update[adds ? "Create" : "Delete"]["RegionName"].text);
  if (const CallAccess* const checks = call->backend.access()) {
    RETURN_IF_ERROR(checks->AuthorizeCopy(
        adds ? access::ReplicaCopy("dynamodb:CreateTableReplica", request.table(), request.region())
             : access::ReplicaRemoval(request.table(), request.region())));
  }
  call->backend.ChangeReplicas(adds, std::move(request),
                               [call](const absl::StatusOr<meta::RegionResponse>& changed) {
                                 if (!changed.ok()) return call->reply(changed.status());
                                 meta::TableResponse response;
                                 *response.mutable_table() = changed->table();
                                 call->reply(TableBody("TableDescription", *call, response));
                               });
  return absl::OkStatus();
}

absl::Status CheckSignedRegion(const meta::Table& table, absl::string_view region) {
  const meta::Replication& replication = table.schema().replication();
  const auto is_meant = [&](const meta::ReplicaMember& member) {
    return member.region() == region && member.id() != replication.self() &&
           member.state() < meta::ReplicaMember::STATE_LEFT;
  };
  if (std::ranges::none_of(replication.members(), is_meant)) return absl::OkStatus();
  return ValidationError(absl::StrCat("The request is signed for ", region,
                                      ", but would change the replica of another region. Send it "
                                      "to the endpoint of ",
                                      region));
}

void SucceedIfOffInReplica(const CallPtr& call, const meta::Table& table,
                           bool (*is_on)(const meta::Table&), std::function<void()> succeed) {
  call->backend.DescribeReplica(
      table.name(), call->signed_region,
      [call, is_on, refusal = CheckSignedRegion(table, call->signed_region),
       then = std::move(succeed)](const absl::StatusOr<meta::RegionResponse>& replica) {
        if (!replica.ok()) return call->reply(replica.status());
        is_on(replica->table()) ? call->reply(refusal) : then();
      });
}

bool IsLeavingReplica(const meta::Table& table) {
  const meta::Replication& replication = table.schema().replication();
  return std::ranges::any_of(replication.members(), [&](const meta::ReplicaMember& member) {
    return member.id() == replication.self() && member.state() > meta::ReplicaMember::STATE_ACTIVE;
  });
}

void WriteReplicas(const meta::Table& table, JsonWriter& json) {
  using Member = meta::ReplicaMember;
  const meta::Replication& replication = table.schema().replication();
  const auto is_listed = [&replication](const Member& member) {
    return member.id() != replication.self() && member.state() < Member::STATE_LEFT;
  };
  if (std::ranges::none_of(replication.members(), is_listed)) return;
  json.Text("GlobalTableVersion", "2019.11.21").Text("MultiRegionConsistency", "EVENTUAL");
  json.Array("Replicas");
  for (const Member& member : replication.members()) {
    if (!is_listed(member)) continue;
    const bool is_active = member.state() == Member::STATE_ACTIVE;
    const bool is_unavailable = std::ranges::count(replication.unavailable(), member.id()) > 0;
    json.Object().Text("RegionName", member.region());
    json.Text("ReplicaArn", TableArn(member.region(), table.name()));
    if (is_active) {
      json.Text("ReplicaStatus", is_unavailable ? "REGION_DISABLED" : "ACTIVE");
    } else {
      json.Text("ReplicaStatus", member.state() == Member::STATE_JOINING ? "CREATING" : "DELETING");
    }
    if (is_unavailable)
      json.Text("ReplicaStatusDescription", "The region does not answer, or has lost its replica");
    json.End();
  }
  json.End();
}

}  // namespace ringleader::dynamodb

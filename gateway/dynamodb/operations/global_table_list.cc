// ListGlobalTables returns the tables of this cluster that have replicas.
#include <map>
#include <set>

#include "dynamodb/json_writer.h"
#include "gateway/dynamodb/operations/operations.h"

namespace ringleader::dynamodb {
namespace {

constexpr int64_t kListedGlobalTablesMax = 100;

std::string GlobalTableListBody(const Field& request, const client::ClusterMap& map) {
  std::map<std::string, std::set<std::string>> tables;
  for (const auto& [id, table] : map.tables()) {
    const meta::Table& described = table->description;
    if (described.state() == meta::TABLE_STATE_DELETING ||
        described.name() <= request["ExclusiveStartGlobalTableName"].text)
      continue;
    for (const meta::ReplicaMember& member : described.schema().replication().members()) {
      if (member.state() < meta::ReplicaMember::STATE_LEFT)
        tables[described.name()].insert(member.region());
    }
  }
  JsonWriter json;
  json.Array("GlobalTables");
  int64_t room = request["Limit"] ? request["Limit"].number : kListedGlobalTablesMax;
  std::string last;
  for (const auto& [name, regions] : tables) {
    if (request["RegionName"] && !regions.contains(request["RegionName"].text)) continue;
    if (room-- == 0) return json.End().Text("LastEvaluatedGlobalTableName", last).Finish();
    json.Object().Text("GlobalTableName", name).Array("ReplicationGroup");
    for (const std::string& region : regions) json.Object().Text("RegionName", region).End();
    json.End().End();
    last = name;
  }
  return json.Finish();
}

}  // namespace

// Listing the streams brings the worker's map up to date with the metadata leader.
absl::Status ListGlobalTables(const CallPtr& call) {
  call->backend.ListStreams("", [call](const absl::StatusOr<meta::ListStreamsResponse>& listed) {
    if (!listed.ok()) return call->reply(listed.status());
    call->backend.ReadMap([call](const client::ClusterMap& map) {
      call->reply(GlobalTableListBody(call->request, map));
    });
  });
  return absl::OkStatus();
}

}  // namespace ringleader::dynamodb

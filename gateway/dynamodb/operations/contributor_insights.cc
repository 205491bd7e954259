// The operations of Contributor Insights. They only store and report the setting, because `ringctl
// top` covers every table.
#include <map>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "dynamodb/json_writer.h"
#include "dynamodb/request/arn.h"
#include "dynamodb/tables/table_settings.h"
#include "gateway/dynamodb/operations/operations.h"
#include "gateway/dynamodb/operations/table_change.h"

namespace ringleader::dynamodb {
namespace {

// Returns the id of the index that the request names, or else of the table.
absl::StatusOr<uint64_t> InsightsId(const Field& request, const meta::Table& table) {
  const Field& name = request["IndexName"];
  if (!name) return table.id();
  if (const meta::Index* index = FindIndex(table.schema(), name.text)) return index->id();
  return ApiError(ErrorType::kResourceNotFound,
                  absl::StrCat("Requested resource not found: Index: ", name.text, " not found"));
}

// Returns the names of the table's indexes by id, and an empty name for the table.
std::map<uint64_t, std::string> InsightsTargets(const meta::Table& table) {
  std::map<uint64_t, std::string> names = {{table.id(), ""}};
  for (const meta::Index& index : table.schema().indexes()) names[index.id()] = index.name();
  return names;
}

void WriteInsights(const meta::Table& table, const v1::TableSettings& settings, uint64_t id,
                   JsonWriter& json) {
  const bool is_enabled = settings.insights().contains(id);
  json.Text("TableName", table.name())
      .Text("ContributorInsightsStatus", is_enabled ? "ENABLED" : "DISABLED");
  if (id != table.id()) json.Text("IndexName", InsightsTargets(table).at(id));
  if (is_enabled) json.Text("ContributorInsightsMode", settings.insights().at(id));
}

absl::StatusOr<std::string> InsightsBody(const Field& request,
                                         const absl::StatusOr<meta::TableResponse>& response) {
  RETURN_IF_ERROR(response.status());
  ASSIGN_OR_RETURN(const uint64_t id, InsightsId(request, response->table()));
  ASSIGN_OR_RETURN(const v1::TableSettings settings, SettingsOf(response->table()));
  JsonWriter json;
  WriteInsights(response->table(), settings, id, json);
  return json.Finish();
}

absl::StatusOr<std::string> InsightsListBody(
    const std::map<std::string, const meta::Table*>& tables) {
  JsonWriter json;
  json.Array("ContributorInsightsSummaries");
  for (const auto& [name, table] : tables) {
    ASSIGN_OR_RETURN(const v1::TableSettings settings, SettingsOf(*table));
    for (const auto& [id, index] : InsightsTargets(*table)) {
      if (!settings.insights().contains(id)) continue;
      WriteInsights(*table, settings, id, json.Object());
      json.End();
    }
  }
  return json.Finish();
}

absl::Status PlanInsights(const Field& request, const meta::Table& table,
                          meta::UpdateTableRequest& update) {
  ASSIGN_OR_RETURN(const uint64_t changed, InsightsId(request, table));
  ASSIGN_OR_RETURN(v1::TableSettings settings, SettingsOf(table));
  auto& modes = *settings.mutable_insights();
  const std::map<uint64_t, std::string> targets = InsightsTargets(table);
  for (auto mode = modes.begin(); mode != modes.end();)
    mode = mode->first != changed && targets.contains(mode->first) ? std::next(mode)
                                                                   : modes.erase(mode);
  const Field& wanted = request["ContributorInsightsMode"];
  if (request["ContributorInsightsAction"].text == "ENABLE")
    modes[changed] = wanted ? wanted.text : "ACCESSED_AND_THROTTLED_KEYS";
  update.set_settings(settings.SerializeAsString());
  return absl::OkStatus();
}

}  // namespace

absl::Status UpdateContributorInsights(const CallPtr& call) {
  ChangeTable(call, TableNameOf(call->request["TableName"].text),
              std::bind_front(PlanInsights, std::cref(call->request)),
              [call](const absl::StatusOr<meta::TableResponse>& response) {
                call->reply(InsightsBody(call->request, response));
              });
  return absl::OkStatus();
}

absl::Status DescribeContributorInsights(const CallPtr& call) {
  call->backend.DescribeTable(TableNameOf(call->request["TableName"].text),
                              [call](const absl::StatusOr<meta::TableResponse>& response) {
                                call->reply(InsightsBody(call->request, response));
                              });
  return absl::OkStatus();
}

absl::Status ListContributorInsights(const CallPtr& call) {
  if (const Field& name = call->request["TableName"]) {
    call->backend.DescribeTable(
        TableNameOf(name.text), [call](const absl::StatusOr<meta::TableResponse>& response) {
          if (!response.ok()) return call->reply(response.status());
          call->reply(InsightsListBody({{response->table().name(), &response->table()}}));
        });
    return absl::OkStatus();
  }
  call->backend.ReadMap([call](const client::ClusterMap& map) {
    std::map<std::string, const meta::Table*> tables;
    for (const auto& [id, table] : map.tables()) {
      if (SettingsOf(table->description).ok())
        tables[table->description.name()] = &table->description;
    }
    call->reply(InsightsListBody(tables));
  });
  return absl::OkStatus();
}

}  // namespace ringleader::dynamodb

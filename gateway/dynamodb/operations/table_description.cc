#include "gateway/dynamodb/operations/table_description.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "common/env/clock.h"
#include "dynamodb/json_writer.h"
#include "dynamodb/request/arn.h"
#include "dynamodb/tables/key_schema.h"
#include "dynamodb/tables/table_settings.h"
#include "dynamodb/tables/table_uuid.h"
#include "gateway/dynamodb/operations/replicas.h"
#include "gateway/dynamodb/operations/streams/stream_lookup.h"
#include "gateway/dynamodb/operations/table_encryption.h"
#include "model/backup_arn.h"

namespace ringleader::dynamodb {
namespace {

// What DynamoDB reports for a new on-demand table.
constexpr int64_t kWarmReadUnits = 12000;
constexpr int64_t kWarmWriteUnits = 4000;

absl::string_view TableStatusOf(const meta::Table& table) {
  if (table.state() == meta::TABLE_STATE_CREATING) return "CREATING";
  if (table.state() == meta::TABLE_STATE_DELETING || IsLeavingReplica(table)) return "DELETING";
  return table.updating() ? "UPDATING" : "ACTIVE";
}

absl::string_view IndexStatusOf(const meta::Table& table, const meta::Index& index) {
  if (table.state() != meta::TABLE_STATE_ACTIVE) return TableStatusOf(table);
  if (index.state() == meta::INDEX_STATE_BACKFILLING) return "CREATING";
  return index.state() == meta::INDEX_STATE_DELETING ? "DELETING" : "ACTIVE";
}

void WriteKeyElement(const meta::KeyAttribute& attribute, absl::string_view role,
                     JsonWriter& json) {
  if (!attribute.name().empty())
    json.Object().Text("AttributeName", attribute.name()).Text("KeyType", role).End();
}

void WriteVectorSettings(const meta::VectorIndex& vector, JsonWriter& json) {
  json.Object("VectorAttribute").Text("AttributeName", vector.attribute()).End();
  json.Integer("Dimensions", vector.dimensions());
  json.Text("DistanceFunction",
            absl::StripPrefix(meta::VectorIndex::Distance_Name(vector.distance()), "DISTANCE_"));
  if (!vector.has_hash() && vector.filters().empty()) return;
  const auto write = [&json](const meta::KeyAttribute& key, absl::string_view role) {
    json.Object().Text("AttributeName", key.name()).Text("SearchSchemaElementType", role).End();
  };
  json.Array("SearchSchema");
  if (vector.has_hash()) write(vector.hash(), "HASH");
  for (const meta::KeyAttribute& filter : vector.filters()) write(filter, "INLINE_FILTER");
  json.End();
}

void WriteSize(const meta::TableResponse& response, uint64_t id, absl::string_view bytes_member,
               JsonWriter& json) {
  meta::Statistics found;
  for (const meta::Statistics& statistics : response.statistics()) {
    if (statistics.id() == id) found = statistics;
  }
  json.Integer(bytes_member, static_cast<int64_t>(found.bytes()))
      .Integer("ItemCount", static_cast<int64_t>(found.items()));
}

void WriteOnDemandLimits(const v1::Units& limit, JsonWriter& json) {
  if (limit.read() == 0 && limit.write() == 0) return;
  json.Object("OnDemandThroughput");
  if (limit.read() != 0) json.Integer("MaxReadRequestUnits", limit.read());
  if (limit.write() != 0) json.Integer("MaxWriteRequestUnits", limit.write());
  json.End();
}

void WriteThroughput(const v1::Throughput& throughput, bool is_provisioned, JsonWriter& json) {
  const v1::Units& provisioned = throughput.provisioned();
  const bool has_decreased_today =
      throughput.last_decrease_ms() / kDayMs == SystemClock().WallMicros() / 1000 / kDayMs;
  json.Object("ProvisionedThroughput");
  if (throughput.last_increase_ms() != 0)
    json.Time("LastIncreaseDateTime", throughput.last_increase_ms());
  if (throughput.last_decrease_ms() != 0)
    json.Time("LastDecreaseDateTime", throughput.last_decrease_ms());
  json.Integer("NumberOfDecreasesToday", has_decreased_today ? throughput.decreases() : 0);
  json.Integer("ReadCapacityUnits", provisioned.read())
      .Integer("WriteCapacityUnits", provisioned.write())
      .End();
  WriteOnDemandLimits(throughput.on_demand_max(), json);
  const v1::Units& warm = throughput.warm();
  json.Object("WarmThroughput")
      .Integer("ReadUnitsPerSecond",
               std::max(warm.read(), is_provisioned ? provisioned.read() : kWarmReadUnits))
      .Integer("WriteUnitsPerSecond",
               std::max(warm.write(), is_provisioned ? provisioned.write() : kWarmWriteUnits))
      .Text("Status", "ACTIVE")
      .End();
}

void WriteIndexes(const meta::TableResponse& response, const v1::TableSettings& settings,
                  absl::string_view arn, IndexFamily family, bool has_sizes, JsonWriter& json) {
  const meta::Table& table = response.table();
  if (CountIndexes(table.schema(), family) == 0) return;
  json.Array(ListNameOf(family));
  for (const meta::Index& index : table.schema().indexes()) {
    if (FamilyOf(index) != family) continue;
    WriteIndexDefinition(index, json.Object());
    if (has_sizes) WriteSize(response, index.id(), "IndexSizeBytes", json);
    json.Text("IndexArn", absl::StrCat(arn, "/index/", index.name()));
    if (index.global()) json.Text("IndexStatus", IndexStatusOf(table, index));
    if (index.state() == meta::INDEX_STATE_BACKFILLING)
      json.Boolean("Backfilling", !index.has_vector() || !table.updating());
    if (family == IndexFamily::kGlobal) {
      const auto found = settings.indexes().find(index.name());
      WriteThroughput(found == settings.indexes().end() ? v1::Throughput() : found->second,
                      settings.provisioned(), json);
    }
    json.End();
  }
  json.End();
}

void WriteSettings(const meta::Table& table, const v1::TableSettings& settings, JsonWriter& json) {
  WriteThroughput(settings.throughput(), settings.provisioned(), json);
  // DynamoDB omits the summary for a table that has always been provisioned.
  if (!settings.provisioned() || settings.on_demand_since_ms() != 0) {
    json.Object("BillingModeSummary")
        .Text("BillingMode", settings.provisioned() ? "PROVISIONED" : "PAY_PER_REQUEST")
        .Time("LastUpdateToPayPerRequestDateTime",
              std::max(settings.on_demand_since_ms(), table.created_ms()))
        .End();
  }
  if (!settings.table_class().empty())
    json.Object("TableClassSummary").Text("TableClass", settings.table_class()).End();
  json.Boolean("DeletionProtectionEnabled", table.deletion_protection());
}

void WriteLatestStream(const meta::Table& table, absl::string_view region, JsonWriter& json) {
  const meta::StreamSetting& stream = table.schema().stream();
  if (stream.id() == 0) return;
  const StreamName name = StreamName::Of(table.name(), stream.created_ms());
  json.Text("LatestStreamArn", name.Arn(region)).Text("LatestStreamLabel", name.label);
  if (stream.view() == meta::STREAM_VIEW_NONE) return;
  json.Object("StreamSpecification").Boolean("StreamEnabled", true);
  json.Text("StreamViewType", StreamViewName(stream.view())).End();
}

// The indexes of a restored table are built by the update that activates it.
bool IsRestoring(const meta::Table& table, const v1::TableSettings& settings) {
  const auto is_backfilling = [](const meta::Index& index) {
    return index.state() == meta::INDEX_STATE_BACKFILLING;
  };
  return settings.has_restored() && table.state() != meta::TABLE_STATE_DELETING &&
         table.schema_version() <= 2 &&
         (!table.restore().empty() || table.updating() ||
          std::ranges::any_of(table.schema().indexes(), is_backfilling));
}

void WriteRestoreSummary(const v1::Restored& restored, bool is_running, absl::string_view region,
                         JsonWriter& json) {
  json.Object("RestoreSummary").Text("SourceTableArn", TableArn(region, restored.source_table()));
  if (!restored.backup().empty())
    json.Text("SourceBackupArn",
              model::BackupArn{restored.source_table(), restored.backup()}.Text(region));
  json.Time("RestoreDateTime", restored.time_us() / 1000)
      .Boolean("RestoreInProgress", is_running)
      .End();
}

}  // namespace

std::string TableUuid(const meta::Table& table) { return UuidOf(table); }

void WriteIndexDefinition(const meta::Index& index, JsonWriter& json) {
  json.Text("IndexName", index.name());
  if (index.has_vector()) {
    WriteVectorSettings(index.vector(), json);
  } else {
    json.Array("KeySchema");
    for (const meta::KeyAttribute& attribute : index.partition_key())
      WriteKeyElement(attribute, "HASH", json);
    for (const meta::KeyAttribute& attribute : index.sort_key())
      WriteKeyElement(attribute, "RANGE", json);
    json.End();
  }
  json.Object("Projection");
  if (index.projection() == meta::PROJECTION_INCLUDE) {
    json.Text("ProjectionType", "INCLUDE").Array("NonKeyAttributes");
    for (const std::string& name : index.non_key_attributes()) json.Text(name);
    json.End();
  } else {
    json.Text("ProjectionType", index.projection() == meta::PROJECTION_ALL ? "ALL" : "KEYS_ONLY");
  }
  json.End();
}

void WriteKeySchema(const meta::KeyAttribute& partition_key, const meta::KeyAttribute& sort_key,
                    JsonWriter& json) {
  json.Array("KeySchema");
  WriteKeyElement(partition_key, "HASH", json);
  WriteKeyElement(sort_key, "RANGE", json);
  json.End();
}

void WriteAttributeDefinitions(const meta::TableSchema& schema, JsonWriter& json) {
  json.Array("AttributeDefinitions");
  for (const auto& [name, type] : KeyTypesOf(schema)) {
    const absl::string_view letter = type == meta::KEY_TYPE_STRING   ? "S"
                                     : type == meta::KEY_TYPE_NUMBER ? "N"
                                                                     : "B";
    json.Object().Text("AttributeName", name).Text("AttributeType", letter).End();
  }
  json.End();
}

void WriteCapacity(const v1::Throughput& throughput, JsonWriter& json) {
  if (throughput.has_provisioned()) {
    json.Object("ProvisionedThroughput")
        .Integer("ReadCapacityUnits", throughput.provisioned().read())
        .Integer("WriteCapacityUnits", throughput.provisioned().write())
        .End();
  }
  WriteOnDemandLimits(throughput.on_demand_max(), json);
}

void WriteIndexDefinitions(const meta::TableSchema& schema, const v1::TableSettings& settings,
                           JsonWriter& json) {
  for (const IndexFamily family : kIndexFamilies) {
    if (CountIndexes(schema, family) == 0) continue;
    json.Array(ListNameOf(family));
    for (const meta::Index& index : schema.indexes()) {
      if (FamilyOf(index) != family) continue;
      WriteIndexDefinition(index, json.Object());
      const auto found = settings.indexes().find(index.name());
      if (found != settings.indexes().end()) WriteCapacity(found->second, json);
      json.End();
    }
    json.End();
  }
}

absl::StatusOr<std::string> TableBody(absl::string_view member, const Call& call,
                                      const absl::StatusOr<meta::TableResponse>& response) {
  RETURN_IF_ERROR(response.status());
  const std::string& region = call.region;
  const meta::Table& table = response->table();
  ASSIGN_OR_RETURN(const v1::TableSettings settings, SettingsOf(table));
  const std::string arn = TableArn(region, table.name());
  JsonWriter json;
  const bool is_restoring = IsRestoring(table, settings);
  json.Object(member)
      .Text("TableName", table.name())
      .Text("TableStatus", is_restoring ? "CREATING" : TableStatusOf(table));
  if (settings.has_restored()) WriteRestoreSummary(settings.restored(), is_restoring, region, json);
  json.Text("TableArn", arn).Text("TableId", TableUuid(table));
  // An unknown size is left out, because 0 would claim an empty table.
  const bool has_sizes =
      table.state() == meta::TABLE_STATE_CREATING ||
      (!response->statistics().empty() && response->statistics(0).counted_ms() != 0);
  if (has_sizes) WriteSize(*response, table.id(), "TableSizeBytes", json);
  WriteSettings(table, settings, json);
  WriteEncryption(call, response->encryption(), settings, json);
  WriteLatestStream(table, region, json);
  // DynamoDB does not describe the schema of a table that is being deleted.
  if (table.state() == meta::TABLE_STATE_DELETING) return json.Finish();
  WriteAttributeDefinitions(table.schema(), json.Time("CreationDateTime", table.created_ms()));
  WriteKeySchema(table.schema().partition_key(), table.schema().sort_key(), json);
  for (const IndexFamily family : kIndexFamilies)
    WriteIndexes(*response, settings, arn, family, has_sizes, json);
  WriteReplicas(table, json);
  return json.Finish();
}

}  // namespace ringleader::dynamodb

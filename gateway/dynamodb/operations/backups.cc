// The operations on backups and on the setting of point-in-time recovery.
#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "dynamodb/request/arn.h"
#include "dynamodb/tables/key_schema.h"
#include "dynamodb/tables/table_settings.h"
#include "gateway/dynamodb/call_access.h"
#include "gateway/dynamodb/operations/backup_errors.h"
#include "gateway/dynamodb/operations/operations.h"
#include "gateway/dynamodb/operations/replicas.h"
#include "gateway/dynamodb/operations/streams/stream_lookup.h"
#include "gateway/dynamodb/operations/table_description.h"
#include "gateway/dynamodb/operations/table_encryption.h"
#include "model/backup_arn.h"

namespace ringleader::dynamodb {
namespace {

constexpr int64_t kListedBackupsMax = 100;

// DynamoDB has no status for a backup that has failed.
absl::string_view BackupStatusOf(const meta::Backup& backup) {
  if (backup.state() == meta::Backup::STATE_FAILED) return "DELETED";
  return backup.state() == meta::Backup::STATE_AVAILABLE ? "AVAILABLE" : "CREATING";
}

std::string ArnOfBackup(const meta::Backup& backup, absl::string_view region) {
  return model::BackupArn{backup.table().name(), backup.id()}.Text(region);
}

void WriteBackupDetails(const meta::Backup& backup, absl::string_view region,
                        absl::string_view status, JsonWriter& json) {
  json.Text("BackupArn", ArnOfBackup(backup, region))
      .Text("BackupName", backup.name())
      .Text("BackupStatus", status);
  json.Text("BackupType", backup.continuous() ? "SYSTEM" : "USER")
      .Integer("BackupSizeBytes", static_cast<int64_t>(backup.bytes()));
  json.Time("BackupCreationDateTime", backup.time_us() / 1000);
}

void WriteSourceTable(const meta::Table& table, absl::string_view region, JsonWriter& json) {
  json.Text("TableName", table.name())
      .Text("TableId", TableUuid(table))
      .Text("TableArn", TableArn(region, table.name()));
}

void WriteSourceFeatures(const Call& call, const meta::Backup& backup,
                         const v1::TableSettings& settings, JsonWriter& json) {
  const meta::TableSchema& schema = backup.table().schema();
  WriteIndexDefinitions(schema, settings, json);
  if (schema.stream().view() != meta::STREAM_VIEW_NONE) {
    json.Object("StreamDescription").Boolean("StreamEnabled", true);
    json.Text("StreamViewType", StreamViewName(schema.stream().view())).End();
  }
  if (!schema.expiry_attribute().empty()) {
    json.Object("TimeToLiveDescription").Text("TimeToLiveStatus", "ENABLED");
    json.Text("AttributeName", schema.expiry_attribute()).End();
  }
  WriteEncryption(call, backup.keys().empty() ? meta::ENCRYPTION_NONE : meta::ENCRYPTION_ALL,
                  settings, json);
}

absl::StatusOr<std::string> BackupDescriptionBody(const Call& call, const meta::Backup& backup,
                                                  absl::string_view status) {
  const std::string& region = call.region;
  const meta::Table& table = backup.table();
  ASSIGN_OR_RETURN(const v1::TableSettings settings, SettingsOf(table));
  JsonWriter json;
  WriteBackupDetails(backup, region, status,
                     json.Object("BackupDescription").Object("BackupDetails"));
  WriteSourceTable(table, region, json.End().Object("SourceTableDetails"));
  WriteKeySchema(table.schema().partition_key(), table.schema().sort_key(), json);
  json.Time("TableCreationDateTime", table.created_ms())
      .Integer("ItemCount", static_cast<int64_t>(backup.items()));
  json.Integer("TableSizeBytes", static_cast<int64_t>(backup.bytes()));
  json.Text("BillingMode", settings.provisioned() ? "PROVISIONED" : "PAY_PER_REQUEST");
  v1::Throughput throughput = settings.throughput();
  throughput.mutable_provisioned();  // the member is required, also of a table on demand
  WriteCapacity(throughput, json);
  WriteSourceFeatures(call, backup, settings, json.End().Object("SourceTableFeatureDetails"));
  return json.Finish();
}

absl::Status CallOnOneBackup(const CallPtr& call, absl::string_view method) {
  ASSIGN_OR_RETURN(const model::BackupArn arn,
                   model::BackupArn::Parse(call->request["BackupArn"].text));
  const CallAccess* const checks = call->backend.access();
  if (checks != nullptr && method == "DeleteBackup" && arn.table == model::kWholeClusterName) {
    RETURN_IF_ERROR(AccessError(checks->authorizer().Authorize(
        checks->caller(), "ringleader:BackUpCluster", {"dynamodb", arn.Resource()})));
  }
  meta::BackupRequest request;
  request.set_table(arn.table);
  request.set_backup(arn.id);
  call->backend.CallBackups(
      method, std::move(request),
      [call, method](const absl::StatusOr<meta::BackupResponse>& response) {
        if (!response.ok())
          return call->reply(
              BackupError(response.status(), ErrorType::kBackupNotFound, ErrorType::kBackupInUse));
        const meta::Backup& backup = response->backups(0);
        call->reply(BackupDescriptionBody(
            *call, backup, method == "DeleteBackup" ? "DELETED" : BackupStatusOf(backup)));
      });
  return absl::OkStatus();
}

bool IsListed(const meta::Backup& backup, const Field& request) {
  const std::string& type = request["BackupType"].text;
  if (backup.state() == meta::Backup::STATE_FAILED || backup.whole_cluster()) return false;
  if (type != "ALL" && (type.empty() ? "USER" : type) != (backup.continuous() ? "SYSTEM" : "USER"))
    return false;
  const Field& upper = request["TimeRangeUpperBound"];
  return backup.time_us() >= request["TimeRangeLowerBound"].number &&
         (!upper || backup.time_us() < upper.number);
}

std::string BackupListBody(const Call& call, const meta::BackupResponse& response,
                           const std::string& after) {
  int64_t room = call.request["Limit"] ? call.request["Limit"].number : kListedBackupsMax;
  JsonWriter json;
  json.Array("BackupSummaries");
  const meta::Backup* last = nullptr;
  for (const meta::Backup& backup : response.backups()) {
    if (backup.id() <= after || !IsListed(backup, call.request)) continue;
    if (room-- == 0 && last != nullptr)
      return json.End().Text("LastEvaluatedBackupArn", ArnOfBackup(*last, call.region)).Finish();
    WriteSourceTable(backup.table(), call.region, json.Object());
    WriteBackupDetails(backup, call.region, BackupStatusOf(backup), json);
    json.End();
    last = &backup;
  }
  return json.Finish();
}

// The times are rounded inwards, so that both can be restored.
void ReplyWithWindow(const CallPtr& call, const absl::StatusOr<meta::BackupResponse>& response) {
  if (!response.ok())
    return call->reply(
        BackupError(response.status(), ErrorType::kTableNotFound, ErrorType::kTableInUse));
  const absl::string_view status = response->backups().empty() ? "DISABLED" : "ENABLED";
  JsonWriter json;
  // DynamoDB reports this status for every table, with or without point-in-time recovery.
  json.Object("ContinuousBackupsDescription").Text("ContinuousBackupsStatus", "ENABLED");
  json.Object("PointInTimeRecoveryDescription").Text("PointInTimeRecoveryStatus", status);
  for (const meta::Backup& window : response->backups()) {
    const int64_t earliest_ms = (window.time_us() + 999) / 1000;
    json.Integer("RecoveryPeriodInDays", window.retention_days());
    if (window.state() != meta::Backup::STATE_AVAILABLE) continue;  // no time can be restored yet
    json.Time("EarliestRestorableDateTime", earliest_ms);
    json.Time("LatestRestorableDateTime", std::max(earliest_ms, window.latest_us() / 1000));
  }
  call->reply(json.Finish());
}

bool IsArchived(const meta::Table& table) {
  return table.schema().archive().view() != meta::STREAM_VIEW_NONE;
}

// Checks that the table exists, which a cluster without a backup location would not do.
void CallOnContinuousBackups(const CallPtr& call, absl::string_view method,
                             meta::BackupRequest request) {
  request.set_table(TableNameOf(call->request["TableName"].text));
  call->backend.DescribeTable(
      request.table(), [call, method, request](const absl::StatusOr<meta::TableResponse>& found) {
        if (TypeOf(found.status()) == ErrorType::kResourceNotFound) {
          return call->reply(
              ApiError(ErrorType::kTableNotFound, "Table not found: " + request.table()));
        }
        if (!found.ok()) return call->reply(found.status());
        const auto reply_disabled = [call] { ReplyWithWindow(call, meta::BackupResponse()); };
        const absl::Status is_meant = CheckSignedRegion(found->table(), call->signed_region);
        if (method == "UpdateContinuousBackups" && !is_meant.ok()) {
          if (request.enable()) return call->reply(is_meant);
          return SucceedIfOffInReplica(call, found->table(), IsArchived, reply_disabled);
        }
        if (!request.enable() && !IsArchived(found->table())) return reply_disabled();
        call->backend.CallBackups(method, request,
                                  [call](const absl::StatusOr<meta::BackupResponse>& response) {
                                    ReplyWithWindow(call, response);
                                  });
      });
}

}  // namespace

absl::Status CreateBackup(const CallPtr& call) {
  meta::BackupRequest request;
  request.set_table(TableNameOf(call->request["TableName"].text));
  request.set_name(call->request["BackupName"].text);
  call->backend.CallBackups(
      "CreateBackup", std::move(request),
      [call](const absl::StatusOr<meta::BackupResponse>& response) {
        if (!response.ok())
          return call->reply(
              BackupError(response.status(), ErrorType::kTableNotFound, ErrorType::kTableInUse));
        JsonWriter json;
        WriteBackupDetails(response->backups(0), call->region, BackupStatusOf(response->backups(0)),
                           json.Object("BackupDetails"));
        call->reply(json.Finish());
      });
  return absl::OkStatus();
}

absl::Status DescribeBackup(const CallPtr& call) { return CallOnOneBackup(call, "DescribeBackup"); }

absl::Status DeleteBackup(const CallPtr& call) { return CallOnOneBackup(call, "DeleteBackup"); }

absl::Status ListBackups(const CallPtr& call) {
  model::BackupArn after;
  if (const Field& start = call->request["ExclusiveStartBackupArn"]) {
    ASSIGN_OR_RETURN(after, model::BackupArn::Parse(start.text));
  }
  meta::BackupRequest request;
  request.set_table(TableNameOf(call->request["TableName"].text));
  call->backend.CallBackups(
      "ListBackups", std::move(request),
      [call, after](const absl::StatusOr<meta::BackupResponse>& response) {
        if (!response.ok())
          return call->reply(
              BackupError(response.status(), ErrorType::kBackupNotFound, ErrorType::kBackupInUse));
        call->reply(BackupListBody(*call, *response, after.id));
      });
  return absl::OkStatus();
}

absl::Status UpdateContinuousBackups(const CallPtr& call) {
  const Field& wanted = call->request["PointInTimeRecoverySpecification"];
  meta::BackupRequest request;
  request.set_enable(wanted["PointInTimeRecoveryEnabled"].flag);
  request.set_retention_days(static_cast<uint32_t>(wanted["RecoveryPeriodInDays"].number));
  CallOnContinuousBackups(call, "UpdateContinuousBackups", std::move(request));
  return absl::OkStatus();
}

absl::Status DescribeContinuousBackups(const CallPtr& call) {
  CallOnContinuousBackups(call, "DescribeContinuousBackups", {});
  return absl::OkStatus();
}

}  // namespace ringleader::dynamodb

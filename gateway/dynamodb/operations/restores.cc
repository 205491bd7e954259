// RestoreTableFromBackup and RestoreTableToPointInTime.
#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "common/base/status.h"
#include "common/env/clock.h"
#include "dynamodb/request/arn.h"
#include "dynamodb/tables/key_schema.h"
#include "dynamodb/tables/table_settings.h"
#include "gateway/dynamodb/call_access.h"
#include "gateway/dynamodb/operations/backup_errors.h"
#include "gateway/dynamodb/operations/operations.h"
#include "gateway/dynamodb/operations/table_description.h"
#include "gateway/dynamodb/operations/table_encryption.h"
#include "model/backup_arn.h"
#include "model/error_cause.h"

namespace ringleader::dynamodb {
namespace {

// Returns true if `given` has the key and the projection of the source's index.
bool DescribesIndex(const Field& given, const meta::Index& index, const meta::TableSchema& source) {
  meta::TableSchema without_indexes = source;
  without_indexes.clear_indexes();
  const absl::StatusOr<meta::Index> read =
      index.has_vector() ? ReadVectorIndex(given, KeyTypesOf(source), without_indexes)
                         : ReadIndex(given, index.global(), KeyTypesOf(source), without_indexes);
  constexpr auto kName = &meta::KeyAttribute::name;
  return read.ok() && read->projection() == index.projection() &&
         read->vector().SerializeAsString() == index.vector().SerializeAsString() &&
         std::ranges::equal(read->partition_key(), index.partition_key(), {}, kName, kName) &&
         std::ranges::equal(read->sort_key(), index.sort_key(), {}, kName, kName) &&
         absl::c_is_permutation(read->non_key_attributes(), index.non_key_attributes());
}

// An override lists the indexes that are kept.
absl::Status OmitIndexes(const Field& kept, IndexFamily family, const meta::TableSchema& source,
                         meta::BackupRequest& request) {
  if (!kept) return absl::OkStatus();
  for (const Field& given : kept.children) {
    const meta::Index* index = FindIndex(source, given["IndexName"].text);
    if (index == nullptr || FamilyOf(*index) != family || !DescribesIndex(given, *index, source)) {
      return ValidationError("Index " + given["IndexName"].text +
                             " does not match a secondary index of the source table. A restore "
                             "keeps the key and the projection of each index");
    }
  }
  for (const meta::Index& index : source.indexes()) {
    const auto names_it = [&index](const Field& given) {
      return given["IndexName"].text == index.name();
    };
    if (FamilyOf(index) == family && std::ranges::none_of(kept.children, names_it))
      request.add_omit_indexes(index.name());
  }
  return absl::OkStatus();
}

absl::Status ApplyOverrides(const Field& given, const meta::Table& source, int64_t now_ms,
                            meta::BackupRequest& request) {
  RETURN_IF_ERROR(OmitIndexes(given["GlobalSecondaryIndexOverride"], IndexFamily::kGlobal,
                              source.schema(), request));
  RETURN_IF_ERROR(OmitIndexes(given["LocalSecondaryIndexOverride"], IndexFamily::kLocal,
                              source.schema(), request));
  RETURN_IF_ERROR(
      OmitIndexes(given["VectorIndexOverride"], IndexFamily::kVector, source.schema(), request));
  ASSIGN_OR_RETURN(v1::TableSettings settings, SettingsOf(source));
  if (const Field& mode = given["BillingModeOverride"])
    SwitchBillingMode(mode.text == "PROVISIONED", /*created_ms=*/0, /*now_ms=*/0, settings);
  ApplyEncryption(given["SSESpecificationOverride"], settings);
  const auto keeps_vectors = [&request](const meta::Index& index) {
    return index.has_vector() && !absl::c_linear_search(request.omit_indexes(), index.name());
  };
  if (given["BillingModeOverride"].text == "PROVISIONED" &&
      std::ranges::any_of(source.schema().indexes(), keeps_vectors))
    return VectorsNeedOnDemand();
  Field table;
  for (const char* name : {"ProvisionedThroughput", "OnDemandThroughput"}) {
    if (const Field& units = given[std::string(name) + "Override"])
      table.children.emplace_back(units).name = name;
  }
  if (!table.children.empty() || given["BillingModeOverride"]) {
    RETURN_IF_ERROR(
        ApplyThroughput(table, settings.provisioned(), now_ms, *settings.mutable_throughput()));
  }
  for (const Field& index : given["GlobalSecondaryIndexOverride"].children) {
    RETURN_IF_ERROR(ApplyThroughput(index, settings.provisioned(), now_ms,
                                    (*settings.mutable_indexes())[index["IndexName"].text]));
  }
  request.set_settings(settings.SerializeAsString());
  return absl::OkStatus();
}

absl::Status RestoreError(const absl::Status& status, bool is_at_time) {
  if (!is_at_time) return BackupError(status, ErrorType::kBackupNotFound, ErrorType::kBackupInUse);
  if (model::CauseOf(status) == model::ErrorCause::kRestoreTime)
    return ApiError(ErrorType::kInvalidRestoreTime, status.message());
  return BackupError(status, ErrorType::kTableNotFound, ErrorType::kPointInTimeRecoveryUnavailable);
}

// The source's definition comes from its backups, because the table may be gone or in another
// cluster.
void SendRestore(const CallPtr& call, meta::BackupRequest request) {
  request.set_target_table(call->request["TargetTableName"].text);
  const bool is_at_time = request.backup().empty();
  call->backend.CallBackups(
      is_at_time ? "ListBackups" : "DescribeBackup", request,
      [call, request, is_at_time](const absl::StatusOr<meta::BackupResponse>& found) mutable {
        if (!found.ok()) return call->reply(RestoreError(found.status(), is_at_time));
        const auto source = std::find_if(found->backups().rbegin(), found->backups().rend(),
                                         [is_at_time](const meta::Backup& backup) {
                                           return !is_at_time || backup.continuous();
                                         });
        if (source != found->backups().rend()) {
          if (const CallAccess* checks = call->backend.access(); checks != nullptr && !is_at_time) {
            const absl::Status allowed = checks->AuthorizeCopy(access::RestoreCopy(
                request.table(), request.backup(), source->continuous(), request.target_table()));
            if (!allowed.ok()) return call->reply(allowed);
          }
          if (absl::Status applied =
                  ApplyOverrides(call->request, source->table(), call->backend.NowMs(), request);
              !applied.ok())
            return call->reply(applied);
        }
        call->backend.CallBackups(
            "RestoreTable", std::move(request),
            [call, is_at_time](const absl::StatusOr<meta::BackupResponse>& response) {
              if (!response.ok()) return call->reply(RestoreError(response.status(), is_at_time));
              meta::TableResponse table;
              *table.mutable_table() = response->table();
              call->reply(TableBody("TableDescription", *call, table));
            });
      });
}

absl::Status StartRestore(const CallPtr& call, meta::BackupRequest request) {
  return IfEncryptionIsAvailable(call, call->request["SSESpecificationOverride"],
                                 [call, request = std::move(request)] {
                                   SendRestore(call, request);
                                   return absl::OkStatus();
                                 });
}

}  // namespace

absl::Status RestoreTableFromBackup(const CallPtr& call) {
  ASSIGN_OR_RETURN(const model::BackupArn arn,
                   model::BackupArn::Parse(call->request["BackupArn"].text));
  meta::BackupRequest request;
  request.set_table(arn.table);
  request.set_backup(arn.id);
  return StartRestore(call, std::move(request));
}

absl::Status RestoreTableToPointInTime(const CallPtr& call) {
  const Field& name = call->request["SourceTableName"];
  const Field& arn = call->request["SourceTableArn"];
  const Field& time = call->request["RestoreDateTime"];
  if (static_cast<bool>(name) == static_cast<bool>(arn))
    return ValidationError("Exactly one of SourceTableName and SourceTableArn must be given");
  if (static_cast<bool>(time) == call->request["UseLatestRestorableTime"].flag) {
    return ValidationError(
        "Exactly one of RestoreDateTime and UseLatestRestorableTime must be given");
  }
  meta::BackupRequest request;
  request.set_table(TableNameOf(name ? name.text : arn.text));
  request.set_time_us(time ? std::max<int64_t>(time.number, 1) : 0);
  return StartRestore(call, std::move(request));
}

}  // namespace ringleader::dynamodb

#include "coordinator/auth/cluster_actions.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "access/identity/catalog.h"
#include "coordinator/metadata/backup_methods.h"
#include "model/backup_arn.h"
#include "model/large_items.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"

namespace ringleader::coordinator {
namespace {

// Covers the table features that only backups and the Redis gateway use.
constexpr const char* kManageInternals = "ringleader:ManageTableInternals";

template <typename Request, typename Describe>
absl::StatusOr<ClusterActions> ParseAndDescribe(const std::string& bytes, Describe describe) {
  Request request;
  if (!request.ParseFromString(bytes)) return absl::InvalidArgumentError("malformed request");
  ClusterActions needed = describe(request);
  if (absl::StartsWith(needed.resource.path, absl::StrCat("table/", model::kReservedTablePrefix)))
    needed.actions.emplace_back(kManageInternals);
  return needed;
}

ClusterActions CreationActions(const v1::CreateTableRequest& request) {
  ClusterActions needed{{"dynamodb:CreateTable"}, access::TableResource(request.name())};
  const v1::TableSchema& schema = request.schema();
  if (!request.settings().empty()) needed.actions.emplace_back("dynamodb:TagResource");
  if (!schema.expiry_attribute().empty()) needed.actions.emplace_back("dynamodb:UpdateTimeToLive");
  if (schema.archive().view() != v1::STREAM_VIEW_NONE || schema.large_items() ||
      schema.bytes_max() != 0 || !request.restore().empty()) {
    needed.actions.emplace_back(kManageInternals);
  }
  return needed;
}

ClusterActions UpdateActions(const v1::UpdateTableRequest& request) {
  ClusterActions needed{{}, access::TableResource(request.name())};
  if (!request.has_expiry_attribute() || !request.create_indexes().empty() ||
      !request.delete_indexes().empty() || request.has_stream_view() ||
      request.has_deletion_protection() || request.has_settings()) {
    needed.actions.emplace_back("dynamodb:UpdateTable");
  }
  if (request.has_expiry_attribute()) needed.actions.emplace_back("dynamodb:UpdateTimeToLive");
  if (request.has_settings()) {  // they hold the tags
    needed.actions.emplace_back("dynamodb:TagResource");
    needed.actions.emplace_back("dynamodb:UntagResource");
  }
  if (request.has_archive() || request.has_bytes_max() || request.finish_restore() ||
      request.has_backing_up()) {
    needed.actions.emplace_back(kManageInternals);
  }
  return needed;
}

ClusterActions BackupActions(absl::string_view method, const v1::BackupRequest& request) {
  const policy::Resource backup{"dynamodb",
                                model::BackupArn{request.table(), request.backup()}.Resource()};
  const policy::Resource table = access::TableResource(request.table());
  const policy::Resource target = access::TableResource(request.target_table());
  if (absl::StrContains(method, "Transfer")) return {{"ringleader:ManageTransfers"}};
  if (method == "ListBackups") return {{"dynamodb:ListBackups"}};
  if (method == "DeleteBackup") return {{"dynamodb:DeleteBackup"}, backup};
  if (method == "DescribeBackup" || method == "VerifyBackup")
    return {{"dynamodb:DescribeBackup"}, backup};
  if (method == "DescribeRestore") return {{"dynamodb:DescribeTable"}, target};
  if (method != "RestoreTable") return {{absl::StrCat("dynamodb:", method)}, table};
  const access::AuditFields parameters = {{"targetTableName", request.target_table()}};
  if (request.backup().empty() || request.time_us() != 0)
    return {{"dynamodb:RestoreTableToPointInTime"}, table, parameters, target};
  return {{"dynamodb:RestoreTableFromBackup"}, backup, parameters, target};
}

template <typename Request>
absl::StatusOr<ClusterActions> Administration(absl::string_view method, const std::string& bytes) {
  return ParseAndDescribe<Request>(bytes, [method](Request& request) {
    request.DiscardUnknownFields();
    return ClusterActions{
        {absl::StrCat("ringleader:", method)}, {}, {{"request", request.ShortDebugString()}}};
  });
}

}  // namespace

absl::StatusOr<ClusterActions> ActionsOfClusterCall(absl::string_view method,
                                                    const std::string& request) {
  if (method == "CreateTable") {
    return ParseAndDescribe<v1::CreateTableRequest>(request, CreationActions);
  }
  if (method == "UpdateTable") {
    return ParseAndDescribe<v1::UpdateTableRequest>(request, UpdateActions);
  }
  if (method == "DescribeTable" || method == "DeleteTable") {
    return ParseAndDescribe<v1::TableRequest>(request, [method](const v1::TableRequest& table) {
      return ClusterActions{{absl::StrCat("dynamodb:", method)},
                            access::TableResource(table.name())};
    });
  }
  if (method == "ListTables" || method == "ListStreams") {
    return ClusterActions{{absl::StrCat("dynamodb:", method)}};
  }
  if (method == "Status") return ClusterActions{{"ringleader:DescribeCluster"}};
  if (method == "DrainNode" || method == "UndrainNode" || method == "RemoveNode") {
    return Administration<v1::NodeRequest>(method, request);
  }
  if (method == "MovePartition") return Administration<v1::MovePartitionRequest>(method, request);
  if (method == "SplitPartition") return Administration<v1::SplitPartitionRequest>(method, request);
  if (method == "TransferPartition") return Administration<v1::TransferRequest>(method, request);
  if (method == "Recover") return Administration<v1::RecoverRequest>(method, request);
  if (IsBackupMethod(method)) {
    return ParseAndDescribe<v1::BackupRequest>(request, [method](const v1::BackupRequest& backup) {
      return BackupActions(method, backup);
    });
  }
  if (method == "RaiseClusterVersion") {
    return Administration<v1::RaiseVersionRequest>(method, request);
  }
  return absl::UnimplementedError(absl::StrCat("no method ", method));
}

}  // namespace ringleader::coordinator

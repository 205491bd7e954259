#include "coordinator/auth/cluster_actions.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "access/identity/catalog.h"
#include "access/item_keys.h"
#include "common/base/status.h"
#include "common/net/coordinator_calls.h"
#include "coordinator/metadata/backup_methods.h"
#include "coordinator/metadata/region_methods.h"
#include "coordinator/metadata/trigger_methods.h"
#include "google/protobuf/text_format.h"
#include "jobs/triggers/call_rights.h"
#include "model/backup_arn.h"
#include "model/table_schema.h"
#include "ringleader/cache/v1/holders.pb.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"
#include "ringleader/dynamodb/v1/settings.pb.h"

namespace ringleader::coordinator {
namespace {

// ShortDebugString of newer Protobuf would put a marker into the audit event.
std::string RequestText(const google::protobuf::Message& request) {
  google::protobuf::TextFormat::Printer printer;
  printer.SetSingleLineMode(true);
  std::string text;
  if (printer.PrintToString(request, &text) && text.ends_with(' ')) text.pop_back();
  return text;
}

constexpr const char* kManageTransfers = "ringleader:ManageTransfers";

template <typename Request, typename Describe>
absl::StatusOr<ClusterActions> ParseAndDescribe(const std::string& bytes, Describe describe) {
  Request request;
  if (!request.ParseFromString(bytes)) return absl::InvalidArgumentError("malformed request");
  return describe(request);
}

// The settings of a table hold its tags and its resource policies, and a request replaces them all.
// Only the DynamoDB API checks a policy or a stream's tags, so writing them here needs more.
void AddSettings(const std::string& bytes, const access::v1::Catalog::Table* current,
                 ClusterActions& needed) {
  dynamodb::v1::TableSettings settings;
  const bool is_parsed = settings.ParseFromString(bytes);
  needed.actions.emplace_back("dynamodb:TagResource");
  for (const dynamodb::v1::Tag& tag : settings.tags())
    needed.context.AddRequestTag(tag.key(), tag.value());
  if (current != nullptr) {
    for (const auto& tag : current->tags()) needed.context.Add(policy::Key::kTagKeys, tag.key());
  }
  if (is_parsed && settings.policies().empty() && settings.stream_tags().empty() &&
      (current == nullptr || (current->policies().empty() && current->stream_tags().empty())))
    return;
  needed.actions.insert(needed.actions.end(),
                        {"dynamodb:PutResourcePolicy", "dynamodb:DeleteResourcePolicy",
                         std::string(access::kManageTableInternals)});
}

ClusterActions CreationActions(const v1::CreateTableRequest& request) {
  ClusterActions needed{{"dynamodb:CreateTable"}, access::TableResource(request.name())};
  const v1::TableSchema& schema = request.schema();
  if (!request.settings().empty()) AddSettings(request.settings(), nullptr, needed);
  if (!schema.expiry_attribute().empty()) needed.actions.emplace_back("dynamodb:UpdateTimeToLive");
  if (schema.archive().view() != v1::STREAM_VIEW_NONE || schema.large_items() ||
      schema.bytes_max() != 0 || !request.restore().empty()) {
    needed.actions.emplace_back(access::kManageTableInternals);
  }
  return needed;
}

ClusterActions UpdateActions(const v1::UpdateTableRequest& request,
                             const access::Catalog& catalog) {
  ClusterActions needed{{}, access::TableResource(request.name())};
  if (!request.has_expiry_attribute() || !request.create_indexes().empty() ||
      !request.delete_indexes().empty() || request.has_stream_view() ||
      request.has_deletion_protection() || request.has_settings()) {
    needed.actions.emplace_back("dynamodb:UpdateTable");
  }
  if (request.has_expiry_attribute()) needed.actions.emplace_back("dynamodb:UpdateTimeToLive");
  if (request.has_settings()) {
    AddSettings(request.settings(), catalog.FindTable(request.name()), needed);
    needed.actions.emplace_back("dynamodb:UntagResource");
  }
  if (request.has_archive() || request.has_bytes_max() || request.finish_restore() ||
      request.has_backing_up()) {
    needed.actions.emplace_back(access::kManageTableInternals);
  }
  return needed;
}

ClusterActions CopyActions(access::Copy copy) {
  return {{}, copy.reads.front().resource, copy.parameters, copy};
}

ClusterActions TransferActions(const v1::Transfer& transfer) {
  const std::string& table = transfer.table().name();
  ClusterActions needed = CopyActions(
      transfer.imports() ? access::ImportCopy(transfer.bucket(), transfer.prefix(), table)
                         : access::ExportCopy(table, transfer.bucket(), transfer.prefix()));
  needed.copy->writes.push_back({{}, {kManageTransfers}});
  needed.resource = access::TableResource(table);
  if (transfer.imports() && !transfer.table().settings().empty()) {
    needed.actions = {needed.copy->action};
    AddSettings(transfer.table().settings(), nullptr, needed);
  }
  return needed;
}

ClusterActions RedisRestoreActions(const std::string& action, const v1::BackupRequest& request) {
  const auto database = [](uint32_t number) {
    return policy::Resource{"ringleader", absl::StrCat("redis/", number)};
  };
  return {{action},
          {},
          {{"backup", request.backup()},
           {"sourceDatabase", absl::StrCat(request.source_database())},
           {"targetDatabase", absl::StrCat(request.target_database())}},
          access::Copy{
              .action = action,
              .reads = {{database(request.source_database()), {}, {"ringleader:RedisRead"}}},
              .writes = {{database(request.target_database()), {}, {"ringleader:RedisWrite"}}}}};
}

ClusterActions BackupActions(const CoordinatorCall& call, const v1::BackupRequest& request,
                             const ClusterFacts& facts) {
  constexpr const char* kBackUpCluster = "ringleader:BackUpCluster";
  const absl::string_view method = call.name;
  const std::string action(call.action);
  if (method == "StartTransfer") return TransferActions(request.transfer());
  if (method == "RestoreRedisDatabase") return RedisRestoreActions(action, request);
  if (method == "ScheduleBackups") {
    const v1::BackupSchedule& schedule = request.schedule();
    return CopyActions(access::ScheduleCopy(request.table(), schedule.name(), schedule.every_s(),
                                            schedule.keep_s()));
  }
  if (method == "RestoreTable") {
    return CopyActions(access::RestoreCopy(request.table(), request.backup(),
                                           facts.is_continuous_backup, request.target_table()));
  }
  if (method == "CreateBackup" || method == "UpdateContinuousBackups")
    return CopyActions(access::BackupCopy(action, request.table()));
  if (method == "DescribeRestore") return {{action}, access::TableResource(request.target_table())};
  if (method == "DescribeContinuousBackups")
    return {{action}, access::TableResource(request.table())};
  if (action != "dynamodb:DescribeBackup" && action != "dynamodb:DeleteBackup")
    return {{action}, {}, {{"job", request.job()}, {"backup", request.backup()}}};
  ClusterActions needed{
      {action}, {"dynamodb", model::BackupArn{request.table(), request.backup()}.Resource()}};
  if (request.table() != model::kWholeClusterName) return needed;
  if (method == "DeleteBackup") needed.actions.emplace_back(kBackUpCluster);
  if (method == "DescribeBackup") needed.implied_by = kBackUpCluster;
  return needed;
}

// A snapshot shows what a scan of the whole table does, and is judged as one. Reserved tables have
// no valid name, so only the Redis port reads theirs.
absl::StatusOr<ClusterActions> SnapshotActions(const CoordinatorCall& call,
                                               const v1::BackupRequest& request) {
  RETURN_IF_ERROR(model::ValidateName(request.table(), "TableName"));
  ClusterActions needed{{std::string(call.action)}, access::TableResource(request.table())};
  data::v1::Request scan;
  scan.mutable_scan();
  access::AddOptionKeys(scan, needed.context);
  RETURN_IF_ERROR(access::AddItemKeys(scan, nullptr, needed.context));
  needed.context.Add(policy::Key::kReturnConsumedCapacity, "NONE");
  // A history shows the items of earlier times, as a restore does.
  if (call.name == "ReadItemHistory")
    needed.actions.emplace_back("dynamodb:RestoreTableToPointInTime");
  needed.is_routine = call.name == "ReadSnapshot" || call.name == "EndSnapshot";
  return needed;
}

ClusterActions TriggerActions(absl::string_view method, const v1::TriggerRequest& request) {
  const access::AuditEvent needed = triggers::DescribeCall(method, request);
  return {{needed.action}, needed.resource, needed.parameters};
}

ClusterActions RegionActions(const CoordinatorCall& call, const v1::RegionRequest& request) {
  const absl::string_view method = call.name;
  const std::string action(call.action);
  const std::string& table = request.table();
  if (method == "ListRegions") return {{action}};
  if (method == "AddRegion" || method == "RemoveRegion") {
    return {{action},
            {},
            {{"region", request.region()},
             {"addresses", absl::StrJoin(request.peer().addresses(), ",")}}};
  }
  if (method == "RemoveReplica") {
    return {{action, "dynamodb:UpdateTable"},
            access::TableResource(table),
            {{"region", request.region()}, {"force", request.force() ? "true" : ""}},
            access::ReplicaRemoval(table, request.region())};
  }
  if (call.only_reads())
    return CopyActions(
        {.action = action, .reads = {access::TableSource(table, action)}, .writes = {}});
  const bool is_of_user = method == "AddReplica";
  ClusterActions needed = CopyActions(
      access::ReplicaCopy(action, table, is_of_user ? request.region() : request.from_region()));
  if (is_of_user) needed.actions = {action, "dynamodb:UpdateTable"};
  if (method == "InviteReplica") needed.actions = {"dynamodb:CreateTable"};
  needed.is_routine = needed.actions.empty();
  return needed;
}

// A discard destroys a table's data, so a Deny on the table stops it too. A stream that the catalog
// does not list yet may belong to any table.
ClusterActions DiscardActions(v1::DiscardStreamRequest& request, const access::Catalog& catalog) {
  request.DiscardUnknownFields();
  const std::string action = "ringleader:DiscardStream";
  const std::vector<std::string> guarded = {action, "dynamodb:UpdateTable"};
  ClusterActions needed{{action}, {}, {{"request", RequestText(request)}}};
  needed.copy = {.action = action, .reads = {}, .writes = {}};
  if (const access::v1::Catalog::Stream* stream = catalog.FindStream(request.stream())) {
    needed.resource = access::StreamResource(*stream);
    needed.copy->reads = {{needed.resource, {}, guarded},
                          {access::TableResource(stream->table_name()), {}, guarded}};
  } else {
    needed.copy->reads = {{{"dynamodb", "table/", /*is_prefix=*/true}, {}, guarded}};
  }
  return needed;
}

template <typename Request>
absl::StatusOr<ClusterActions> Administration(absl::string_view method, const std::string& bytes) {
  return ParseAndDescribe<Request>(bytes, [method](Request& request) {
    request.DiscardUnknownFields();
    return ClusterActions{
        {absl::StrCat("ringleader:", method)}, {}, {{"request", RequestText(request)}}};
  });
}

}  // namespace

absl::StatusOr<ClusterActions> ActionsOfClusterCall(absl::string_view method,
                                                    const std::string& request,
                                                    const ClusterFacts& facts) {
  const CoordinatorCall* const call = FindCoordinatorCall(method);
  if (call == nullptr) return absl::UnimplementedError(absl::StrCat("no method ", method));
  if (method == "CreateTable") {
    return ParseAndDescribe<v1::CreateTableRequest>(request, CreationActions);
  }
  if (method == "UpdateTable") {
    return ParseAndDescribe<v1::UpdateTableRequest>(
        request,
        [&](const v1::UpdateTableRequest& update) { return UpdateActions(update, facts.catalog); });
  }
  if (method == "DescribeTable" || method == "DeleteTable") {
    return ParseAndDescribe<v1::TableRequest>(request, [method](const v1::TableRequest& table) {
      return ClusterActions{{absl::StrCat("dynamodb:", method)},
                            access::TableResource(table.name())};
    });
  }
  if (method == "ListTables" || method == "ListStreams" || method == "Status" ||
      method == "Inspect" || method == "ListCacheClients")
    return ClusterActions{{std::string(call->action)}};
  if (method == "DrainNode" || method == "UndrainNode" || method == "RemoveNode") {
    return Administration<v1::NodeRequest>(method, request);
  }
  if (method == "MovePartition") return Administration<v1::MovePartitionRequest>(method, request);
  if (method == "DiscardStream") {
    return ParseAndDescribe<v1::DiscardStreamRequest>(
        request,
        [&](v1::DiscardStreamRequest& asked) { return DiscardActions(asked, facts.catalog); });
  }
  if (method == "SplitPartition") return Administration<v1::SplitPartitionRequest>(method, request);
  if (method == "TransferPartition") return Administration<v1::TransferRequest>(method, request);
  if (method == "BlockCacheClient") return Administration<cache::v1::Block>(method, request);
  if (method == "Recover") return Administration<v1::RecoverRequest>(method, request);
  if (method == "ConfirmMove") return Administration<v1::ConfirmMoveRequest>(method, request);
  if (method == "SetReplicas") return Administration<v1::SetReplicasRequest>(method, request);
  if (method == "AddCoordinator" || method == "RemoveCoordinator") {
    return Administration<v1::CoordinatorRequest>(method, request);
  }
  if (absl::EndsWith(method, "Snapshot") || method == "ReadItemHistory") {
    return ParseAndDescribe<v1::BackupRequest>(
        request, [call](const v1::BackupRequest& asked) { return SnapshotActions(*call, asked); });
  }
  if (IsBackupMethod(method)) {
    return ParseAndDescribe<v1::BackupRequest>(request, [&](const v1::BackupRequest& backup) {
      return BackupActions(*call, backup, facts);
    });
  }
  if (IsTriggerMethod(method)) {
    return ParseAndDescribe<v1::TriggerRequest>(request, [method](const v1::TriggerRequest& asked) {
      return TriggerActions(method, asked);
    });
  }
  if (IsRegionMethod(method)) {
    return ParseAndDescribe<v1::RegionRequest>(
        request, [call](const v1::RegionRequest& asked) { return RegionActions(*call, asked); });
  }
  if (method == "RaiseClusterVersion") {
    return Administration<v1::RaiseVersionRequest>(method, request);
  }
  return absl::UnimplementedError(absl::StrCat("no method ", method));
}

std::optional<std::string> BackupToLookUp(absl::string_view method, const std::string& request) {
  v1::BackupRequest restore;
  if (method != "RestoreTable" || !restore.ParseFromString(request) || restore.backup().empty())
    return std::nullopt;
  v1::BackupRequest describe;
  describe.set_table(restore.table());
  describe.set_backup(restore.backup());
  return describe.SerializeAsString();
}

}  // namespace ringleader::coordinator

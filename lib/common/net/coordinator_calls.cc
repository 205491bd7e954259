#include "common/net/coordinator_calls.h"

#include <algorithm>
#include <array>

#include "absl/strings/str_cat.h"

namespace ringleader {
namespace rows {

using enum CoordinatorCall::Effect;
using enum CoordinatorCall::Callers;

constexpr auto kCalls = std::to_array<CoordinatorCall>({
    {"Cluster", "Watch", kReads, kGatewaysToo, ""},
    {"Cluster", "Status", kReads, kGatewaysToo, "ringleader:DescribeCluster"},
    {"Cluster", "CreateTable", kChanges, kGatewaysToo, "dynamodb:CreateTable"},
    {"Cluster", "DescribeTable", kReads, kGatewaysToo, "dynamodb:DescribeTable"},
    {"Cluster", "UpdateTable", kMovesData, kGatewaysToo, ""},
    {"Cluster", "DeleteTable", kMovesData, kGatewaysToo, "dynamodb:DeleteTable"},
    {"Cluster", "ListTables", kReads, kGatewaysToo, "dynamodb:ListTables"},
    {"Cluster", "ListStreams", kReads, kGatewaysToo, "dynamodb:ListStreams"},
    {"Cluster", "DrainNode", kChanges, kClients, "ringleader:DrainNode"},
    {"Cluster", "UndrainNode", kChanges, kClients, "ringleader:UndrainNode"},
    {"Cluster", "RemoveNode", kChanges, kClients, "ringleader:RemoveNode"},
    {"Cluster", "MovePartition", kChanges, kClients, "ringleader:MovePartition"},
    {"Cluster", "TransferPartition", kChanges, kClients, "ringleader:TransferPartition"},
    {"Cluster", "DiscardStream", kChanges, kClients, "ringleader:DiscardStream"},
    {"Cluster", "SplitPartition", kChanges, kClients, "ringleader:SplitPartition"},
    {"Cluster", "Recover", kMovesData, kClients, "ringleader:Recover"},
    {"Cluster", "RaiseClusterVersion", kChanges, kClients, "ringleader:RaiseClusterVersion"},
    {"Cluster", "SetReplicas", kChanges, kClients, "ringleader:SetReplicas"},
    {"Cluster", "AddCoordinator", kChanges, kClients, "ringleader:AddCoordinator"},
    {"Cluster", "RemoveCoordinator", kChanges, kClients, "ringleader:RemoveCoordinator"},
    {"Cluster", "ConfirmMove", kChanges, kClients, "ringleader:ConfirmMove"},
    {"Cluster", "CreateBackup", kMovesData, kGatewaysToo, "dynamodb:CreateBackup"},
    {"Cluster", "DescribeBackup", kReadsSlowly, kGatewaysToo, "dynamodb:DescribeBackup"},
    {"Cluster", "ListBackups", kReadsSlowly, kGatewaysToo, "dynamodb:ListBackups"},
    {"Cluster", "DeleteBackup", kMovesData, kGatewaysToo, "dynamodb:DeleteBackup"},
    {"Cluster", "VerifyBackup", kReadsSlowly, kClients, "dynamodb:DescribeBackup"},
    {"Cluster", "RestoreTable", kMovesData, kGatewaysToo, ""},
    {"Cluster", "DescribeRestore", kReadsSlowly, kGatewaysToo, "dynamodb:DescribeTable"},
    {"Cluster", "UpdateContinuousBackups", kMovesData, kGatewaysToo,
     "dynamodb:UpdateContinuousBackups"},
    {"Cluster", "DescribeContinuousBackups", kReadsSlowly, kGatewaysToo,
     "dynamodb:DescribeContinuousBackups"},
    {"Cluster", "ReadItemHistory", kReadsSlowly, kClients, "dynamodb:Scan"},
    {"Cluster", "StartTransfer", kMovesData, kGatewaysToo, "ringleader:ManageTransfers"},
    {"Cluster", "DescribeTransfer", kReadsSlowly, kGatewaysToo, "ringleader:ManageTransfers"},
    {"Cluster", "ListTransfers", kReadsSlowly, kGatewaysToo, "ringleader:ManageTransfers"},
    {"Cluster", "ListJobs", kReadsSlowly, kGatewaysToo, "ringleader:ListJobs"},
    {"Cluster", "DescribeJob", kReadsSlowly, kClients, "ringleader:DescribeJob"},
    {"Cluster", "CancelJob", kMovesData, kGatewaysToo, "ringleader:CancelJob"},
    {"Cluster", "BackUpCluster", kMovesData, kClients, "ringleader:BackUpCluster"},
    {"Cluster", "RestoreCluster", kMovesData, kClients, "ringleader:RestoreCluster"},
    {"Cluster", "RestoreRedisDatabase", kMovesData, kClients, "ringleader:RestoreCluster"},
    {"Cluster", "ScheduleBackups", kMovesData, kGatewaysToo, "ringleader:ScheduleBackups"},
    {"Cluster", "AcceptBackupLocation", kChanges, kClients, "ringleader:AcceptBackupLocation"},
    {"Cluster", "BeginSnapshot", kMovesData, kGatewaysToo, "dynamodb:Scan"},
    {"Cluster", "ReadSnapshot", kReadsSlowly, kGatewaysToo, "dynamodb:Scan"},
    {"Cluster", "EndSnapshot", kChanges, kGatewaysToo, "dynamodb:Scan"},
    {"Diagnosis", "Inspect", kReadsSlowly, kGatewaysToo, "ringleader:DescribeCluster"},
    {"CacheClients", "ListCacheClients", kReadsSlowly, kGatewaysToo, "ringleader:DescribeCache"},
    {"CacheClients", "BlockCacheClient", kChanges, kClients, "ringleader:BlockCacheClient"},
    {"Triggers", "CreateTrigger", kMovesData, kGatewaysToo, "lambda:CreateEventSourceMapping"},
    {"Triggers", "ListTriggers", kReads, kGatewaysToo, "lambda:ListEventSourceMappings"},
    {"Triggers", "GetTrigger", kReads, kGatewaysToo, "lambda:GetEventSourceMapping"},
    {"Triggers", "UpdateTrigger", kMovesData, kGatewaysToo, "lambda:UpdateEventSourceMapping"},
    {"Triggers", "PauseTrigger", kChanges, kGatewaysToo, "lambda:UpdateEventSourceMapping"},
    {"Triggers", "ResumeTrigger", kMovesData, kGatewaysToo, "lambda:UpdateEventSourceMapping"},
    {"Triggers", "ReplayTrigger", kMovesData, kGatewaysToo, "lambda:UpdateEventSourceMapping"},
    {"Triggers", "DeleteTrigger", kChanges, kGatewaysToo, "lambda:DeleteEventSourceMapping"},
    {"Regions", "AddRegion", kChanges, kClients, "ringleader:AddRegion"},
    {"Regions", "RemoveRegion", kChanges, kClients, "ringleader:RemoveRegion"},
    {"Regions", "ListRegions", kReads, kGatewaysToo, "ringleader:ListRegions"},
    {"Regions", "AddReplica", kMovesData, kGatewaysToo, "dynamodb:CreateTableReplica"},
    {"Regions", "RemoveReplica", kMovesData, kGatewaysToo, "dynamodb:DeleteTableReplica"},
    {"Regions", "HashReplica", kReads, kClients, "ringleader:DescribeReplica"},
    {"Regions", "DescribeReplica", kReads, kGatewaysToo, "ringleader:DescribeReplica"},
    {"Regions", "InviteReplica", kMovesData, kClients, "ringleader:WriteReplica"},
    {"Regions", "ExchangeReports", kMovesData, kClients, "ringleader:WriteReplica"},
    {"Regions", "WriteReplica", kMovesData, kClients, "ringleader:WriteReplica"},
});

}  // namespace rows

const CoordinatorCall* FindCoordinatorCall(absl::string_view method) {
  const absl::string_view name = method.substr(method.rfind('/') + 1);
  const auto* const row = std::ranges::find(rows::kCalls, name, &CoordinatorCall::name);
  if (row == rows::kCalls.end()) return nullptr;
  const bool matches = method == name || method == absl::StrCat("/ringleader.coordinator.v1.",
                                                                row->service, "/", name);
  return matches ? row : nullptr;
}

}  // namespace ringleader

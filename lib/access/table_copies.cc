#include "access/table_copies.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "model/backup_arn.h"

namespace ringleader::access {
namespace {

constexpr const char* kRestoreBackup = "dynamodb:RestoreTableFromBackup";
constexpr const char* kRestoreTime = "dynamodb:RestoreTableToPointInTime";

policy::Context AllItems(const CopyPart& part = {}) {
  policy::Context context;
  if (!part.region.empty()) context.Add(policy::Key::kRequestedRegion, part.region);
  context.SetAll(policy::Key::kLeadingKeys);
  context.SetAll(policy::Key::kAttributes);
  if (part.resource.service == "ringleader") context.SetAll(policy::Key::kRedisKey);
  return context;
}

policy::Resource BackupResource(absl::string_view table, absl::string_view id) {
  return {"dynamodb", absl::StrCat("table/", table, "/backup/", id)};
}

// Some S3 servers drop the empty parts of a key, so both spellings must be allowed.
std::vector<CopyPart> Objects(absl::string_view bucket, absl::string_view prefix,
                              const std::string& action) {
  const std::string path = absl::StrCat(bucket, "/", prefix);
  std::string plain = absl::StrJoin(absl::StrSplit(path, '/', absl::SkipEmpty()), "/");
  if (path.ends_with('/')) plain += '/';
  std::vector<CopyPart> parts = {{{"s3", path, /*is_prefix=*/true}, {action}}};
  if (plain != path) parts.push_back({{"s3", plain, /*is_prefix=*/true}, {action}});
  return parts;
}

}  // namespace

absl::Status AuthorizeCopy(Authorizer& authorizer, const CallerPtr& caller, const Copy& copy) {
  CHECK(!copy.reads.empty()) << copy.action << " would be authorized without a source";
  for (const std::vector<CopyPart>* parts : {&copy.reads, &copy.writes}) {
    for (const CopyPart& part : *parts) {
      for (const std::string& action : part.allowed) {
        RETURN_IF_ERROR(authorizer.Authorize(caller, action, part.resource, AllItems(part)));
      }
      for (const std::string& action : part.not_denied) {
        RETURN_IF_ERROR(authorizer.CheckNotDenied(caller, action, part.resource, AllItems(part)));
      }
    }
  }
  return absl::OkStatus();
}

bool MayCopy(const Caller& caller, const std::vector<CopyPart>& parts, int64_t now_s) {
  return std::ranges::all_of(parts, [&](const CopyPart& part) {
    const auto effect = [&](const std::string& action) {
      return caller.Evaluate(action, part.resource, AllItems(part), now_s);
    };
    return std::ranges::count(part.allowed, policy::Effect::kAllow, effect) ==
               std::ssize(part.allowed) &&
           std::ranges::count(part.not_denied, policy::Effect::kDeny, effect) == 0;
  });
}

CopyPart TableSource(absl::string_view table, absl::string_view action) {
  CopyPart part{.resource = TableResource(table),
                .not_denied = {"dynamodb:GetItem", "dynamodb:Query", "dynamodb:Scan"}};
  if (!action.empty()) part.allowed.emplace_back(action);
  return part;
}

CopyPart TableTarget(absl::string_view table, absl::string_view action) {
  return {
      TableResource(table), {std::string(action)}, {"dynamodb:PutItem", "dynamodb:BatchWriteItem"}};
}

std::vector<CopyPart> StreamSource(const v1::Catalog::Stream& stream) {
  return {{StreamResource(stream),
           {"dynamodb:DescribeStream", "dynamodb:GetShardIterator", "dynamodb:GetRecords"}},
          TableSource(stream.table_name(), "")};
}

// A backup shows its caller no item, so it needs no right to read them.
Copy BackupCopy(absl::string_view action, absl::string_view table) {
  const std::string name(action);
  return {.action = name,
          .reads = {{TableResource(table), {name}}},
          .writes = {{BackupResource(table, "*"), {}, {name}}}};
}

Copy ScheduleCopy(absl::string_view table, absl::string_view name, uint32_t every_s,
                  uint32_t keep_s) {
  Copy copy = BackupCopy("dynamodb:CreateBackup", table);
  if (table.empty()) {
    copy.reads = {{{}, {"ringleader:BackUpCluster"}}};
    copy.writes.clear();
  }
  copy.action = "ringleader:ScheduleBackups";
  copy.reads.front().allowed.insert(copy.reads.front().allowed.begin(), copy.action);
  policy::Resource backups = BackupResource(table.empty() ? model::kWholeClusterName : table, "");
  backups.is_prefix = true;
  copy.writes.push_back({backups, {"dynamodb:DeleteBackup"}});
  copy.parameters = {{"schedule", std::string(name)},
                     {"everySeconds", absl::StrCat(every_s)},
                     {"keepSeconds", absl::StrCat(keep_s)}};
  return copy;
}

Copy RestoreCopy(absl::string_view table, absl::string_view backup, bool is_continuous,
                 absl::string_view target) {
  Copy copy;
  if (is_continuous || backup.empty()) {
    copy.action = kRestoreTime;
    copy.reads = {TableSource(table, kRestoreTime)};
    if (!backup.empty()) {
      copy.reads.push_back({BackupResource(table, backup), {}, {kRestoreTime, kRestoreBackup}});
    }
  } else {
    copy.action = kRestoreBackup;
    copy.reads = {{BackupResource(table, backup), {kRestoreBackup}}, TableSource(table, "")};
    copy.reads.back().not_denied.emplace_back(kRestoreBackup);
  }
  // The DynamoDB Developer Guide lists these actions for the target of a restore.
  copy.writes = {
      {TableResource(target),
       {copy.action, "dynamodb:Scan", "dynamodb:Query", "dynamodb:GetItem", "dynamodb:PutItem",
        "dynamodb:UpdateItem", "dynamodb:DeleteItem", "dynamodb:BatchWriteItem"}}};
  copy.parameters = {{"targetTableName", std::string(target)}};
  return copy;
}

// An export writes only below the folder AWSDynamoDB/ of its prefix.
Copy ExportCopy(absl::string_view table, absl::string_view bucket, absl::string_view prefix) {
  constexpr const char* kAction = "dynamodb:ExportTableToPointInTime";
  const std::string folder =
      absl::StrCat(absl::StripSuffix(prefix, "/"), prefix.empty() ? "" : "/", "AWSDynamoDB/");
  return {.action = kAction,
          .reads = {TableSource(table, kAction)},
          .writes = Objects(bucket, folder, "s3:PutObject"),
          .parameters = {{"s3Bucket", std::string(bucket)}, {"s3Prefix", std::string(prefix)}}};
}

Copy ImportCopy(absl::string_view bucket, absl::string_view prefix, absl::string_view table) {
  constexpr const char* kAction = "dynamodb:ImportTable";
  return {.action = kAction,
          .reads = Objects(bucket, prefix, "s3:GetObject"),
          .writes = {TableTarget(table, kAction)},
          .parameters = {{"s3Bucket", std::string(bucket)}, {"s3KeyPrefix", std::string(prefix)}}};
}

Copy ReplicaCopy(absl::string_view action, absl::string_view table, absl::string_view region) {
  CopyPart target = TableTarget(table, action);
  target.not_denied.insert(target.not_denied.end(), {"dynamodb:UpdateItem", "dynamodb:DeleteItem"});
  std::vector<CopyPart> writes = {target};
  if (action == "dynamodb:CreateTableReplica") {
    target.not_denied.insert(target.not_denied.end(),
                             {std::string(action), "dynamodb:CreateTable"});
    writes.push_back({target.resource, {}, target.not_denied, std::string(region)});
  }
  return {.action = std::string(action),
          .reads = {TableSource(table, "")},
          .writes = std::move(writes),
          .parameters = {{"region", std::string(region)}}};
}

Copy ReplicaRemoval(absl::string_view table, absl::string_view region) {
  constexpr const char* kAction = "dynamodb:DeleteTableReplica";
  return {.action = kAction,
          .reads = {{TableResource(table), {kAction}, {"dynamodb:DeleteTable"}}},
          .writes =
              {{TableResource(table), {}, {kAction, "dynamodb:DeleteTable"}, std::string(region)}},
          .parameters = {{"region", std::string(region)}}};
}

}  // namespace ringleader::access

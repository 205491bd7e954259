#include "jobs/transfer/table_export.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "access/policy/policy.h"
#include "client/protocol/table_description.h"
#include "common/base/status.h"
#include "common/crypto/md5.h"
#include "dynamodb/tables/table_uuid.h"
#include "jobs/formats/compression.h"
#include "jobs/transfer/transfers.h"
#include "model/item_codec.h"
#include "model/json.h"

namespace ringleader::backup {
namespace {

using model::AttributeValue;

std::string ExportFolder(const coordinator::v1::Transfer& transfer) {
  return absl::StrCat(absl::StripSuffix(transfer.prefix(), "/"),
                      transfer.prefix().empty() ? "" : "/", "AWSDynamoDB/", transfer.id(), "/");
}

AttributeValue ManifestTime(int64_t time_us) {
  return AttributeValue::String(
      absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMicros(time_us), absl::UTCTimeZone()));
}

AttributeValue ManifestCount(uint64_t count) {
  return AttributeValue::Number(model::Decimal(static_cast<int64_t>(count)));
}

}  // namespace

TableExport::TableExport(std::unique_ptr<ExportFiles> source, AwsClient& s3, Clock& clock,
                         coordinator::v1::Transfer transfer, const std::string& region)
    : source_(std::move(source)),
      clock_(clock),
      transfer_(std::move(transfer)),
      region_(region.empty() ? policy::kDefaultRegion : region),
      folder_(ExportFolder(transfer_)),
      bucket_(s3, transfer_.bucket(), folder_, ProtectionOf(transfer_)) {}

// A release without the job runner has put the id of its table into the names.
absl::Status TableExport::RemoveEarlierFiles() {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, bucket_.ListAll("data/"));
  for (const std::string& name : names) {
    if (name.find('-') != std::string::npos) RETURN_IF_ERROR(bucket_.Delete(name));
  }
  return bucket_.Put("_started", "");
}

absl::Status TableExport::WriteDataFile() {
  if (!pending_.has_value()) {
    ASSIGN_OR_RETURN(pending_, source_->Step());
  }
  if (!pending_.has_value()) return absl::OkStatus();
  const auto& [lines, items, is_last] = *pending_;
  const std::string name = absl::StrCat("data/", absl::Dec(files_, absl::kZeroPad6),
                                        transfer_.format() == "ION" ? ".ion.gz" : ".json.gz");
  const std::string content = records::Gzip(lines);
  RETURN_IF_ERROR(BucketError(bucket_.Put(name, content), /*has_begun=*/true));
  const std::string digest = crypto::Md5(content);
  model::Item entry;
  entry.Set("itemCount", ManifestCount(items));
  entry.Set("md5Checksum", AttributeValue::String(absl::Base64Escape(digest)));
  entry.Set("etag", AttributeValue::String(absl::BytesToHexString(digest)));
  entry.Set("dataFileS3Key", AttributeValue::String(folder_ + name));
  RETURN_IF_ERROR(model::AppendPlainJson(entry, &file_lines_));
  file_lines_ += '\n';
  ++files_;
  is_scanned_ = is_last;
  transfer_.set_items(transfer_.items() + items);
  transfer_.set_bytes(transfer_.bytes() + lines.size());
  pending_.reset();
  return absl::OkStatus();
}

absl::Status TableExport::WriteManifests() {
  const std::string table =
      absl::StrCat("arn:aws:dynamodb:", region_, ":123456789012:table/", transfer_.table().name());
  const bool is_incremental = transfer_.from_us() != 0;
  model::Item summary;
  for (const auto& [name, text] : std::initializer_list<std::pair<const char*, std::string>>{
           {"version", is_incremental ? "2023-08-01" : "2020-06-30"},
           {"exportArn", absl::StrCat(table, "/export/", transfer_.id())},
           {"tableArn", table},
           {"tableId", dynamodb::UuidOf(transfer_.table())},
           {"s3Bucket", transfer_.bucket()},
           {"s3Prefix", transfer_.prefix()},
           {"manifestFilesS3Key", folder_ + "manifest-files.json"},
           {"outputFormat", transfer_.format() == "ION" ? "ION" : "DYNAMODB_JSON"},
           {"exportType", is_incremental ? "INCREMENTAL_EXPORT" : "FULL_EXPORT"}}) {
    summary.Set(name, AttributeValue::String(text));
  }
  summary.Set("startTime", ManifestTime(transfer_.start_us()));
  summary.Set("endTime", ManifestTime(clock_.WallMicros()));
  if (is_incremental) {
    summary.Set("exportFromTime", ManifestTime(transfer_.from_us()));
    summary.Set("exportToTime", ManifestTime(transfer_.time_us() + 1));
    summary.Set("outputView", AttributeValue::String(transfer_.old_images() ? "NEW_AND_OLD_IMAGES"
                                                                            : "NEW_IMAGE"));
  } else {
    summary.Set("exportTime", ManifestTime(transfer_.time_us()));
  }
  // `ringctl copy` must not start from a part of the table.
  if (!transfer_.expressions().empty()) summary.Set("filtered", AttributeValue::Bool(true));
  summary.Set("itemCount", ManifestCount(transfer_.items()));
  summary.Set("billedSizeBytes", ManifestCount(transfer_.bytes()));
  std::string text;
  RETURN_IF_ERROR(model::AppendPlainJson(summary, &text));
  for (const auto& [name, content] :
       {std::pair("manifest-files", &file_lines_), std::pair("manifest-summary", &text)}) {
    RETURN_IF_ERROR(
        bucket_.Put(absl::StrCat(name, ".md5"), absl::Base64Escape(crypto::Md5(*content))));
    RETURN_IF_ERROR(bucket_.Put(absl::StrCat(name, ".json"), *content));
  }
  transfer_.set_manifest(folder_ + "manifest-summary.json");
  return absl::OkStatus();
}

absl::StatusOr<bool> TableExport::Step() {
  if (!has_begun_) RETURN_IF_ERROR(BucketError(RemoveEarlierFiles(), /*has_begun=*/false));
  has_begun_ = true;
  const bool is_last = is_scanned_;
  RETURN_IF_ERROR(is_last ? BucketError(WriteManifests(), /*has_begun=*/true) : WriteDataFile());
  return is_last;
}

}  // namespace ringleader::backup

#include "ctl/copy/export_load.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "ctl/transfer/import_files.h"
#include "jobs/formats/record_reader.h"

namespace ringleader::ctl {
namespace {

constexpr uint64_t kExportRangeBytes = 2 << 20;
constexpr size_t kExportBatchBytes = 1 << 20;
constexpr size_t kExportBatchItemsMax = 4096;

// Errors of files and buckets have no kind of the client library yet.
absl::Status ExportError(const absl::Status& status, absl::string_view name = "--export") {
  if (status.ok()) return status;
  return MakeError(absl::IsUnavailable(status) ? ErrorKind::kUnavailable : ErrorKind::kValidation,
                   absl::StrCat(name, ": ", status.message()));
}

absl::Status UnusableExport(absl::string_view why) {
  return ExportError(absl::InvalidArgumentError(why));
}

}  // namespace

absl::StatusOr<std::optional<ExportSet>> ExportLoad::ReadBucket(const ExportLocation& where,
                                                                const SourceOptions& source) {
  const std::string region = RegionOfEndpoint(source.endpoint);
  if (where.s3_endpoint.empty() && region.empty())
    return UnusableExport("name the URL of the S3 server with --s3-from");
  auto s3 = AwsClient::Create(
      where.s3_endpoint.empty() ? AwsEndpoint("s3", region) : where.s3_endpoint, "s3", source.aws);
  RETURN_IF_ERROR(ExportError(s3.status()));
  s3_ = *std::move(s3);
  const std::pair<std::string, std::string> parts =
      absl::StrSplit(absl::StripPrefix(root_, "s3://"), absl::MaxSplits('/', 1));
  RETURN_IF_ERROR(ExportError(S3Bucket::Validate(parts.first, parts.second)));
  RETURN_IF_ERROR(ExportError(where.protection.Validate()));
  bucket_ = std::make_unique<S3Bucket>(*s3_, parts.first, parts.second, where.protection);
  const absl::StatusOr<std::vector<std::string>> names = bucket_->ListAll("");
  RETURN_IF_ERROR(ExportError(names.status()));
  return ReadExportSet(*bucket_, root_, *names);
}

absl::StatusOr<std::unique_ptr<ExportLoad>> ExportLoad::Open(const ExportLocation& where,
                                                             const SourceOptions& source,
                                                             absl::string_view described) {
  std::unique_ptr<ExportLoad> load(new ExportLoad());
  const absl::string_view folder = absl::StripSuffix(where.location, "/manifest-summary.json");
  const std::string& root = load->root_ = absl::StrCat(absl::StripSuffix(folder, "/"), "/");
  std::optional<ExportSet> set;
  if (root.starts_with("s3://")) {
    ASSIGN_OR_RETURN(set, load->ReadBucket(where, source));
  } else {
    ASSIGN_OR_RETURN(const std::vector<std::string> names, FilesOfFolder(root));
    ASSIGN_OR_RETURN(set, ReadExportSet(*NewDirectoryStore(PosixFileSystem(), root), root, names));
  }
  if (!set.has_value() || !set->is_complete)
    return UnusableExport(root +
                          " has no finished full export without a filter, or has filtered changes");
  load->set_ = *std::move(set);
  const std::string table = JsonTextAt(described, "TableArn");
  if (load->set_.table_arn != table)
    return UnusableExport(absl::StrCat("it holds ", load->set_.table_arn, ", not ", table));
  if (load->time() < JsonNumberAt(described, "CreationDateTime"))
    return UnusableExport("it holds an earlier table of the same name");
  return load;
}

absl::Status ExportLoad::CheckUnfiltered(CopySource& source, bool is_verified) const {
  for (const std::string& arn : set_.export_arns) {
    absl::StatusOr<std::string> answer = absl::NotFoundError("its manifest has no exportArn");
    if (!arn.empty()) answer = source.Call("DescribeExport", JsonTextMember("ExportArn", arn));
    const absl::string_view described = answer.ok() ? JsonAt(*answer, "ExportDescription") : "";
    if (described.empty() && !is_verified) {
      return UnusableExport(absl::StrCat(
          "it is unknown whether the export has a filter: ",
          answer.ok() ? "the source does not describe it" : answer.status().message(),
          ". Allow dynamodb:DescribeExport, or use `ringctl import` and then `copy --verify`"));
    }
    for (const char* const part :
         {"KeyConditionExpression", "FilterExpression", "ProjectionExpression"}) {
      if (JsonTextAt(JsonAt(described, "FilterSpecification"), part).empty()) continue;
      return UnusableExport(
          absl::StrCat(arn, " has a ", part,
                       ", so it holds only a part of the table. Export the table without a filter, "
                       "or load this part with `ringctl import`"));
    }
  }
  return absl::OkStatus();
}

records::ReadBytes ExportLoad::ReadObject(const std::string& path) {
  return [this, name = path.substr(root_.size()), offset = uint64_t{0},
          etag = std::string()]() mutable -> absl::StatusOr<std::string> {
    if (offset % kExportRangeBytes != 0) return std::string();  // the last range was short
    for (const Instant began = SystemClock().Now();; WaitBeforeAttempt(3)) {
      absl::StatusOr<std::string> bytes = bucket_->GetRange(name, offset, kExportRangeBytes, &etag);
      if (bytes.ok()) offset += bytes->size();
      if (!absl::IsUnavailable(bytes.status()) ||
          WaiterElapsed(began, SystemClock().Now()) > kOutageMax)
        return bytes;
    }
  };
}

// Without a partition key, the reader takes every line for an envelope, as an export has it.
absl::Status ExportLoad::Load(const DataFile& file, CopyTarget& target,
                              const CopyWorkers& workers) {
  uint64_t bytes_read = 0;
  const auto reader =
      records::OpenRecords(file.Checked(bucket_ != nullptr ? ReadObject(file.path)
                                                           : ReadFileBytes(file.path, &bytes_read)),
                           {});
  RETURN_IF_ERROR(ExportError(reader.status(), file.path));
  std::vector<BatchEntry> entries;
  for (uint64_t count = 0, bytes = 0; !workers.has_failed(); ++count) {
    absl::StatusOr<std::optional<records::Record>> next = (*reader)->Next();
    RETURN_IF_ERROR(ExportError(next.status(), file.path));
    if (!next->has_value()) {
      RETURN_IF_ERROR(ExportError(file.CheckCount(count), file.path));
      return target.Write(std::move(entries));
    }
    records::Record& record = **next;
    if (!record.item.ok())
      return ExportError(record.item.status(), absl::StrCat(file.path, ":", record.line));
    bytes += model::ItemBytes(*record.item);
    entries.push_back({record.deletes ? BatchEntry::Kind::kDelete : BatchEntry::Kind::kPut,
                       *std::move(record.item)});
    if (bytes < kExportBatchBytes && entries.size() < kExportBatchItemsMax) continue;
    RETURN_IF_ERROR(target.Write(std::exchange(entries, {})));
    bytes = 0;
  }
  return MakeError(ErrorKind::kUnavailable, "another file of the export has failed");
}

absl::Status ExportLoad::Run(CopyTarget& target, CopyProgress& progress, CopyWorkers& workers) {
  const std::vector<CopyPosition> segments = progress.segments();
  if (segments.size() != std::max<size_t>(files(), 1))
    return UnusableExport("it has other files than when the copy began");
  if (files() == 0) progress.SetSegment(0, {.is_done = true});
  for (size_t first = 0, end = 0; first < files(); first = end) {
    while (end < files() && set_.files[end].stage == set_.files[first].stage) ++end;
    const auto load = [&](size_t number) {
      if (segments[first + number].is_done) return absl::OkStatus();
      RETURN_IF_ERROR(Load(set_.files[first + number], target, workers));
      progress.SetSegment(first + number, {.is_done = true});
      return progress.Save(std::chrono::seconds(1));
    };
    RETURN_IF_ERROR(workers.Run(end - first, load));
    // A resumed copy must not repeat a stage over a later one.
    RETURN_IF_ERROR(progress.Save());
  }
  return absl::OkStatus();
}

}  // namespace ringleader::ctl

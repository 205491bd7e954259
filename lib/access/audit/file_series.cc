#include "access/audit/file_series.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "access/audit/fair_eviction.h"
#include "common/base/status.h"

namespace ringleader::access {
namespace {

constexpr absl::string_view kSeriesSuffix = ".jsonl";
constexpr uint64_t kFilesPerSeries = 8;

// Returns 0 if the file does not belong to the series.
uint64_t FileNumber(absl::string_view path, absl::string_view name) {
  absl::string_view file = path.substr(path.rfind('/') + 1);
  uint64_t number = 0;
  const bool belongs = absl::ConsumePrefix(&file, name) && absl::ConsumePrefix(&file, "-") &&
                       absl::ConsumeSuffix(&file, kSeriesSuffix) && absl::SimpleAtoi(file, &number);
  return belongs ? number : 0;
}

}  // namespace

absl::StatusOr<std::vector<std::string>> ListSeries(FileSystem& file_system,
                                                    const std::string& directory,
                                                    absl::string_view name) {
  ASSIGN_OR_RETURN(const std::vector<std::string> files, file_system.List(directory));
  std::vector<std::string> paths;
  for (const std::string& file : files) {
    if (FileNumber(file, name) != 0) paths.push_back(JoinPath(directory, file));
  }
  return paths;
}

FileSeries::FileSeries(FileSystem& file_system, std::string directory, absl::string_view name,
                       uint64_t bytes_max, bool is_fair)
    : file_system_(file_system),
      directory_(std::move(directory)),
      name_(name),
      bytes_max_(bytes_max),
      file_bytes_max_(std::min(bytes_max / kFilesPerSeries, kAuditFileBytesMax)),
      is_fair_(is_fair) {}

absl::Status FileSeries::Append(absl::string_view lines, bool syncs) {
  if (file_ == nullptr || file_bytes_ >= file_bytes_max_) RETURN_IF_ERROR(StartFile());
  absl::Status status = Write(lines, syncs);
  if (status.ok()) {
    file_bytes_ += lines.size();
    return status;
  }
  file_ = nullptr;
  // Retries on a full disk must not pile up useless files.
  if (file_bytes_ == 0) status.Update(file_system_.RemoveFile(path_));
  return status;
}

absl::Status FileSeries::Write(absl::string_view lines, bool syncs) {
  RETURN_IF_ERROR(file_->Append(lines));
  if (!syncs) return file_->Flush();
  RETURN_IF_ERROR(file_->Sync());
  return file_bytes_ == 0 ? file_system_.SyncDirectory(directory_) : absl::OkStatus();
}

absl::Status FileSeries::MakeRoom(const std::vector<std::string>& paths) {
  uint64_t bytes = file_bytes_max_;
  for (auto path = paths.rbegin(); path != paths.rend(); ++path) {
    ASSIGN_OR_RETURN(const uint64_t size, file_system_.FileSize(*path));
    bytes += size;
    if (bytes > bytes_max_ && !is_fair_) RETURN_IF_ERROR(file_system_.RemoveFile(*path));
  }
  if (bytes <= bytes_max_ || !is_fair_) return absl::OkStatus();
  // Eviction reads the whole series, so it frees an eighth of it however large that is.
  ASSIGN_OR_RETURN(
      const uint64_t evicted,
      EvictFairly(file_system_, paths, bytes_max_ - bytes_max_ / kFilesPerSeries, file_bytes_max_));
  evicted_ += evicted;
  return absl::OkStatus();
}

absl::Status FileSeries::StartFile() {
  file_ = nullptr;
  file_bytes_ = 0;
  RETURN_IF_ERROR(CreateDirectories(file_system_, directory_));
  ASSIGN_OR_RETURN(const std::vector<std::string> paths,
                   ListSeries(file_system_, directory_, name_));
  RETURN_IF_ERROR(MakeRoom(paths));
  const uint64_t number = paths.empty() ? 1 : FileNumber(paths.back(), name_) + 1;
  path_ = JoinPath(directory_,
                   absl::StrCat(name_, "-", absl::Dec(number, absl::kZeroPad8), kSeriesSuffix));
  ASSIGN_OR_RETURN(file_, file_system_.OpenForWrite(path_, WriteMode::kCreate));
  return absl::OkStatus();
}

}  // namespace ringleader::access

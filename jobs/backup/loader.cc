#include "jobs/backup/loader.h"

#include <algorithm>
#include <map>
#include <utility>

#include "client/errors.h"
#include "common/base/status.h"

namespace ringleader::backup {
namespace {

constexpr size_t kLoadWritesMax = 4096;
// Outlasts several elections, because a write without an answer costs the whole restore.
constexpr uint32_t kLoadTimeoutMs = 30'000;

}  // namespace

data::v1::Request LoadRequest(uint64_t table) {
  data::v1::Request request;
  request.set_table_id(table);
  request.set_timeout_ms(kLoadTimeoutMs);
  return request;
}

absl::Status CheckLoadable(BlockingRouter& router, uint64_t table) {
  data::v1::Request scan;
  scan.set_table_id(table);
  scan.mutable_scan()->set_count_only(true);
  return router.Execute(std::move(scan)).status();
}

Loader::Loader(BlockingRouter& router, BackupFiles& files, v1::Manifest manifest, int64_t time_us,
               uint64_t table)
    : router_(router),
      files_(files),
      manifest_(std::move(manifest)),
      time_us_(time_us),
      table_(table) {
  for (int i = 0; i < manifest_.files_size(); ++i) {
    if (manifest_.files(i).first_us() <= time_us_) sources_.push_back({i, false});
  }
  for (int i = manifest_.files_size() - 1; i >= 0; --i) {
    if (manifest_.files(i).overlaps_scan() && manifest_.files(i).last_us() > time_us_)
      sources_.push_back({i, true});
  }
}

double Loader::progress() const {
  const size_t done = next_source_ - (writes_.empty() ? 0 : 1);
  return sources_.empty() ? 0 : static_cast<double>(done) / static_cast<double>(sources_.size());
}

void Loader::AddWrite(const std::string& key, std::string item) {
  data::v1::Request& write = writes_.emplace_back(LoadRequest(table_));
  if (item.empty()) {
    write.mutable_delete_()->set_key(key);
  } else {
    write.mutable_put()->set_item(std::move(item));
  }
}

absl::Status Loader::ReadNextFile() {
  const Source source = sources_[next_source_];
  ASSIGN_OR_RETURN(v1::DataFile data, files_.ReadData(manifest_, manifest_.files(source.file)));
  ++next_source_;
  for (std::string& item : *data.mutable_items()) AddWrite("", std::move(item));
  std::map<std::string, std::string> items;  // empty: deleted
  for (const v1::DataFile::Change& change : data.changes()) {
    const data::v1::ChangeRecord& record = change.record();
    if (!source.undoes && record.time_us() <= time_us_) items[record.key()] = record.new_item();
    if (source.undoes && record.time_us() > time_us_ && change.overlaps_scan())
      items.try_emplace(record.key(), record.old_item());
  }
  for (auto& [key, item] : items) AddWrite(key, std::move(item));
  return absl::OkStatus();
}

absl::StatusOr<bool> Loader::Step() {
  if (!has_table_) RETURN_IF_ERROR(CheckLoadable(router_, table_));
  has_table_ = true;
  if (writes_.empty() && next_source_ == sources_.size()) return true;
  if (writes_.empty()) RETURN_IF_ERROR(ReadNextFile());
  const auto first =
      writes_.end() - static_cast<std::ptrdiff_t>(std::min(writes_.size(), kLoadWritesMax));
  absl::Status failure;
  for (const data::v1::Response& response : router_.ExecuteAll({first, writes_.end()})) {
    if (response.error() == data::v1::ERROR_NONE) continue;
    if (response.error() == data::v1::ERROR_VALIDATION)
      return absl::DataLossError(response.message());
    failure = client::StatusOfResponse(response);
    if (absl::IsUnknown(failure)) break;
  }
  RETURN_IF_ERROR(failure);
  writes_.erase(first, writes_.end());
  return false;
}

}  // namespace ringleader::backup

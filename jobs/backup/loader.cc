#include "jobs/backup/loader.h"

#include <algorithm>
#include <map>
#include <utility>

#include "client/calls/errors.h"
#include "client/routing/request_key.h"
#include "client/routing/write_sessions.h"
#include "common/base/crc32c.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "jobs/backup/backup_catalog.h"

namespace ringleader::backup {
namespace {

constexpr size_t kLoadFilesMax = 4;
// All writes may have one partition key, and the router delays those beyond its session's limit.
constexpr size_t kOutstandingWritesMax = client::WriteSessions::kOpenMax;
constexpr uint32_t kFencedLoadTimeoutMs = 5000;
// Outlasts several elections, because without a fence a write without an answer costs the whole
// restore.
constexpr uint32_t kUnfencedLoadTimeoutMs = 30'000;

uint32_t HashOfFiles(const v1::Manifest& manifest, int count) {
  std::string names;
  for (int i = 0; i < count; ++i) names += manifest.files(i).name();
  return crc32c::Value(names);
}

// Returns each write's token and index, in ascending order. The router refuses an invalid key.
std::vector<std::pair<model::Token, size_t>> RingOrder(const std::vector<data::v1::Request>& writes,
                                                       const model::TableSchema& schema) {
  std::vector<std::pair<model::Token, size_t>> order;
  order.reserve(writes.size());
  for (const data::v1::Request& write : writes) {
    const auto token = client::TokenOfRequest(write, schema);
    order.emplace_back(token.ok() ? token->value_or(0) : 0, order.size());
  }
  std::ranges::sort(order);
  return order;
}

}  // namespace

absl::StatusOr<std::vector<data::v1::Response>> WriteAll(BlockingRouter& router,
                                                         const LoadTarget& target,
                                                         std::vector<data::v1::Request> writes) {
  const auto order = RingOrder(writes, target.schema);
  std::vector<data::v1::Request> sorted;
  sorted.reserve(writes.size());
  for (const auto& [token, index] : order) {
    data::v1::Request& write = sorted.emplace_back(std::move(writes[index]));
    write.set_table_id(target.table);
    write.set_load_fence(target.fence);
    write.set_timeout_ms(target.fence != 0 ? kFencedLoadTimeoutMs : kUnfencedLoadTimeoutMs);
  }
  ASSIGN_OR_RETURN(std::vector<data::v1::Response> responses,
                   router.ExecuteAll(std::move(sorted), kOutstandingWritesMax));
  absl::Status failure;
  for (const data::v1::Response& response : responses) {
    if (response.error() == data::v1::ERROR_NONE || response.error() == data::v1::ERROR_VALIDATION)
      continue;
    if (absl::IsUnknown(client::StatusOfResponse(response)))
      return absl::UnknownError(response.message());
    failure = absl::UnavailableError(response.message());
  }
  RETURN_IF_ERROR(failure);
  std::vector<data::v1::Response> by_write(responses.size());
  for (size_t i = 0; i < order.size(); ++i) by_write[order[i].second] = std::move(responses[i]);
  return by_write;
}

// Another cluster may have replaced files that it had not committed. The same items are then loaded
// again, from the new files.
Loader::Loader(const JobContext& context, v1::Manifest manifest, const v1::Load& load)
    : context_(context), manifest_(std::move(manifest)), time_us_(load.time_us()) {
  const auto saved = static_cast<int>(load.files());
  const bool resumes = saved != 0 && saved <= manifest_.files_size() &&
                       HashOfFiles(manifest_, saved) == load.files_hash();
  files_ = resumes ? saved : manifest_.files_size();
  files_hash_ = HashOfFiles(manifest_, files_);
  for (int i = 0; i < files_; ++i) {
    if (manifest_.files(i).first_us() <= time_us_) sources_.push_back({i, false});
  }
  for (int i = files_ - 1; i >= 0; --i) {
    if (manifest_.files(i).overlaps_scan() && manifest_.files(i).last_us() > time_us_)
      sources_.push_back({i, true});
  }
  if (!resumes) return;
  RARE_BRANCH("jobs: a restore resumes");
  finished_sources_ = next_source_ =
      std::min<size_t>(load.sources() + (MUTANT("resume-skips") ? 1 : 0), sources_.size());
}

void Loader::Save(v1::Job& job) const {
  v1::Load& load = *job.mutable_load();
  load.set_files(static_cast<uint32_t>(files_));
  load.set_files_hash(files_hash_);
  load.set_sources(static_cast<uint32_t>(finished_sources_));
}

double Loader::progress() const {
  if (sources_.empty()) return 0;
  return static_cast<double>(finished_sources_) / static_cast<double>(sources_.size());
}

void Loader::AddWrite(const std::string& key, std::string item) {
  data::v1::Request& write = writes_.emplace_back();
  if (item.empty()) {
    write.mutable_delete_()->set_key(key);
  } else {
    write.mutable_put()->set_item(std::move(item));
  }
}

absl::Status Loader::ReadNextFile() {
  const Source source = sources_[next_source_];
  const v1::Manifest::File& file = manifest_.files(source.file);
  absl::StatusOr<v1::DataFile> read = context_.files.ReadData(manifest_, file);
  if (absl::IsDataLoss(read.status()))
    RETURN_IF_ERROR(context_.backups.ReportBadFile(manifest_, file, read.status().message()));
  ASSIGN_OR_RETURN(v1::DataFile data, std::move(read));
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

bool Loader::HasScannedItems(size_t source) const {
  return source < sources_.size() && !manifest_.files(sources_[source].file).has_changes();
}

// Only the files of the scan can be written together, because no item occurs in two of them.
absl::Status Loader::ReadFiles() {
  do {
    RETURN_IF_ERROR(ReadNextFile());
  } while (HasScannedItems(next_source_ - 1) && HasScannedItems(next_source_) &&
           next_source_ - finished_sources_ < kLoadFilesMax && writes_.size() < kLoadWritesMax);
  return absl::OkStatus();
}

absl::StatusOr<bool> Loader::Step(const LoadTarget& target) {
  if (writes_.empty() && next_source_ == sources_.size()) return true;
  if (writes_.empty()) RETURN_IF_ERROR(ReadFiles());
  const auto first =
      writes_.end() - static_cast<std::ptrdiff_t>(std::min(writes_.size(), kLoadWritesMax));
  ASSIGN_OR_RETURN(const std::vector<data::v1::Response> responses,
                   WriteAll(context_.router, target, {first, writes_.end()}));
  for (const data::v1::Response& response : responses) {
    if (response.error() != data::v1::ERROR_NONE) return absl::DataLossError(response.message());
  }
  writes_.erase(first, writes_.end());
  if (writes_.empty()) finished_sources_ = next_source_;
  return finished_sources_ == sources_.size();
}

}  // namespace ringleader::backup

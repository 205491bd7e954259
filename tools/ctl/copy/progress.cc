#include "ctl/copy/progress.h"

#include <simdjson.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/env/file_system.h"
#include "ctl/copy/source.h"
#include "model/json/writer.h"
#include "ringleader/error.h"

namespace ringleader::ctl {
namespace {

constexpr uint64_t kProgressBytesMax = 256 << 20;

absl::Status ProgressFileError(const absl::Status& status) {
  if (status.ok()) return status;
  return MakeError(ErrorKind::kUnavailable,
                   absl::StrCat("the file of --state: ", status.message()));
}

}  // namespace

CopyProgress::CopyProgress(std::string path, std::string source, std::string target,
                           size_t segments, int64_t began_at)
    : path_(std::move(path)),
      source_(std::move(source)),
      target_(std::move(target)),
      began_at_(began_at),
      segments_(segments),
      complete_at_(began_at),
      saved_(SystemClock().Now()) {}

absl::Status CopyProgress::Resume() {
  if (path_.empty()) return absl::OkStatus();
  const absl::StatusOr<std::string> json = ReadFile(PosixFileSystem(), path_, kProgressBytesMax);
  if (!json.ok())
    return absl::IsNotFound(json.status()) ? absl::OkStatus() : ProgressFileError(json.status());
  simdjson::dom::parser parser;
  if (JsonAt(*json, "version") != "1" || JsonListAt(*json, "segments").empty() ||
      parser.parse(*json).error() != simdjson::SUCCESS) {
    return MakeError(
        ErrorKind::kValidation,
        absl::StrCat(path_, " is not the state of a copy; name another file with --state"));
  }
  if (JsonTextAt(*json, "target") != target_) return absl::OkStatus();
  if (JsonTextAt(*json, "source") != source_) {
    return MakeError(ErrorKind::kValidation,
                     absl::StrCat(path_,
                                  " belongs to another source table or stream, so changes may "
                                  "be missing; delete the target table and copy it again"));
  }
  MutexLock lock(mutex_);
  complete_at_ = static_cast<int64_t>(JsonNumberAt(*json, "complete_at"));
  is_resumed_ = true;
  began_at_ = static_cast<int64_t>(JsonNumberAt(*json, "began_at"));
  was_empty_ = JsonAt(*json, "was_empty") == "true";
  for (const absl::string_view index : JsonListAt(*json, "dropped_indexes"))
    dropped_indexes_.insert(JsonText(index));
  segments_.clear();
  for (const absl::string_view segment : JsonListAt(*json, "segments"))
    segments_.push_back({std::string(JsonAt(segment, "after")), JsonAt(segment, "done") == "true"});
  for (const absl::string_view shard : JsonListAt(*json, "shards"))
    shards_[JsonTextAt(shard, "id")] = {JsonTextAt(shard, "after"),
                                        JsonAt(shard, "done") == "true"};
  return absl::OkStatus();
}

absl::Status CopyProgress::Save(Duration age_max) {
  MutexLock lock(mutex_);
  if (path_.empty() || WaiterElapsed(saved_, SystemClock().Now()) < age_max)
    return absl::OkStatus();
  saved_ = SystemClock().Now();
  model::JsonWriter json;
  json.Integer("version", 1).Text("source", source_).Text("target", target_);
  json.Integer("complete_at", complete_at_).Array("segments");
  for (const CopyPosition& position : segments_) {
    json.Object().Raw("after", position.after.empty() ? "null" : position.after);
    json.Boolean("done", position.is_done).End();
  }
  json.End().Array("shards");
  for (const auto& [id, position] : shards_) {
    json.Object().Text("id", id).Text("after", position.after);
    json.Boolean("done", position.is_done).End();
  }
  json.End().Integer("began_at", began_at_).Boolean("was_empty", was_empty_);
  json.Array("dropped_indexes");
  for (const std::string& index : dropped_indexes_) json.Text(index);
  return ProgressFileError(ReplaceFile(PosixFileSystem(), path_, json.Line(), Readers::kOwner));
}

absl::Status CopyProgress::Remove() {
  return path_.empty() ? absl::OkStatus() : ProgressFileError(PosixFileSystem().RemoveFile(path_));
}

std::vector<CopyPosition> CopyProgress::segments() const {
  MutexLock lock(mutex_);
  return segments_;
}

void CopyProgress::SetSegment(size_t segment, CopyPosition position) {
  MutexLock lock(mutex_);
  segments_.at(segment) = std::move(position);
}

CopyPosition CopyProgress::shard(const std::string& id) const {
  MutexLock lock(mutex_);
  const auto found = shards_.find(id);
  return found == shards_.end() ? CopyPosition() : found->second;
}

void CopyProgress::SetShard(const std::string& id, CopyPosition position) {
  MutexLock lock(mutex_);
  shards_[id] = std::move(position);
}

int64_t CopyProgress::complete_at() const {
  MutexLock lock(mutex_);
  return complete_at_;
}

void CopyProgress::RaiseCompleteAt(int64_t seconds) {
  MutexLock lock(mutex_);
  complete_at_ = std::max(complete_at_, seconds);
}

std::set<std::string> CopyProgress::dropped_indexes() const {
  MutexLock lock(mutex_);
  return dropped_indexes_;
}

void CopyProgress::SetDropped(const std::string& index, bool is_dropped) {
  MutexLock lock(mutex_);
  dropped_indexes_.erase(index);
  if (is_dropped) dropped_indexes_.insert(index);
}

}  // namespace ringleader::ctl

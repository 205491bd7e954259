#include "ctl/repair/bulk_state.h"

#include <array>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/base/coding.h"
#include "common/base/status.h"
#include "common/env/file_replacement.h"
#include "ctl/copy/source.h"
#include "model/json/writer.h"
#include "ringleader/error.h"

namespace ringleader::ctl {
namespace {

constexpr size_t kBulkKeysChunkBytes = 256 << 10;
constexpr uint64_t kBulkProgressBytesMax = 1 << 20;

constexpr auto kBulkNumbers = std::to_array<std::pair<const char*, uint64_t BulkProgress::*>>(
    {{"matched", &BulkProgress::matched},
     {"saved_bytes", &BulkProgress::saved_bytes},
     {"changed", &BulkProgress::changed},
     {"skipped", &BulkProgress::skipped},
     {"failed", &BulkProgress::failed},
     {"unknown", &BulkProgress::unknown},
     {"offset", &BulkProgress::offset},
     {"session", &BulkProgress::session},
     {"wave", &BulkProgress::wave},
     {"sent_s", &BulkProgress::sent_s}});
constexpr auto kBulkTexts = std::to_array<std::pair<const char*, std::string BulkProgress::*>>(
    {{"statement", &BulkProgress::statement},
     {"identity", &BulkProgress::identity},
     {"save_path", &BulkProgress::save_path},
     {"round", &BulkProgress::round},
     {"sender", &BulkProgress::sender}});

absl::Status DamagedBulkState(const std::string& folder) {
  return MakeError(
      ErrorKind::kValidation,
      absl::StrCat("the folder ", folder, " is damaged, or is not the state of a bulk ",
                   "change of this release; check the table, and delete that folder"));
}

}  // namespace

absl::Status BulkState::Lock() {
  absl::StatusOr<std::unique_ptr<FileLock>> lock = files_.Lock(JoinPath(folder_, "lock"));
  if (absl::IsUnavailable(lock.status()))
    return MakeError(ErrorKind::kConflict, "another command is working with the folder " + folder_);
  ASSIGN_OR_RETURN(lock_, std::move(lock));
  return absl::OkStatus();
}

absl::Status BulkState::ParseProgress(const std::string& json) {
  bool is_intact = JsonAt(json, "version") == "1";
  for (const auto& [name, member] : kBulkNumbers)
    is_intact &= absl::SimpleAtoi(JsonAt(json, name), &(progress_.*member));
  for (const auto& [name, member] : kBulkTexts) {
    is_intact &= !JsonAt(json, name).empty();
    progress_.*member = JsonTextAt(json, name);
  }
  is_intact &= progress_.round.find_first_not_of({kWriteUnsent, kWriteOpen, kWriteEnded}) ==
               std::string::npos;
  return is_intact ? absl::OkStatus() : DamagedBulkState(folder_);
}

absl::Status BulkState::OpenFiles() {
  ASSIGN_OR_RETURN(keys_, files_.OpenForRead(JoinPath(folder_, "keys")));
  if (progress_.save_path.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const uint64_t size, files_.FileSize(progress_.save_path));
  if (size < progress_.saved_bytes) {
    return MakeError(ErrorKind::kValidation,
                     progress_.save_path + " has lost some of the old items; put that file back");
  }
  ASSIGN_OR_RETURN(save_file_, files_.OpenForWrite(progress_.save_path, WriteMode::kAppend));
  return absl::OkStatus();
}

absl::StatusOr<bool> BulkState::Resume() {
  const std::string path = JoinPath(folder_, "progress");
  ASSIGN_OR_RETURN(const bool exists, files_.Exists(path));
  if (!exists) return false;
  RETURN_IF_ERROR(Lock());
  ASSIGN_OR_RETURN(const std::string json, ReadFile(files_, path, kBulkProgressBytesMax));
  RETURN_IF_ERROR(ParseProgress(json));
  RETURN_IF_ERROR(OpenFiles());
  return true;
}

absl::Status BulkState::Create(records::ScratchFile& keys) {
  RETURN_IF_ERROR(CreateDirectories(files_, folder_));
  RETURN_IF_ERROR(Lock());
  ASSIGN_OR_RETURN(const bool is_taken, files_.Exists(JoinPath(folder_, "progress")));
  if (is_taken)
    return MakeError(ErrorKind::kConflict, "another command has begun in the folder " + folder_);
  ASSIGN_OR_RETURN(const auto file,
                   FileReplacement::Begin(files_, JoinPath(folder_, "keys"), Readers::kOwner));
  for (uint64_t offset = 0; offset < keys.end();) {
    ASSIGN_OR_RETURN(const std::string key, keys.Read(offset));
    std::string record;
    PutFixed32(static_cast<uint32_t>(key.size()), record);
    RETURN_IF_ERROR(file->Append(record.append(key)));
  }
  RETURN_IF_ERROR(file->Commit());
  if (!progress_.save_path.empty())
    RETURN_IF_ERROR(ReplaceFile(files_, progress_.save_path, "", Readers::kAnyone));
  return OpenFiles();
}

absl::StatusOr<std::vector<std::string>> BulkState::ReadKeys(size_t count_max) {
  std::string chunk(kBulkKeysChunkBytes, '\0');
  ASSIGN_OR_RETURN(const size_t size, keys_->Read(progress_.offset, absl::MakeSpan(chunk)));
  std::vector<std::string> keys;
  for (size_t at = 0; keys.size() < count_max && at + sizeof(uint32_t) <= size;) {
    const size_t length = LoadFixed32(chunk.data() + at);
    at += sizeof(uint32_t) + length;
    if (at <= size) keys.push_back(chunk.substr(at - length, length));
  }
  if (keys.empty() || keys.size() < progress_.round.size()) return DamagedBulkState(folder_);
  return keys;
}

void BulkState::EndRound(const std::vector<std::string>& keys) {
  for (const std::string& key : keys) progress_.offset += sizeof(uint32_t) + key.size();
  progress_.round.clear();
}

// A killed command may have left items after `saved_bytes`. Their writes are open, and return them
// again.
absl::Status BulkState::Save() {
  if (!old_items_.empty()) {
    RETURN_IF_ERROR(save_file_->Truncate(progress_.saved_bytes));
    RETURN_IF_ERROR(save_file_->WriteAt(progress_.saved_bytes, {old_items_}));
    RETURN_IF_ERROR(save_file_->Sync());
    progress_.saved_bytes += std::exchange(old_items_, {}).size();
  }
  model::JsonWriter json;
  json.Integer("version", 1);
  for (const auto& [name, member] : kBulkTexts) json.Text(name, progress_.*member);
  for (const auto& [name, member] : kBulkNumbers)
    json.Integer(name, static_cast<int64_t>(progress_.*member));
  return ReplaceFile(files_, JoinPath(folder_, "progress"), json.Line(), Readers::kOwner);
}

// The user may have named a folder that has other files too.
absl::Status BulkState::Remove() {
  for (const char* const name : {"progress", "keys", "lock"}) {
    const absl::Status removed = files_.RemoveFile(JoinPath(folder_, name));
    if (!absl::IsNotFound(removed)) RETURN_IF_ERROR(removed);
  }
  files_.RemoveDirectory(folder_).IgnoreError();
  return absl::OkStatus();
}

}  // namespace ringleader::ctl

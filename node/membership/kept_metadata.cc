#include "node/membership/kept_metadata.h"

#include <utility>

#include "common/base/checksummed.h"
#include "common/base/coding.h"
#include "common/base/logging.h"
#include "common/base/status.h"

namespace ringleader {
namespace {

constexpr char kCopyFormat = 1;
constexpr uint64_t kCopyFileBytesMax = 65 << 20;

std::string EncodeCopy(const google::protobuf::MessageLite& copy) {
  std::string bytes(1, kCopyFormat);
  copy.AppendToString(&bytes);
  return AddChecksum(std::move(bytes));
}

bool DecodeCopy(absl::string_view bytes, google::protobuf::MessageLite& copy) {
  const auto checked = StripChecksum(bytes, 1);
  return checked.has_value() && checked->front() == kCopyFormat &&
         copy.ParseFromArray(checked->data() + 1, static_cast<int>(checked->size() - 1));
}

}  // namespace

KeptMetadata::KeptMetadata(FileSystem& file_system, const std::string& directory)
    : file_system_(file_system),
      path_(JoinPath(directory, "metadata-copy")),
      changes_path_(JoinPath(directory, "metadata-changes")) {
  const absl::StatusOr<std::string> bytes = ReadFile(file_system_, path_, kCopyFileBytesMax);
  if (absl::IsNotFound(bytes.status())) return;
  if (!bytes.ok() || !DecodeCopy(*bytes, copy_)) {
    copy_.Clear();
    LogWarning(path_, " is unreadable; the coordinators will send a new copy");
    return;
  }
  const std::string records = ReadFile(file_system_, changes_path_, kCopyFileBytesMax).value_or("");
  Decoder decoder(records);
  for (coordinator::v1::CopyChange change; DecodeCopy(decoder.LengthPrefixed(), change);)
    Extend(change);
}

bool KeptMetadata::Extend(const coordinator::v1::CopyChange& change) {
  if (change.from().leadership() != copy_.stamp().leadership() ||
      change.from().revision() != copy_.stamp().revision())
    return false;
  *copy_.add_changes() = change;
  copy_.mutable_stamp()->set_revision(change.revision());
  return true;
}

void KeptMetadata::TakeChanges(
    const google::protobuf::RepeatedPtrField<coordinator::v1::CopyChange>& changes) {
  std::string records;
  for (const coordinator::v1::CopyChange& change : changes) {
    if (Extend(change)) PutLengthPrefixed(EncodeCopy(change), records);
  }
  if (!records.empty() && (!may_append_ || !Append(records).ok())) StoreWhole();
}

absl::Status KeptMetadata::Append(const std::string& records) {
  if (changes_ == nullptr) {
    ASSIGN_OR_RETURN(changes_, file_system_.OpenForWrite(changes_path_, WriteMode::kTruncate));
    RETURN_IF_ERROR(file_system_.SyncDirectory(ParentPath(changes_path_)));
  }
  RETURN_IF_ERROR(changes_->Append(records));
  return changes_->Sync();
}

std::vector<std::string> KeptMetadata::coordinators() const {
  if (distrusts_coordinators_) return {};
  return {copy_.coordinators().begin(), copy_.coordinators().end()};
}

void KeptMetadata::Take(const coordinator::v1::MetadataCopy& copy) {
  if (copy.stamp().revision() < copy_.stamp().revision()) return;
  const bool was_distrusted = std::exchange(distrusts_coordinators_, false);
  if (copy.stamp().revision() == copy_.stamp().revision() && !was_distrusted) return;
  copy_ = copy;
  StoreWhole();
}

void KeptMetadata::StoreWhole() {
  changes_ = nullptr;
  const absl::Status stored = ReplaceFile(file_system_, path_, EncodeCopy(copy_));
  may_append_ = stored.ok();
  if (stored.ok()) file_system_.RemoveFile(changes_path_).IgnoreError();
  if (std::exchange(is_stored_, stored.ok()) && !stored.ok())
    LogWarning("the copy of the metadata cannot be stored: ", stored.ToString());
}

}  // namespace ringleader

#include "node/membership/kept_metadata.h"

#include <utility>

#include "common/base/coding.h"
#include "common/base/crc32c.h"
#include "common/base/logging.h"

namespace ringleader {
namespace {

constexpr char kCopyFormat = 1;
constexpr uint64_t kCopyFileBytesMax = 65 << 20;
constexpr size_t kCopyChecksumBytes = 4;

bool DecodeCopy(absl::string_view bytes, coordinator::v1::MetadataCopy& copy) {
  if (bytes.size() <= kCopyChecksumBytes || bytes.front() != kCopyFormat) return false;
  const absl::string_view checked = bytes.substr(0, bytes.size() - kCopyChecksumBytes);
  return LoadFixed32(bytes.data() + checked.size()) == crc32c::Value(checked) &&
         copy.ParseFromArray(checked.data() + 1, static_cast<int>(checked.size() - 1));
}

}  // namespace

KeptMetadata::KeptMetadata(FileSystem& file_system, const std::string& directory)
    : file_system_(file_system), path_(JoinPath(directory, "metadata-copy")) {
  const absl::StatusOr<std::string> bytes = ReadFile(file_system_, path_, kCopyFileBytesMax);
  if (absl::IsNotFound(bytes.status()) || (bytes.ok() && DecodeCopy(*bytes, copy_))) return;
  copy_.Clear();
  LogWarning(path_, " is unreadable; the coordinators will send a new copy");
}

void KeptMetadata::Take(const coordinator::v1::MetadataCopy& copy) {
  if (copy.stamp().revision() <= copy_.stamp().revision()) return;
  copy_ = copy;
  std::string bytes(1, kCopyFormat);
  copy_.AppendToString(&bytes);
  PutFixed32(crc32c::Value(bytes), bytes);
  const absl::Status stored = ReplaceFile(file_system_, path_, bytes);
  if (std::exchange(is_stored_, stored.ok()) && !stored.ok())
    LogWarning("the copy of the metadata cannot be stored: ", stored.ToString());
}

}  // namespace ringleader

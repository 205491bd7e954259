// The steps of opening a log that concern encryption. The empty file `encrypted` records that no
// segment holds a plain payload.
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/encryption/encrypted_file_system.h"
#include "replication/log/log_implementation.h"

namespace ringleader::replication {
namespace {

constexpr absl::string_view kEncryptedMarkName = "encrypted";

}  // namespace

absl::Status LogImplementation::FindCipher() {
  if (const Keyring* keyring = KeyringOf(file_system_)) {
    cipher_ = std::make_unique<EntryCipher>(*keyring);
  } else if (file_system_.Exists(JoinPath(directory_, kEncryptedMarkName)).value_or(false)) {
    return absl::FailedPreconditionError("it is encrypted: give --master-keys");
  }
  return absl::OkStatus();
}

// Opening began a new segment, and copying an entry encrypts it. So it is enough to copy every live
// entry out of the older segments, which then are removed as usual.
absl::Status LogImplementation::EncryptOlderSegments() {
  if (cipher_ == nullptr) return absl::OkStatus();
  const std::string mark = JoinPath(directory_, kEncryptedMarkName);
  ASSIGN_OR_RETURN(const bool is_done, file_system_.Exists(mark));
  if (is_done) return absl::OkStatus();
  uint64_t last_plain = 0;
  {
    MutexLock lock(mutex_);
    last_plain = rewrite_through_ = segments_.rbegin()->first - 1;
  }
  while (RewriteIsDue()) RETURN_IF_ERROR(Reclaim(options_.segment_bytes / 4).status());
  RETURN_IF_ERROR(Write({}));
  {
    MutexLock lock(mutex_);
    if (segments_.begin()->first <= last_plain) {
      return absl::InternalError("its unencrypted segments cannot be removed");
    }
  }
  RETURN_IF_ERROR(file_system_.SyncDirectory(directory_));
  return ReplaceFile(file_system_, mark, "");
}

}  // namespace ringleader::replication

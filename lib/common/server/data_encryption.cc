#include "common/server/data_encryption.h"

#include "absl/strings/str_cat.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/crypto/secure_random.h"
#include "common/encryption/open_directory.h"

namespace ringleader {
namespace {

constexpr Duration kMasterKeysRereadEvery = std::chrono::seconds(2);

absl::StatusOr<crypto::KeyList> ReadMasterKeys(const std::string& path) {
  absl::StatusOr<crypto::KeyList> keys = crypto::KeyList::Read(PosixFileSystem(), path);
  if (keys.ok()) return keys;
  return absl::FailedPreconditionError(absl::StrCat("--master-keys: ", keys.status().message()));
}

}  // namespace

absl::StatusOr<std::unique_ptr<DataEncryption>> DataEncryption::Open(
    const std::string& master_keys_path, const DataDirectory& directory) {
  std::unique_ptr<DataEncryption> encryption(new DataEncryption(master_keys_path));
  if (master_keys_path.empty()) {
    RETURN_IF_ERROR(CheckPlainDirectory(PosixFileSystem(), directory));
    return encryption;
  }
  ASSIGN_OR_RETURN(const crypto::KeyList keys, ReadMasterKeys(master_keys_path));
  ASSIGN_OR_RETURN(encryption->encrypted_, OpenEncryptedDirectory(PosixFileSystem(), directory,
                                                                  keys, crypto::SecureRandomBytes));
  return encryption;
}

AdminHost DataEncryption::Start(AdminHost host) {
  const Keyring* keyring = KeyringOf(file_system());
  if (keyring != nullptr) {
    executor_ = SystemThreads().Start("master-keys");
    executor_->Post([this] { FollowMasterKeys(); });
  }
  host.collect = [this, collect = std::move(host.collect), keyring](MetricSink& sink) {
    collect(sink);
    sink.Gauge("ringleader_master_key_number",
               "The master key that the data directory needs; 0 if it is not encrypted.",
               keyring == nullptr ? 0 : keyring->master_key_number());
    sink.Gauge(
        "ringleader_master_keys_failing",
        "1 while the file of master keys is unreadable, or lacks the key of the data directory.",
        is_failing_ ? 1 : 0);
  };
  return host;
}

void DataEncryption::FollowMasterKeys() {
  Keyring& keyring = encrypted_->keyring();
  const uint32_t before = keyring.master_key_number();
  const absl::StatusOr<crypto::KeyList> keys = ReadMasterKeys(master_keys_path_);
  const absl::Status rotated = keys.ok() ? keyring.Rotate(*keys) : keys.status();
  if (!rotated.ok() && rotated != last_error_) LogWarning(rotated.message());
  last_error_ = rotated;
  is_failing_ = !rotated.ok();
  if (keyring.master_key_number() != before) {
    LogInfo("the data directory now needs master key ", keyring.master_key_number());
  }
  executor_->PostAfter(kMasterKeysRereadEvery, [this] { FollowMasterKeys(); });
}

}  // namespace ringleader

// DataEncryption gives a server the file system for its data directory. With master keys that file
// system encrypts, and a background thread follows the key file, so that rotation needs no restart.
// Thread-safe.
#ifndef RINGLEADER_COMMON_SERVER_DATA_ENCRYPTION_H_
#define RINGLEADER_COMMON_SERVER_DATA_ENCRYPTION_H_

#include <atomic>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "common/encryption/encrypted_file_system.h"
#include "common/env/executor.h"
#include "common/server/admin_server.h"

namespace ringleader {

class DataEncryption {
 public:
  // An empty `master_keys_path` turns encryption off. Errors are those of OpenEncryptedDirectory
  // and CheckPlainDirectory; an unreadable key file is FAILED_PRECONDITION.
  static absl::StatusOr<std::unique_ptr<DataEncryption>> Open(const std::string& master_keys_path,
                                                              const DataDirectory& directory);

  // Lives as long as this object.
  FileSystem& file_system() { return encrypted_ != nullptr ? *encrypted_ : PosixFileSystem(); }

  // Starts following the key file. The process must hold the directory's lock by now. Returns
  // `host` with the metrics of the master key added.
  AdminHost Start(AdminHost host);
  // Must be called before the process releases the directory's lock.
  void Stop() {
    if (executor_ != nullptr) executor_->Stop();
  }

 private:
  explicit DataEncryption(std::string path) : master_keys_path_(std::move(path)) {}

  void FollowMasterKeys();

  const std::string master_keys_path_;
  std::unique_ptr<EncryptedFileSystem> encrypted_;
  std::atomic<bool> is_failing_ = false;
  absl::Status last_error_;             // the executor only
  std::unique_ptr<Executor> executor_;  // last, so that it stops first
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_SERVER_DATA_ENCRYPTION_H_

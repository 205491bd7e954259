// BackupFiles reads and writes the files of backups. A backup is a folder, named by its id, with a
// manifest and the data files that the manifest lists (docs/internals/backup.md).
//
// A missing or damaged data file is DATA_LOSS, and the message names it. Methods block.
#ifndef RINGLEADER_JOBS_BACKUP_BACKUP_FILES_H_
#define RINGLEADER_JOBS_BACKUP_BACKUP_FILES_H_

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "common/crypto/key_list.h"
#include "common/object_store/object_store.h"
#include "ringleader/backup/v1/backup.pb.h"

namespace ringleader::backup {

// Returns true for an id of the form that BackupId makes. Other text never reaches the store.
bool IsBackupId(absl::string_view id);
std::string BackupId(int64_t time_us, uint64_t request_id);

class BackupFiles {
 public:
  // Returns the master keys as they are now. Without this function, files are not encrypted.
  using ReadKeys = std::function<absl::StatusOr<crypto::KeyList>()>;

  // `store` must outlive the object.
  BackupFiles(ObjectStore& store, ReadKeys read_keys)
      : store_(store), read_keys_(std::move(read_keys)) {}

  absl::StatusOr<std::vector<std::string>> ListIds();
  // Returns NOT_FOUND if there is no such backup.
  absl::StatusOr<v1::Manifest> ReadManifest(const std::string& id);
  // Returns ABORTED if the stored manifest can restore a later time.
  absl::Status WriteManifest(const v1::Manifest& manifest);
  absl::StatusOr<v1::DataFile> ReadData(const v1::Manifest& manifest,
                                        const v1::Manifest::File& file);
  // Writes a new file whose name contains `writer`, and lists it in `manifest`.
  absl::Status AddData(const v1::DataFile& data, uint64_t writer, v1::Manifest* manifest);
  // Deletes the manifest first, so that no backup is listed without its files.
  absl::Status Remove(const std::string& id);

  // The records of imports and exports. Their ids have the same form as those of backups.
  absl::StatusOr<std::vector<std::string>> ListTransferIds() { return store_.List("transfers"); }
  absl::StatusOr<coordinator::v1::Transfer> ReadTransfer(const std::string& id);
  absl::Status WriteTransfer(const coordinator::v1::Transfer& transfer);
  absl::Status RemoveTransfer(const std::string& id) { return store_.Delete("transfers/" + id); }

 private:
  absl::Status Write(const std::string& name, absl::string_view content);
  absl::StatusOr<std::string> Read(const std::string& name);

  ObjectStore& store_;
  const ReadKeys read_keys_;
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_BACKUP_FILES_H_

// BackupFiles reads and writes the files of backups. A backup is a folder, named by its id, with
// manifests and the data files that they list (jobs/backup.md). With a durable fence it
// only creates files, so a deposed leader cannot replace one of its successor's.
//
// A file that is missing, is damaged or needs a missing key is DATA_LOSS, and the message names it.
// Thread-safe. Methods block.
#ifndef RINGLEADER_JOBS_BACKUP_BACKUP_FILES_H_
#define RINGLEADER_JOBS_BACKUP_BACKUP_FILES_H_

#include <atomic>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/crypto/key_list.h"
#include "common/object_store/object_store.h"
#include "jobs/runner/metadata_port.h"
#include "ringleader/backup/v1/backup.pb.h"

namespace ringleader::backup {

using jobs::Fence;

// Returns true for an id of the form that BackupId makes. Other text never reaches the store.
bool IsBackupId(absl::string_view id);
std::string BackupId(int64_t time_us, uint64_t request_id);

struct BackupKeys {
  std::optional<crypto::KeyList> master;  // without it, new files are not encrypted
  std::vector<crypto::KeyList> others;    // retired keys, and those of other clusters

  bool Has(uint32_t number) const;
};

class BackupFiles {
 public:
  // Returns the keys as they are now.
  using ReadKeys = std::function<absl::StatusOr<BackupKeys>()>;

  // `store` must outlive the object. `read_keys` may be null.
  BackupFiles(ObjectStore& store, ReadKeys read_keys, Fence fence)
      : store_(store), read_keys_(std::move(read_keys)), fence_(fence) {}

  absl::StatusOr<BackupKeys> Keys() const;

  // Returns the ids of the folders, including those of backups whose deletion is not complete.
  absl::StatusOr<std::vector<std::string>> ListIds();
  // Returns the time of deletion by id.
  absl::StatusOr<std::map<std::string, int64_t>> ListDeleted();
  absl::StatusOr<std::vector<std::string>> ListFolder(const std::string& id) {
    return store_.List(id);
  }

  // Reads the manifest with this name, or the highest one if `name` is empty, and then sets `name`.
  // Returns NOT_FOUND if it does not exist.
  absl::StatusOr<v1::Manifest> ReadManifest(const std::string& id, std::string& name);
  // Returns the new manifest's name, and notes its key in `manifest`. DATA_LOSS: the manifest
  // `previous` is gone, so the folder has been deleted.
  absl::StatusOr<std::string> WriteManifest(v1::Manifest& manifest, const std::string& previous);
  // Deletes a manifest that the committed one, `current`, has replaced.
  void DropManifest(const std::string& id, const std::string& name, const std::string& current);

  absl::StatusOr<v1::DataFile> ReadData(const v1::Manifest& manifest,
                                        const v1::Manifest::File& file);
  // Writes a new file, and lists it in `manifest`.
  absl::Status AddData(const v1::DataFile& data, v1::Manifest& manifest);

  // Marks the backup as deleted, which also hides the files that a deposed leader adds later.
  absl::Status MarkDeleted(const std::string& id, int64_t time_us);
  // Deletes the manifests first, so that no backup is listed without its files.
  absl::Status RemoveFolder(const std::string& id);
  absl::Status RemoveMark(const std::string& id, int64_t time_us);

  // The records of imports and exports. Their ids have the same form as those of backups.
  absl::StatusOr<std::vector<std::string>> ListTransferIds() { return store_.List("transfers"); }
  absl::StatusOr<coordinator::v1::Transfer> ReadTransfer(const std::string& id);
  absl::Status WriteTransfer(const coordinator::v1::Transfer& transfer);
  absl::Status RemoveTransfer(const std::string& id) { return store_.Delete("transfers/" + id); }

 private:
  absl::Status Write(const std::string& name, absl::string_view content, const BackupKeys& keys);
  // Sets `key` to the number of the key that has encrypted the file, if it is not null.
  absl::StatusOr<std::string> Read(const std::string& name, uint32_t* key = nullptr);
  absl::StatusOr<v1::Manifest> ReadNamedManifest(const std::string& id, const std::string& name);
  // Returns a name that sorts after all that this and earlier fences have made.
  std::string NextName();

  ObjectStore& store_;
  const ReadKeys read_keys_;
  const Fence fence_;
  std::atomic<uint64_t> last_name_ = 0;
};

// Returns the error for a file or a backup that needs a key that the coordinator lacks.
absl::Status MissingKey(absl::string_view what, uint32_t number);

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_BACKUP_FILES_H_

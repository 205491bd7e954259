// BulkState is the folder from which an interrupted bulk change continues. It is a stored format:
//
//   keys      the keys of all matching items, each as a 32-bit length and its encoding
//   progress  a BulkProgress as one JSON object, with "version": 1; members may only be added
//   lock      held by the running command
//
// It also writes the file of old items, so that this file always agrees with the progress.
// Methods block. Thread-compatible.
#ifndef RINGLEADER_CTL_REPAIR_BULK_STATE_H_
#define RINGLEADER_CTL_REPAIR_BULK_STATE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/env/file_system.h"
#include "jobs/formats/scratch_file.h"

namespace ringleader::ctl {

// The states of the writes of a round.
inline constexpr char kWriteUnsent = 'n';  // or certainly not applied
inline constexpr char kWriteOpen = '?';    // it may have been applied
inline constexpr char kWriteEnded = '-';

struct BulkProgress {
  std::string statement;  // for people
  std::string identity;   // of the cluster, the table, and the statement with its parameters
  uint64_t matched = 0;
  std::string save_path;  // absolute; empty: the old items are not saved
  uint64_t saved_bytes = 0;

  uint64_t changed = 0;
  uint64_t skipped = 0;  // their condition no longer held
  uint64_t failed = 0;
  uint64_t unknown = 0;

  // The round is the keys that are being written. It has one of the states above for each.
  uint64_t offset = 0;  // of its first key
  std::string round;
  // These determine the write sessions and sequence numbers of the open writes.
  uint64_t session = 0;  // random, below 2^52
  uint64_t wave = 0;
  uint64_t sent_s = 0;  // when the wave was first sent, by the cluster's clock
  std::string sender;   // its access key id, because sessions belong to a principal

  uint64_t ended() const { return changed + skipped + failed + unknown; }
};

class BulkState {
 public:
  // `files` must outlive the object.
  BulkState(FileSystem& files, std::string folder) : files_(files), folder_(std::move(folder)) {}

  // Returns false if no change is unfinished. Otherwise it takes the lock and reads the progress.
  absl::StatusOr<bool> Resume();

  // Begins a change of the encoded keys in `keys`, with the progress as it is now.
  absl::Status Create(records::ScratchFile& keys);

  BulkProgress& progress() { return progress_; }
  const std::string& folder() const { return folder_; }

  // Returns the encoded keys from the round's offset on: `count_max`, or fewer if they are long.
  absl::StatusOr<std::vector<std::string>> ReadKeys(size_t count_max);
  // Moves the offset behind the round, which had these keys.
  void EndRound(const std::vector<std::string>& keys);

  void AddOldItem(const std::string& line) { old_items_.append(line).push_back('\n'); }

  // Makes the old items and then the progress durable.
  absl::Status Save();
  absl::Status Remove();

 private:
  absl::Status Lock();
  absl::Status OpenFiles();
  absl::Status ParseProgress(const std::string& json);

  FileSystem& files_;
  const std::string folder_;
  BulkProgress progress_;
  std::unique_ptr<FileLock> lock_;
  std::unique_ptr<RandomAccessFile> keys_;
  std::unique_ptr<WritableFile> save_file_;
  std::string old_items_;  // not in that file yet
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_REPAIR_BULK_STATE_H_

// SaveFile is the file of --save: the old items of a bulk change, as lines of DynamoDB JSON. If it
// has an item several times, the last line is the version that was changed.
//
// Invariants:
//   1. The object holds a lock on the file, so no other command writes to it.
//   2. A line that was synced stays in the file until the caller withdraws it.
//
// Methods block. Thread-compatible.
#ifndef RINGLEADER_CTL_REPAIR_SAVE_FILE_H_
#define RINGLEADER_CTL_REPAIR_SAVE_FILE_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "common/env/file_system.h"
#include "model/item.h"

namespace ringleader::ctl {

class SaveFile {
 public:
  struct Line {
    uint64_t offset = 0;
    uint64_t size = 0;  // 0: no line
  };

  // Returns an error if the file has content.
  static absl::Status CheckIsNew(const std::string& path);
  // Creates a missing file, which only its owner can read. A file with content is refused unless
  // the change `continues` it.
  static absl::StatusOr<std::unique_ptr<SaveFile>> Open(const std::string& path, bool continues);
  // Removes the file if it is empty.
  ~SaveFile();
  SaveFile(const SaveFile&) = delete;
  SaveFile& operator=(const SaveFile&) = delete;

  // The line is durable once Sync has succeeded.
  Line Add(const model::Item& item);
  // After an error, the file ends with the last line that was synced, and every Sync fails.
  absl::Status Sync();
  // Notes that the item of this line was certainly not changed, so an import must not restore it.
  void Withdraw(Line line);
  // Rewrites the file without the withdrawn lines. After an error it still has them. Nothing may
  // be added afterwards.
  absl::Status Finish();
  // Keeps the file even if it is empty.
  void Keep() { is_kept_ = true; }

 private:
  SaveFile(std::string path, int descriptor) : path_(std::move(path)), descriptor_(descriptor) {}

  absl::Status Start();
  void Flush();
  absl::Status EndLastLine();
  absl::Status CheckIsLinked() const;

  const std::string path_;
  const int descriptor_;  // has the lock
  std::unique_ptr<WritableFile> file_;
  std::string pending_;  // follows `size_`
  uint64_t size_ = 0;
  uint64_t synced_size_ = 0;
  absl::Status failure_;
  std::map<uint64_t, uint64_t> withdrawn_;  // sizes by offset
  bool is_kept_ = false;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_REPAIR_SAVE_FILE_H_

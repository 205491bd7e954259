// LogWitness is a file outside the log that names the log's newest durable batch. The log proves
// each batch by a later one, so it cannot notice by itself that its end is gone.
//
// The file is overwritten after each sync of the log, and synced only now and then. It may
// therefore lag after a power cut, but is never ahead. A missing, torn or foreign file proves
// nothing.
//
// Format 1 may not change: "RINGWIT1", fixed64 cluster, node and batch sequence, and the fixed32
// CRC-32C of all that precedes it. It fits in one sector.
//
// Threads: Record belongs to the log's writer. The other methods are thread-safe.
#ifndef RINGLEADER_REPLICATION_LOG_LOG_WITNESS_H_
#define RINGLEADER_REPLICATION_LOG_LOG_WITNESS_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "common/env/file_system.h"
#include "replication/types.h"

namespace ringleader::replication {

class LogWitness {
 public:
  // `file_system` must outlive the object.
  LogWitness(FileSystem& file_system, std::string path, uint64_t cluster, NodeId node);

  // Returns the recorded sequence, or 0 if the file proves nothing.
  absl::StatusOr<uint64_t> Read() const;
  // Records a batch that is durable. RESOURCE_EXHAUSTED: there is no space for the file.
  absl::Status Record(uint64_t sequence);
  // Makes the newest record durable. If the file was removed, the next record creates it again.
  absl::Status Sync();

 private:
  std::string Encode(uint64_t sequence) const;

  FileSystem& file_system_;
  const std::string path_;
  const uint64_t cluster_;
  const NodeId node_;
  std::unique_ptr<WritableFile> file_;
  std::atomic<bool> is_dirty_ = false;
  std::atomic<bool> is_name_durable_ = false;
};

}  // namespace ringleader::replication

#endif  // RINGLEADER_REPLICATION_LOG_LOG_WITNESS_H_

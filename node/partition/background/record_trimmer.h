// RecordTrimmer deletes, through the log, the stream records and transaction receipts whose
// retention has ended. Ages are measured by the partition's elapsed time, which no clock jump
// moves. It also removes the last records of dropped tables and of their streams.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_BACKGROUND_RECORD_TRIMMER_H_
#define RINGLEADER_NODE_PARTITION_BACKGROUND_RECORD_TRIMMER_H_

#include <cstdint>
#include <optional>
#include <string>

#include "node/partition/write/write_pipeline.h"

namespace ringleader {

class RecordTrimmer {
 public:
  RecordTrimmer(const ReplicaContext& context, WritePipeline& pipeline)
      : context_(context), pipeline_(pipeline) {}

  // Adds a bounded number of deletes to the building batch. Errors are the store's.
  absl::Status Advance();

 private:
  absl::Status TrimRetired();
  bool HasEnded(uint64_t stream) const;
  absl::Status TrimReceipts();
  absl::Status TrimStream(uint64_t stream, uint64_t last);
  int64_t RetentionMicros(uint64_t table, uint64_t stream, bool is_archive) const;
  void Delete(absl::string_view key);

  const ReplicaContext context_;
  WritePipeline& pipeline_;
  uint64_t batch_ = 0;  // the newest that holds deletes
  int deletes_ = 0;     // in this step
  Instant caught_up_;   // when a step last left nothing to delete
  std::string next_receipt_;
  std::optional<Instant> marks_checked_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_BACKGROUND_RECORD_TRIMMER_H_

// RecordTrimmer deletes, through the log, the stream records and transaction receipts whose
// retention has ended. Ages are measured by the partition's elapsed time, which no clock jump
// moves. It also removes the last records of dropped tables and of their streams.
//
// Millions of records fall due at once when a long backup ends, and their deletes occupy the
// appliers of all replicas. The trimmer therefore yields to requests, through the node's budget.
// New records pay for further deletes, so it keeps up with the writes.
#ifndef RINGLEADER_NODE_PARTITION_BACKGROUND_RECORD_TRIMMER_H_
#define RINGLEADER_NODE_PARTITION_BACKGROUND_RECORD_TRIMMER_H_

#include <cstdint>
#include <optional>
#include <string>

#include "node/partition/background/background_task.h"
#include "node/partition/write/write_pipeline.h"

namespace ringleader {

class RecordTrimmer : public BackgroundTask {
 public:
  RecordTrimmer(const ReplicaContext& context, WritePipeline& pipeline)
      : BackgroundTask(context),
        pipeline_(pipeline),
        paid_through_(context.state.trimmable_bytes()) {}

 private:
  absl::Status Advance() override;
  absl::Status TrimRetired();
  bool HasEnded(uint64_t stream) const;
  bool IsDue() const;
  absl::Status TrimDue();
  void ReportStreamBytes();
  absl::Status TrimReceipts();
  absl::Status TrimStream(uint64_t stream, uint64_t last);
  int64_t RetentionMicros(uint64_t table, uint64_t stream, bool is_archive) const;
  bool IsStepFull() const;
  void Delete(absl::string_view key, uint64_t value_bytes = 0);

  WritePipeline& pipeline_;
  uint64_t batch_ = 0;        // the newest that holds deletes
  int deletes_ = 0;           // in this step
  uint64_t last_stream_ = 0;  // that had a step; the streams take turns
  uint64_t step_bytes_ = 0;
  uint64_t step_bytes_max_ = 0;
  uint64_t owed_bytes_ = 0;  // later writes pay for these first
  uint64_t paid_through_;    // the trimmable bytes at the last step
  Instant caught_up_;        // when a step last left nothing to delete
  Instant reported_;
  std::string next_receipt_;
  std::optional<Instant> marks_checked_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_BACKGROUND_RECORD_TRIMMER_H_

// RepeatedWrites recognizes a write that was sent before, by its session or by its call, and gives
// it the earlier outcome (node/write-path.md).
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_WRITE_REPEATED_WRITES_H_
#define RINGLEADER_NODE_PARTITION_WRITE_REPEATED_WRITES_H_

#include "node/partition/write/blocked_writes.h"
#include "node/partition/write/write_pipeline.h"

namespace ringleader {

class RepeatedWrites {
 public:
  RepeatedWrites(const ReplicaContext& context, WritePipeline& pipeline, BlockedWrites& blocked)
      : context_(context), pipeline_(pipeline), blocked_(blocked) {}

  // Answers the write, or lets it wait for an earlier attempt. Returns false if it is new.
  bool Answer(WaitingRequest& waiting);

 private:
  bool AnswerBySession(WaitingRequest& waiting);
  bool AnswerByReceipt(WaitingRequest& waiting, const CallAttempt& call);
  bool AnswerWith(WaitingRequest& waiting, data::v1::Response response);
  bool AnswerDamaged(WaitingRequest& waiting, const absl::Status& why);

  const ReplicaContext context_;
  WritePipeline& pipeline_;
  BlockedWrites& blocked_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_WRITE_REPEATED_WRITES_H_

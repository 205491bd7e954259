// PendingReplies holds the replies to writes that change nothing, such as a failed condition, for
// one term.
//
// Such a reply is a linearizable read. It is sent only after every batch that its evaluation saw is
// applied, and after leadership was confirmed following the evaluation.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_WRITE_PENDING_REPLIES_H_
#define RINGLEADER_NODE_PARTITION_WRITE_PENDING_REPLIES_H_

#include <cstdint>
#include <list>
#include <memory>

#include "node/partition/write/write_pipeline.h"

namespace ringleader {

class PendingReplies {
 public:
  PendingReplies(const ReplicaContext& context, replication::Term term,
                 const WritePipeline& pipeline)
      : context_(context),
        term_(term),
        pipeline_(pipeline),
        self_(std::make_shared<PendingReplies*>(this)) {}
  ~PendingReplies() { *self_ = nullptr; }
  PendingReplies(const PendingReplies&) = delete;
  PendingReplies& operator=(const PendingReplies&) = delete;

  void Add(WriteOutcome outcome, data::v1::Response response, uint64_t seen_batch);
  // Asks for a confirmation of leadership for the replies added since the last call.
  void Confirm(const ReplicaPointer& replica);
  // Sends the replies that are ready, in order.
  void Release();
  // Answers with `why` all replies that saw batch `seen_min` or a later one.
  void Drop(uint64_t seen_min, const data::v1::Response& why);

 private:
  struct Reply {
    WriteOutcome outcome;
    uint64_t seen_batch = 0;
    uint64_t confirmation = 0;  // the round that it waits for; 0: none was started
    bool confirmed = false;
  };

  void Confirmed(uint64_t confirmation, const absl::Status& status);
  void Finish(std::list<Reply>::iterator reply, const data::v1::Response& response);

  const ReplicaContext context_;
  const replication::Term term_;
  const WritePipeline& pipeline_;
  const std::shared_ptr<PendingReplies*> self_;  // callbacks find null after the term
  std::list<Reply> replies_;                     // in the order of evaluation
  uint64_t last_confirmation_ = 0;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_WRITE_PENDING_REPLIES_H_

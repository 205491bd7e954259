// BlockedWrites decides when the unevaluated writes of one term, which wait in the WaiterTable, are
// executed.
//
// A client's new write waits in the applier's FairQueue, until it has its turn and the pipeline
// takes it. Any other write is deferred while the pipeline takes no more, and goes first. A write
// is parked while a client's cache holds a lease on its item or collection, and is evaluated again
// once the holders have released the key or their leases have expired.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_WRITE_BLOCKED_WRITES_H_
#define RINGLEADER_NODE_PARTITION_WRITE_BLOCKED_WRITES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "node/lease/lease_gate.h"
#include "node/partition/queue/table_queues.h"
#include "node/partition/state/waiter_table.h"
#include "node/partition/write/write_pipeline.h"

namespace ringleader {

class BlockedWrites final : public FairQueue::Source {
 public:
  // `execute` evaluates a write that no longer waits. `on_opening` is called by a timer when a
  // lease may have expired. `flush` proposes the writes that were evaluated.
  BlockedWrites(const ReplicaContext& context, const WritePipeline& pipeline, LeaseGate& gate,
                std::function<void(WaitingRequest&&)> execute, std::function<void()> on_opening,
                std::function<void()> flush)
      : context_(context),
        pipeline_(pipeline),
        gate_(gate),
        execute_(std::move(execute)),
        on_opening_(std::move(on_opening)),
        flush_(std::move(flush)),
        self_(std::make_shared<BlockedWrites*>(this)) {}
  ~BlockedWrites() override { *self_ = nullptr; }
  BlockedWrites(const BlockedWrites&) = delete;
  BlockedWrites& operator=(const BlockedWrites&) = delete;

  // Executes a new write, now or later.
  void Submit(const ReplicaPointer& replica, WaitingRequest&& waiting);
  void Defer(WaitingRequest waiting) {
    context_.waiters.Wait(WaitReason::kPipeline, "", {std::move(waiting)});
  }
  // Executes a write that has waited elsewhere, or defers it if the pipeline takes no more.
  void Resume(WaitingRequest waiting);
  // Resume the writes that wait for this reason: those of a key, or those whose wait has ended.
  void Wake(WaitReason reason, const std::string& key);
  void ResumeExpired(WaitReason reason);
  // Executes deferred writes while the pipeline takes them.
  void ExecuteDeferred();

  // Parks a write whose key the gate has blocked, or refuses it if too many wait. A write with
  // LeaseWait::kBrief is executed again with kOver if the key stays blocked.
  void Park(const ReplicaPointer& replica, WaitingRequest waiting, const std::string& key);
  // Merges `waiting` into a parked attempt of the same write. Returns false if there is none.
  bool JoinParked(WaitingRequest& waiting);
  // Executes the parked writes whose keys are free, while the pipeline takes them. Returns true if
  // there were any.
  bool OpenParked();

  // Answers all waiting writes with `why`.
  void Drop(const data::v1::Response& why);

  // True if the last OpenParked stopped because the pipeline took no more.
  bool opens_when_applied() const { return opens_when_applied_; }

 private:
  const PartitionState* state() const override { return &context_.state; }
  uint64_t Evaluate(WaitingRequest& waiting) override;
  void Refuse(WaitingRequest& waiting, const data::v1::Response& why) override {
    context_.requests.AnswerWaiting(waiting, why);
  }
  bool IsBlocked() const override { return pipeline_.MustDefer(); }
  void EndSlice() override { flush_(); }

  void ArmOpening(const ReplicaPointer& replica);
  void EndBriefWaits(const std::string& key);
  void NoteHolder(BlockedRequest& parked, CacheSessionId holder, Duration waited);
  void ExecuteParked(BlockedRequest parked, const Instant& now, CacheSessionId holder);
  void ExecuteUnlessOver(WaitingRequest&& waiting);

  const ReplicaContext context_;
  const WritePipeline& pipeline_;
  LeaseGate& gate_;
  const std::function<void(WaitingRequest&&)> execute_;
  const std::function<void()> on_opening_;
  const std::function<void()> flush_;
  const std::shared_ptr<BlockedWrites*> self_;  // timers find null after the term

  FairQueue* queue_ = nullptr;                              // null before the first write
  std::map<SessionSequence, std::string> parked_attempts_;  // the key that each waits for
  bool opening_armed_ = false;
  bool opens_when_applied_ = false;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_WRITE_BLOCKED_WRITES_H_

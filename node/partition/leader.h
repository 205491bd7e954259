// PartitionLeader is one term of leadership of a partition. It evaluates writes and passes each one
// to the component where it has to wait (DESIGN section 6):
//
//   it was sent before      RepeatedWrites, which gives it the earlier outcome
//   it changes something    WritePipeline, until its entry is applied
//   it changes nothing      PendingReplies; or WritePipeline if it needs a record
//   a cache holds its key   WaiterTable, until CacheLeases has invalidated the copies
//   its item is locked      WaiterTable, until the transaction releases it in ItemLocks
//   its key is reserved     WaiterTable, until the older transaction or update has committed
//   its prefix is held      WaiterTable, until the reader in PrefixHolds has one state
//
// It passes transactions and their steps to TransactionHome and TransactionParticipant, and runs
// the leader's BackgroundTasks.
//
// It is created after the replica has applied the first entry of its term, so evaluation sees the
// whole log.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_LEADER_H_
#define RINGLEADER_NODE_PARTITION_LEADER_H_

#include <memory>

#include "absl/functional/function_ref.h"
#include "node/partition/background/index_backfill.h"
#include "node/partition/background/kept_key_reaper.h"
#include "node/partition/background/record_trimmer.h"
#include "node/partition/background/sealer.h"
#include "node/partition/background/table_walker.h"
#include "node/partition/background/tombstone_sweeper.h"
#include "node/partition/stream_watches.h"
#include "node/partition/transaction/transaction_home.h"
#include "node/partition/write/blocked_writes.h"
#include "node/partition/write/cache_leases.h"
#include "node/partition/write/index_invalidations.h"
#include "node/partition/write/pending_replies.h"
#include "node/partition/write/prefix_holds.h"
#include "node/partition/write/repeated_writes.h"
#include "node/partition/write/write_pipeline.h"

namespace ringleader {

class PartitionLeader {
 public:
  // A Turn is one piece of work on the applier. Its end confirms the pending replies and proposes
  // the building batch. Every method that can add to either takes a Turn, so nothing is left
  // behind. Turns may nest, and must end before their leader does.
  class Turn {
   public:
    // Does nothing if `leader` is null. A null `replica` stands for that of the last turn, if any.
    Turn(PartitionLeader* leader, ReplicaPointer replica);
    ~Turn();
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;

    const ReplicaPointer& replica() const { return replica_; }

   private:
    PartitionLeader* const leader_;
    ReplicaPointer replica_;
  };

  PartitionLeader(const ReplicaContext& context, replication::Term term, const Instant& quiet_since,
                  const std::shared_ptr<OrphanedBatches>& orphans);
  // End must have been called.
  ~PartitionLeader();
  PartitionLeader(const PartitionLeader&) = delete;
  PartitionLeader& operator=(const PartitionLeader&) = delete;

  // Answers with `why` all writes that were not proposed, and makes orphans of the proposed
  // batches. If `in_flight` is not null, batches that have a log position are answered with it
  // instead.
  void End(const data::v1::Response& why, const data::v1::Response* in_flight);

  // Admits a write, and evaluates it when its table has its turn.
  void Write(const Turn& turn, PendingRequest&& pending);
  // Begins or ends the hold on a prefix that a query asks for.
  void ChangeHold(const Turn& turn, const data::v1::Request& query);
  // Runs the steps of expiry that the applied writes have paid for.
  void FollowWrites(const Turn& turn);
  // Proposes a table's definition if the applied one is older.
  void ProposeTable(const Turn& turn, const TableRecord& table);
  void HandOver(const Turn& turn, replication::ReplicaId to);
  // Tries to end the partition for a split at `token`.
  void BeginSeal(const Turn& turn, model::Token token);
  // Proposes a shard boundary, unless one is on its way into the log.
  void ProposeBoundary(const Turn& turn);
  // Continues everything that waits for cache leases to end.
  void AdvanceLeases(const Turn& turn);
  // Advances the leases, the background tasks and the recovery of transactions.
  void Maintain(const Turn& turn);

  // Answers the batch of an applied entry.
  void Resolve(const replication::Entry& entry);
  // Continues the work that waited for entries to be applied.
  void Applied(const Turn& turn);

  replication::Term term() const { return term_; }
  WritePipeline& pipeline(const Turn& /*turn*/) { return pipeline_; }
  CacheLeases& leases(const Turn& /*turn*/) { return leases_; }
  LeaseGate& gate() { return leases_.gate(); }
  PendingReplies& replies() { return replies_; }
  KeyReservations& reservations() { return reservations_; }
  RequestTimes TakeWriteTimes() { return blocked_.TakeTimes(); }
  StreamWatches& stream_watches() { return stream_watches_; }

 private:
  void ExecuteWrite(WaitingRequest&& waiting);
  void ExecuteItemWrite(WaitingRequest&& waiting);
  absl::StatusOr<Evaluation> EvaluateItemWrite(const WaitingRequest& waiting,
                                               const TableInfo& table, uint64_t* seen_batch);
  void Accept(WaitingRequest waiting);
  void AcceptExpiry(PendingRequest pending);
  void ExecuteDelivery(WaitingRequest waiting);
  void ExecuteStep(WaitingRequest waiting);
  bool AwaitTurn(WaitingRequest& waiting, const std::string& key);
  bool WaitForLock(WaitingRequest& waiting, Evaluation& evaluation, uint64_t* seen_batch);
  void Flush(const Turn& turn);
  // Runs `step` in a turn of its own, unless the term has ended.
  static void RunTurn(PartitionLeader* leader, absl::FunctionRef<void()> step);
  LeaderParts::Poster MakePoster();
  void ResumeUnheld();
  void AdvanceIndexes();
  void Dispatch(WaitingRequest&& waiting, Evaluation&& evaluation, uint64_t seen_batch);
  void OpenParked();
  WritePipeline::OnProposed ProposalCallback(const std::shared_ptr<OrphanedBatches>& orphans);
  void Proposed(const Turn& turn, const absl::StatusOr<replication::LogPosition>& position);
  void Finish(Batch batch, const data::v1::Response* failure);

  WaiterTable waiters_;
  const ReplicaContext context_;  // the replica's, but with the waiters of this term
  const replication::Term term_;
  const std::shared_ptr<PartitionLeader*> self_;  // callbacks find null after the term
  OrphanedBatches& orphans_;
  std::weak_ptr<replication::Replica> replica_;  // as of the last turn
  WritePipeline pipeline_;
  PendingReplies replies_;
  ItemLocks locks_;
  KeyReservations reservations_;
  PrefixHolds holds_{context_};
  CacheLeases leases_;
  IndexInvalidations index_invalidations_{context_, leases_};
  BlockedWrites blocked_;
  RepeatedWrites repeats_{context_, pipeline_, blocked_};
  IndexSender sender_;
  IndexBackfill backfill_;
  TableWalker walker_;
  KeptKeyReaper reaper_;
  RecordTrimmer trimmer_;
  TombstoneSweeper sweeper_;
  Sealer sealer_;
  const LeaderParts parts_;
  TransactionParticipant participant_;
  TransactionHome home_;
  StreamWatches stream_watches_{context_};
  uint64_t boundary_batch_ = 0;  // the newest that holds a shard boundary
  int open_turns_ = 0;
  bool has_ended_ = false;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_LEADER_H_

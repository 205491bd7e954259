// Partition is one replica of one partition: the state machine that replication drives, and the
// entry point for its requests. It owns these components and connects them:
//
//   for the replica's life   PartitionState, AdmittedRequests, ReadQueue, RangeHasher,
//                            OrphanedBatches, UsageMeter, ReplicaIntegrity
//   for a term as leader     PartitionLeader, with WritePipeline, PendingReplies, BlockedWrites
//                            and CacheLeases
//
// Threads: the replica's applier. The replicas of one applier take turns, so no method blocks. Work
// that is not ready is stored, and continued by Apply, by a callback of Replica, or by Maintain.
#ifndef RINGLEADER_NODE_PARTITION_PARTITION_H_
#define RINGLEADER_NODE_PARTITION_PARTITION_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/types/span.h"
#include "node/partition/leader.h"
#include "node/partition/read_queue.h"
#include "node/partition/state/child_state.h"
#include "node/partition/state/range_hasher.h"
#include "node/partition/state/replica_integrity.h"
#include "node/partition/state/usage_meter.h"
#include "node/partition/state/waiter_table.h"
#include "replication/state_machine.h"

namespace ringleader {

class Partition : public replication::StateMachine {
 public:
  // `range`: what the replica's plan says; counts for an empty directory only.
  static absl::StatusOr<std::unique_ptr<Partition>> Open(
      const PartitionPlace& place, replication::GroupId group, absl::string_view directory,
      const replication::AppliedState& initial, const std::optional<model::TokenRange>& range);
  // Answers what is waiting.
  ~Partition() override;

  // Evaluates and answers; every request's `respond` is called, now or later.
  void Execute(const ReplicaPointer& replica, std::vector<PendingRequest> requests);
  // Proposes a table's definition, if this replica leads and its state has an older one.
  void ProposeTable(const ReplicaPointer& replica, const TableRecord& table);
  // Hands leadership to another voter, after everything that is leased is taken back: the next
  // leader then waits for nothing. Not longer than that takes at the most.
  void HandOver(const ReplicaPointer& replica, replication::ReplicaId to);

  // Tries to end the partition for a split, if this replica leads. Without a `token` it chooses the
  // median of the requests or of the data, and otherwise the middle of its range.
  void BeginSeal(const ReplicaPointer& replica, model::Token token, bool by_load);
  absl::Status StageChild(const ChildPlan& plan, const std::string& directory) const {
    return ringleader::StageChild(state_, place_.store, plan, directory);
  }

  // Proposes a shard boundary, if this replica leads and has none after the index `after`.
  void CloseShard(const ReplicaPointer& replica, uint64_t after);

  // Of the cache's sessions, in the order in which their messages came.
  void Fill(const ReplicaPointer& replica, std::vector<CacheFill> fills);
  void Renew(const ReplicaPointer& replica, CacheSessionId session,
             const cache::v1::Renew& renewal);
  void Acknowledged(const ReplicaPointer& replica, CacheSessionId session, replication::Term term,
                    const std::vector<uint64_t>& numbers);
  void Released(const ReplicaPointer& replica, CacheSessionId session,
                const std::vector<cache::v1::Release>& releases);
  void CacheSessionEnded(const ReplicaPointer& replica, CacheSessionId session);

  // What time alone brings; called every 100 ms or so.
  void Maintain(const ReplicaPointer& replica);

  // As Store's, for the node's Checkpointer.
  uint64_t replay_bytes() const { return state_.store().replay_bytes(); }
  bool CanCheckpoint() { return state_.store().CanCheckpoint(); }
  void Checkpoint() { state_.store().Checkpoint(); }
  // Returns true if closing would block the applier until a compaction has ended.
  bool IsReclaiming() const { return state_.store().IsReclaiming(); }

  // What a scrub reads of it (Store::LiveFiles).
  std::vector<std::string> LiveFiles() const { return state_.store().LiveFiles(); }
  ReplicaIntegrity& integrity() { return integrity_; }
  // Proposes the entry at which the replicas are merged, if this replica leads.
  void ProposeMergeMark(const ReplicaPointer& replica);

  const StoreState& state() const { return state_.stored(); }
  const PartitionState::Tables& tables() const { return state_.tables(); }
  size_t tables_to_purge() const { return state_.tables_to_purge(); }
  uint64_t waiting_requests() const { return requests_.size(); }
  size_t sessions() const { return state_.sessions().size(); }
  const Eras& eras() const { return state_.eras(); }
  // Null: this replica does not lead.
  const LeaseGate* gate() const { return leader_ == nullptr ? nullptr : &leader_->gate(); }
  // Returns null if this replica does not lead.
  StreamWatches* stream_watches() {
    return leader_ == nullptr ? nullptr : &leader_->stream_watches();
  }
  // The sessions that hold the item of a get; none also if it is not an item of this partition.
  std::vector<CacheSessionId> HoldersOf(const data::v1::Request& get) const;

  replication::AppliedState applied() const override { return state().applied; }
  absl::Status Apply(absl::Span<const replication::Entry> entries) override;
  replication::Index durable_applied() const override { return integrity_.Compactable(); }
  absl::Status Flush() override { return state_.store().Flush(); }
  absl::StatusOr<replication::AppliedState> Capture(absl::string_view directory) override;
  absl::StatusOr<replication::AppliedState> TryCapture(absl::string_view directory,
                                                       replication::Index index_min) override;
  bool RecordDamage(const absl::Status& why) override;
  absl::Status StartFlush() override {
    state_.store().StartFlush();
    return state_.store().failure();
  }
  bool IsCongested() override { return state_.store().IsCongested(); }
  uint64_t snapshot_bytes() const override { return place_.registry.UsageOf(group_).bytes; }
  void LeadershipBegan(replication::Term term, const Instant& quiet_since) override;
  void LeadershipEnded(replication::Term term) override;

 private:
  using Turn = PartitionLeader::Turn;

  Partition(const PartitionPlace& place, replication::GroupId group, std::unique_ptr<Store> store);

  Turn BeginTurn(const ReplicaPointer& replica) { return {leader_.get(), replica}; }
  bool CheckRequest(const ReplicaPointer& replica, PendingRequest& pending);
  void AnswerFills(const ReplicaPointer& replica, std::vector<CacheFill> fills, bool are_loaded);
  // Sets `cold` if only the disk prevents the grant. With a null `cold`, it may wait for the disk.
  LeaseGate::Refusal TryGrant(const Turn& turn, const CacheFill& fill, uint64_t& page_bytes,
                              std::optional<Footprint>* cold);
  // Returns true, and takes `fill`, if its item is loaded for another try.
  bool LoadForGrant(const ReplicaPointer& replica, CacheFill& fill, Footprint footprint);
  void AnswerLoadedFill(const ReplicaPointer& replica, uint64_t load);
  void GiveUpSlowLoads(const ReplicaPointer& replica);
  bool MayHoldFill(const CacheFill& fill) const;
  void RetryHeldFills();
  absl::Status Hash(const model::KeyRange& range);
  void MaintainLeader(const Turn& turn);
  void ExpireSessions(const Turn& turn);
  bool IsDiskTight() const;
  void MaintainReceipts(const Instant& now);
  void Purge(const ReplicaPointer& replica);
  void EndForSplit();
  bool FlushForSplit();
  bool IsEmptyingLevelZero();
  bool IsCompactedForSplit();
  void ReportSoon() const;
  void TendFailure(const ReplicaPointer& replica, const Instant& now);
  void MeasureStore(const Instant& now);

  const PartitionPlace place_;
  const replication::GroupId group_;
  PartitionState state_;
  AdmittedRequests requests_;
  WaiterTable waiters_{place_, requests_};
  const ReplicaContext context_;
  RangeHasher hasher_;
  UsageMeter usage_;
  ReadQueue reads_;
  ReplicaIntegrity integrity_{context_};
  const std::shared_ptr<OrphanedBatches> orphans_;  // proposal callbacks hold weak references
  std::unique_ptr<PartitionLeader> leader_;         // null: this replica does not lead

  std::vector<CacheFill> held_fills_;  // of watches, until the write of their key is applied
  std::weak_ptr<replication::Replica> held_for_;
  // The fills that wait for the ReadPool, by load. One that has given up leaves its place empty.
  std::map<uint64_t, std::optional<CacheFill>> loading_fills_;
  uint64_t last_load_ = 0;

  std::optional<Instant> space_sought_;  // for a store that found none
  std::optional<Admission::WithoutSpace> waits_for_space_;
  Instant measured_;
  const Instant opened_ = context_.Now();
  std::optional<Instant> flushed_for_split_;
  std::optional<Instant> split_awaits_compaction_;  // since when
  std::optional<Instant> emptied_for_split_;        // that time, once level 0 was requested
  bool ever_measured_ = false;
  bool is_purge_posted_ = false;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_PARTITION_H_

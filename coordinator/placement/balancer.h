// What the metadata leader decides: from the metadata and what the nodes last reported, the
// commands to propose and the orders to send. No I/O, no waiting: called again and again, each time
// deciding everything anew from the latest reports, so that a lost order, a restarted coordinator
// or a command that came too late cost a round and nothing else.
//
// A move's steps, each taken when the leader's report shows the one before in a committed
// configuration that is not joint:
//   1 the new replica is no member          add it as a learner
//   2 it is a learner and has caught up     one joint change: it votes, the old one is a learner
//   3 the old one is a learner              remove it
//   4 the old one is no member              end the move (a command)
// An aborted move takes the learner out again. If that votes already, it is swapped back first, or
// the move ends after all where the old one can't vote any more. Replicas that neither wish nor
// move names are destroyed. Orders name the configuration version that they were decided on; the
// node drops them if its own is another.
//
// While the number of replicas changes, a move has only one side: steps 1 and 2 without an old
// replica, or steps 2 to 4 without a new one.
//
// Not thread-safe.
#ifndef RINGLEADER_COORDINATOR_PLACEMENT_BALANCER_H_
#define RINGLEADER_COORDINATOR_PLACEMENT_BALANCER_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/env/clock.h"
#include "coordinator/metadata/metadata.h"
#include "coordinator/placement/decision.h"
#include "coordinator/placement/divergences.h"
#include "coordinator/placement/observations.h"
#include "coordinator/placement/placement.h"
#include "coordinator/placement/schema_changes.h"
#include "coordinator/placement/split_planner.h"
#include "coordinator/placement/weights.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"
#include "ringleader/coordinator/v1/metadata.pb.h"

namespace ringleader::coordinator {

// The reason of a move that an operator has asked for. It is stored in the metadata.
inline constexpr char kOperatorsMove[] = "asked for";

struct BalancerOptions {
  // A node that has not reported for this long is not alive: nothing new goes there.
  Duration alive_timeout = std::chrono::seconds(10);
  // After this its replicas are replaced. Long: copying data for a restart would cost more.
  Duration dead_after = std::chrono::minutes(5);
  // Nothing is done for the sake of even leaders until nothing has changed for this long.
  Duration leaders_settle = std::chrono::seconds(10);
  // A transfer that showed no effect is asked for again after this, doubling.
  Duration transfer_retry = std::chrono::seconds(5);
  // A node leads nothing for this long after its first outage.
  Duration outage_wait = std::chrono::minutes(1);
  size_t moves_max = 8;            // under way at once
  size_t moves_into_node_max = 2;  // of these
  size_t transfers_max = 4;        // for balance, under way at once
  SplitOptions splits;
  // The record of a split stays at least this long, which exceeds the retention of streams.
  Duration split_kept_for = std::chrono::hours(48);
  WeightOptions weights;
  // Replicas are exchanged for their weight only after an imbalance has lasted this long.
  Duration weights_settle = std::chrono::minutes(1);
};

class Balancer {
 public:
  explicit Balancer(const BalancerOptions& options)
      : options_(options), splits_(options.splits, options.alive_timeout) {}

  // Leadership of the metadata began: nothing is known of the nodes, and nobody is dead yet.
  void Reset(const Instant& now);

  Decision Decide(const Metadata& metadata, const Observations& seen, const Instant& now);

  SplitPlanner& splits() { return splits_; }
  const SplitPlanner& splits() const { return splits_; }

  // A new replica copies its leader, so it could give wrong data a majority. The balancer therefore
  // neither splits nor moves a disputed partition, and leaves its leader in place.
  const Disputes& disputes() const { return disputes_; }
  Disputes& disputes() { return disputes_; }

  // The report of a partition's leader, of the newest term; null: nobody that is alive says so.
  // What a node said last, before it went silent, counts for nothing.
  static const v1::ReplicaReport* LeaderReport(const Metadata& metadata, const Observations& seen,
                                               uint64_t partition, uint64_t* node);

  // Nodes that are alive here, and that other nodes did not reach in the last minutes.
  std::vector<uint64_t> Unreached() const;

  // Its disk was replaced: the same address, a younger id. Of a node that is heard that is true
  // only if the younger one is alive and not removed (`by_alive`): it may have moved to the address
  // of one that is gone.
  static bool IsSuperseded(const Metadata& metadata, const v1::Node& node, bool by_alive = false);

 private:
  struct Round;  // one Decide

  void JudgeNodes(Round& round);
  bool IsDead(const Round& round, const v1::NodeRecord& record) const;
  void FormPartitions(Round& round) const;
  void Reconcile(Round& round, const v1::PartitionRecord& record) const;
  void RecordReport(Round& round, const v1::PartitionRecord& record,
                    const v1::ReplicaReport& report, uint64_t node) const;
  void OrderCreation(Round& round, const v1::PartitionRecord& record) const;
  void OrderDestruction(Round& round) const;
  static bool AreAllWell(const Round& round, const v1::PartitionRecord& record);
  void ReplaceOutvotedLeader(Round& round, const Divergence& divergence);
  void OrderRebuilding(Round& round);
  void MendBadFiles(Round& round);
  void RepairDamage(Round& round, const v1::PartitionRecord& record);
  static void OrderMerge(Round& round, const v1::PartitionRecord& record);
  // Returns true if the partition is disputed, and no operator has chosen a replica to copy.
  bool IsFrozen(const v1::PartitionRecord& record) const;
  void Advance(Round& round, const v1::PartitionRecord& record, const v1::ReplicaReport& report,
               uint64_t leader_node);
  void RemoveStrays(Round& round, const v1::PartitionRecord& record,
                    const v1::ReplicaReport& report, uint64_t leader_node);
  bool ShouldAbort(const Round& round, const v1::PartitionRecord& record) const;
  bool MayVoteAgain(const Round& round, const v1::PartitionRecord& record) const;
  void NoteMissing(const Round& round);
  void NoteUnreached(const Round& round);
  bool IsLeftAlone(const Round& round, uint64_t node) const;
  bool IsGone(const Round& round, uint64_t replica, int alive_timeouts = 1) const;
  void PlanReplacements(Round& round) const;
  // balancer_counts.cc
  void PlanCountChanges(Round& round) const;
  uint64_t NodeForAddition(const Round& round, const v1::PartitionRecord& record,
                           const std::map<uint64_t, size_t>& hosted) const;
  static uint64_t ReplicaToRemove(const Round& round, const v1::PartitionRecord& record,
                                  const std::map<uint64_t, size_t>& hosted);
  static bool IsHealthyVoter(const Round& round, uint64_t partition, uint64_t replica);
  static bool KeepsQuorumWithout(const Round& round, uint64_t partition, uint64_t replica);
  void AdvanceRemoval(Round& round, const v1::PartitionRecord& record);
  void PlanMoves(Round& round);
  void EvenWeights(Round& round);
  bool MustRepair(const Round& round, const std::set<uint64_t>& used) const;
  bool MayMove(const Round& round, const v1::PartitionRecord& record, const Move& move) const;
  void StartMove(Round& round, const v1::PartitionRecord& record, uint64_t to_node,
                 uint64_t remove_replica, const std::string& reason) const;
  void LeaveDraining(Round& round);
  bool HasDifferingReplicas(const Round& round, uint64_t partition) const;
  void EvenLeaders(Round& round);
  size_t CountTransfersUnderWay(const Round& round);
  bool OrderTransfer(Round& round, uint64_t partition, uint64_t to_node);

  const BalancerOptions options_;
  SchemaChanges schema_changes_;
  SplitPlanner splits_;
  Disputes disputes_;
  Instant weights_even_;                       // when the nodes were last seen in balance
  Instant since_;                              // leadership of the metadata began
  Instant changed_;                            // the last change that leaders should settle after
  std::map<uint64_t, uint64_t> last_leaders_;  // by partition
  std::set<uint64_t> last_alive_;
  // What was asked of Rebalance last, and its answer: mostly nothing has changed.
  std::vector<PlacementNode> balanced_nodes_;
  Assignment balanced_;
  std::vector<Move> balancing_moves_;
  struct Transfer {
    Instant ordered;
    uint64_t from_node = 0;
    uint64_t to_node = 0;
    int failures = 0;  // of the same transfer, in a row
  };
  std::map<uint64_t, Transfer> transfers_;  // the last one of each partition
  std::map<uint64_t, Instant> missing_;     // by replica that its node does not have, since when
  std::map<uint64_t, Instant> unreached_;  // by node whose peers could not bring it a replica, when
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_PLACEMENT_BALANCER_H_

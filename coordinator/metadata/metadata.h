// The cluster's metadata: which coordinators, nodes, partitions and tables there are, as plain
// values, and the commands that change them. The pure half of the replicated state machine
// (metadata_machine.h is the other).
//
// Commands are compare-and-set: each names the version or state that it was decided on, and one
// that comes too late changes nothing and says so (DESIGN section 11, rule 20). Each is idempotent
// or answers kConflict when repeated. What Apply does depends on state and command alone.
//
// Invariants
//   1. Ids of nodes, partitions, replicas and tables are never given out twice.
//   2. wish and move of a partition name every replica that may be a member of its group: a member
//      as reported is in one of them. What neither names may be destroyed, and never comes back.
//   3. Two replicas of a partition are never on one node, in wish and move together; but a replica
//      that lost its log may have its successor on its own node, which destroys it first.
//   4. The cluster's version never falls, and every coordinator and every node that is not removed
//      has said that it can run it.
//   5. `version` grows with every change that the map shows, and `changed` of what changed is that
//      version.
//
// A partition's `epoch` is its group's configuration version, as last reported committed.
//
// Not thread-safe: a value.
#ifndef RINGLEADER_COORDINATOR_METADATA_METADATA_H_
#define RINGLEADER_COORDINATOR_METADATA_METADATA_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/process/cluster_version.h"
#include "coordinator/metadata/access_table.h"
#include "coordinator/metadata/command_outcome.h"
#include "coordinator/metadata/job_table.h"
#include "coordinator/metadata/table_catalog.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"
#include "ringleader/coordinator/v1/metadata.pb.h"

namespace ringleader::coordinator {

inline constexpr uint32_t kCommandVersion = 1;
inline constexpr uint32_t kPartitionsMax = 4096;
inline constexpr uint32_t kReplicasMax = 7;
// Removed nodes count only below cluster version 6. From then on at most kNodesMax of them are
// remembered.
inline constexpr size_t kNodesMax = 1000;
inline constexpr size_t kCoordinatorsMax = 7;  // that vote
inline constexpr size_t kMembersMax = 64;      // coordinators, including standbys
// A cluster that standbys have joined grows to this many voting coordinators and replicas.
inline constexpr uint32_t kGrownSize = 3;
// A recovery of the coordinators skips this many replica and table ids.
inline constexpr uint64_t kRecoverySkippedIds = 10'000;

class Metadata {
 public:
  // An error: the bytes are no command that this program knows; nothing was changed, and a replica
  // must not go on, as others may have known it.
  absl::StatusOr<CommandOutcome> Apply(absl::string_view command_bytes);
  CommandOutcome Apply(const v1::Command& command);

  bool formed() const { return plan_.formation() != 0; }
  const v1::FormationPlan& plan() const { return plan_; }
  uint64_t version() const { return version_; }
  // Returns the desired number of replicas of each partition.
  uint32_t replicas() const { return replicas_ != 0 ? replicas_ : plan_.replicas(); }
  // Returns true if a member has joined with RejoinRequest.JOIN_AS_STANDBY.
  bool grows() const;
  // Returns true if the cluster will raise its replicas to kGrownSize once it has the nodes.
  bool awaits_replicas() const { return replicas_ == 0 && replicas() < kGrownSize && grows(); }
  // Returns the number of nodes that are alive and take replicas.
  size_t CountUsableNodes() const;
  // Returns the coordinators without `group`, or version 0 while they are those of the plan.
  v1::Roster Roster() const;
  uint64_t roster_version() const { return roster_version_; }
  // Returns the stamp for a copy of this state. It is empty before the first leadership.
  v1::CopyStamp Stamp() const;
  // Returns false if a copy with this stamp holds changes that this state lacks.
  bool Includes(const v1::CopyStamp& stamp) const;
  uint64_t fence_offset() const { return fence_offset_; }
  uint32_t cluster_version() const { return cluster_version_; }
  // Coordinators and nodes that have not said that they can run this cluster version, each as a
  // sentence for an operator.
  std::vector<std::string> WhoCannotRun(uint32_t cluster_version) const;
  // That any of them has said it can run.
  uint32_t NewestKnownVersion() const;
  uint64_t last_replica() const { return last_replica_; }
  // Returns true if coordinators that were lost may have given out this replica id.
  bool IsSkippedReplica(uint64_t replica) const;
  uint64_t last_coordinator_replica() const { return last_coordinator_replica_; }
  const v1::LostCoordinators& lost_coordinators() const { return lost_coordinators_; }
  const std::map<uint64_t, v1::CoordinatorRecord>& coordinators() const { return coordinators_; }
  const std::map<uint64_t, v1::NodeRecord>& nodes() const { return nodes_; }
  const std::map<uint64_t, v1::PartitionRecord>& partitions() const { return partitions_; }
  // By parent.
  const std::map<uint64_t, v1::Split>& splits() const { return splits_; }
  // Returns the split that created a partition, or null.
  const v1::Split* OriginOf(uint64_t partition) const;
  const v1::ShardClock& shard_clock() const { return shard_clock_; }
  const std::map<uint64_t, v1::TableRecord>& tables() const { return catalog_.tables(); }
  const TableReceipts& table_receipts() const { return catalog_.receipts(); }
  const StreamList& streams() const { return catalog_.streams(); }
  const AccessTable& access() const { return access_; }
  const JobTable& jobs() const { return jobs_; }
  // Returns false until the first table is created.
  bool has_had_tables() const { return catalog_.last_id() != 0; }
  // Moves whose commands this copy has applied; not part of the state.
  struct MoveCounts {
    uint64_t planned = 0;
    uint64_t finished = 0;
    uint64_t undone = 0;  // aborted, and all traces gone
  };
  const MoveCounts& move_counts() const { return move_counts_; }
  // Null: there is none.
  const v1::TableRecord* FindTable(absl::string_view name) const { return catalog_.Find(name); }
  const v1::NodeRecord* FindNode(uint64_t node) const;

  // What changed since `have_version`, or everything if that is 0 or too long ago. Without the
  // coordinators' addresses, which are metadata only once the members have changed.
  v1::MapUpdate MapSince(uint64_t have_version) const;

  // The same value has the same image, and the image the same value.
  v1::MetadataImage Image() const;
  static absl::StatusOr<Metadata> FromImage(const v1::MetadataImage& image);

 private:
  CommandOutcome Dispatch(const v1::Command& command);
  CommandOutcome FoundCluster(const v1::FormationPlan& plan);
  CommandOutcome Rejoin(const v1::RejoinCoordinator& command);
  CommandOutcome Describe(const v1::DescribeCoordinator& command);
  CommandOutcome Raise(const v1::RaiseVersion& command);
  CommandOutcome RegisterNode(const v1::RegisterRequest& command);
  CommandOutcome SetState(const v1::SetNodeState& command);
  CommandOutcome SetAlive(const v1::SetNodeAlive& command);
  CommandOutcome Form(const v1::FormPartitions& command);
  CommandOutcome Record(const v1::RecordReport& command);
  CommandOutcome Plan(const v1::PlanMove& command);
  CommandOutcome Finish(const v1::EndMove& command);
  CommandOutcome Abort(const v1::EndMove& command);
  CommandOutcome MakeRoomForNode();
  CommandOutcome ChangeJobs(const v1::ChangeJobs& command, int64_t time_ms);
  // metadata_splits.cc
  CommandOutcome Split(const v1::FinishSplit& command, int64_t time_ms);
  CommandOutcome ForgetSplit(uint64_t parent);
  uint64_t AddChild(const v1::PartitionRecord& parent, uint64_t first_token, uint64_t last_token);
  // metadata_shards.cc
  CommandOutcome ApplyShards(const v1::Command& command);
  void StartFirstShards(int64_t time_ms);
  void StartChildShards(const v1::Partition& parent, const v1::Split& split);
  void RestartShards(v1::PartitionRecord& record);
  void RecordBoundaries(const v1::RecordBoundaries& command, int64_t time_ms);
  void AgeShards(const v1::AgeShards& command);
  v1::ShardStart NextShardStart(int64_t time_ms);
  // metadata_recovery.cc
  CommandOutcome ApplyRecovery(const v1::Command& command);
  CommandOutcome RecordProgress(const v1::RecordProgress& command);
  CommandOutcome RecoverPartitions(const v1::RecoverPartitions& command);
  void StartRecovery(v1::PartitionRecord& record, v1::PartitionRecovery recovery);
  CommandOutcome FinishRecovery(const v1::EndMove& command);
  CommandOutcome RecoverCoordinators(uint64_t survivor);
  void SkipLostCommands();
  // metadata_sizes.cc
  CommandOutcome ApplySizeChange(const v1::Command& command);
  CommandOutcome ChangeRoster(const v1::ChangeRoster& command);
  CommandOutcome AddCoordinator(v1::CoordinatorRecord record);
  CommandOutcome ChangeCoordinator(const v1::ChangeRoster& command);
  size_t CountVoters() const;
  void RosterChanged();
  // metadata_restore.cc
  CommandOutcome BeginLeadership(uint64_t id);
  CommandOutcome Restore(const v1::RestoreMetadata& command);

  void Changed(v1::NodeRecord& record) { record.set_changed(++version_); }
  void Changed(v1::PartitionRecord& record) { record.set_changed(++version_); }

  v1::FormationPlan plan_;
  uint64_t version_ = 0;
  uint32_t cluster_version_ = kClusterVersionFirst;
  uint64_t last_node_ = 0;
  uint64_t last_replica_ = 0;
  uint64_t last_coordinator_replica_ = 0;
  std::map<uint64_t, v1::CoordinatorRecord> coordinators_;
  std::map<uint64_t, v1::NodeRecord> nodes_;
  std::map<uint64_t, v1::PartitionRecord> partitions_;
  std::map<uint64_t, v1::Split> splits_;
  v1::ShardClock shard_clock_;
  uint64_t last_partition_ = 0;  // 0: the last of the formation plan
  uint64_t removed_before_ = 0;  // a watcher with an older map needs a complete one
  TableCatalog catalog_;
  AccessTable access_;
  JobTable jobs_;
  v1::LostCoordinators lost_coordinators_;
  std::vector<v1::SkippedReplicas> skipped_replicas_;
  uint32_t replicas_ = 0;  // 0: as in the plan
  uint64_t roster_version_ = 0;
  uint64_t revision_ = 0;
  std::vector<v1::Leadership> leaderships_;
  uint64_t fence_offset_ = 0;
  std::string staged_restore_;
  MoveCounts move_counts_;
};

// Returns an error unless the cluster's version lets its sizes change. The leader of an outdated
// cluster checks this before it proposes such a command, at which an older release would stop.
CommandOutcome CheckElastic(const Metadata& metadata);

// Returns the number of partitions that a cluster with FormationPlan.splits_for_nodes has at least.
uint32_t PartitionsForNodes(size_t nodes, size_t replicas);

// A command as the log carries it.
std::string EncodeCommand(v1::Command command);

v1::VersionRange VersionsMessage(const VersionRange& versions);
// Of a build that says nothing: the first version alone.
VersionRange VersionsOf(const v1::VersionRange& versions);

// Whether a plan is one that MakePlan could have made.
absl::Status ValidatePlan(const v1::FormationPlan& plan);

// The members that a replica list shows: null if `replica` is not in it.
const v1::Replica* FindReplica(const google::protobuf::RepeatedPtrField<v1::Replica>& replicas,
                               uint64_t replica);

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_METADATA_METADATA_H_

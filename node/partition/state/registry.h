// The partitions that are open on this node, as those see it who route to them: which tokens each
// has, which tables are known, where other nodes are.
//
// Threads: everything is thread-safe. A Partition itself belongs to its applier: the pointer that
// Open returns may be used in a task of that applier and not kept, as the partition is destroyed on
// the same applier.
#ifndef RINGLEADER_NODE_PARTITION_STATE_REGISTRY_H_
#define RINGLEADER_NODE_PARTITION_STATE_REGISTRY_H_

#include <atomic>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "common/base/mutex.h"
#include "model/token.h"
#include "node/execution/applied_tables.h"
#include "node/storage/split_records.h"
#include "replication/types.h"

namespace ringleader {

class Partition;

class Registry {
 public:
  // The partition opened last wins its group: after a snapshot was installed, the new one.
  void Opened(replication::GroupId group, Partition* partition,
              const std::optional<model::TokenRange>& range);
  void Closed(replication::GroupId group, const Partition* partition);
  // Null: not open here.
  Partition* Open(replication::GroupId group) const;
  // The partition here that has this token; 0: none.
  replication::GroupId FindByToken(model::Token token) const;

  // Returns the definition for the record of a live table. The partitions of a node share the
  // newest one. Errors are those of MakeTableInfo.
  absl::StatusOr<std::shared_ptr<const TableInfo>> Share(const TableRecord& record) const;
  // These three record the tables that a partition has applied.
  void TablesLoaded(replication::GroupId group, const AppliedTables& tables);
  void TableApplied(replication::GroupId group, const std::shared_ptr<const TableInfo>& table);
  void TableRetired(replication::GroupId group, uint64_t id);
  struct TableIds {
    std::vector<uint64_t> live;
    std::vector<uint64_t> retired;
  };
  // Returns those of the ids in `asked` that the partition has applied.
  TableIds TablesOf(replication::GroupId group, const std::set<uint64_t>& asked) const;
  // Returns the definition that the partition has applied, or null if the table is not live there.
  std::shared_ptr<const TableInfo> DefinitionIn(replication::GroupId group, uint64_t table) const;
  // Returns the ids of the tables that are live in the partition, or nothing until it is open and
  // measured.
  std::optional<std::set<uint64_t>> LiveTablesOf(replication::GroupId group) const;
  // The live table, or null.
  std::shared_ptr<const TableInfo> FindTable(uint64_t id) const;
  std::shared_ptr<const TableInfo> FindTable(absl::string_view name) const;

  // What a partition here held, at an index, of the range that the entry there named.
  struct RangeHash {
    replication::Index index = 0;
    uint64_t hash = 0;
    friend bool operator==(const RangeHash&, const RangeHash&) = default;
  };
  static constexpr size_t kHashesKept = 4;  // so that reports of several nodes meet
  void Hashed(replication::GroupId group, const RangeHash& hash);
  // The last ones since it was opened, oldest first.
  std::deque<RangeHash> HashesOf(replication::GroupId group) const;

  struct Usage {
    uint64_t bytes = 0;
    double reads = 0;  // per second
    double writes = 0;
    bool divisible_by_bytes = false;
    bool divisible_by_load = false;
    double applier_share = 0;  // these four are coordinator.v1.Strain
    double waiting_reads = 0;
    bool compactions_lag = false;
    bool disk_bound = false;
    bool purges = true;       // as in ReplicaReport; true until the first measurement
    uint64_t file_bytes = 0;  // `bytes`, and the data that a split has given away
    uint64_t index_bytes = 0;
    std::map<uint64_t, uint64_t> stream_bytes = {};  // by stream
  };
  void SetUsage(replication::GroupId group, const Usage& usage);
  Usage UsageOf(replication::GroupId group) const;

  // Records that the partition has ended for a split. It then owns no token.
  void Sealed(replication::GroupId group, const Seal& seal);
  std::optional<Seal> SealOf(replication::GroupId group) const;

  // Records the index of the partition's newest shard boundary.
  void SetBoundary(replication::GroupId group, uint64_t index);
  uint64_t BoundaryOf(replication::GroupId group) const;

  // A copy of the partition's DamageRecord, for other threads.
  struct Damage {
    std::string place;  // empty: none is known
    bool is_outvoted = false;
    bool needs_check = false;
    bool is_verified = false;  // all its files have just been read without an error
    friend bool operator==(const Damage&, const Damage&) = default;
  };
  void SetDamage(replication::GroupId group, const Damage& damage);
  Damage DamageOf(replication::GroupId group) const;

  // Records the replicas that are on this node but cannot be opened, each with the cause.
  void SetUnopened(std::map<replication::GroupId, std::string> causes);
  // Returns that cause, or an empty string.
  std::string WhyUnopened(replication::GroupId group) const;

  // The streams whose records an operator has given up.
  void SetDiscardedStreams(std::set<uint64_t> streams);
  bool IsDiscarded(uint64_t stream) const;

  // The cluster's, as far as this node knows it; 0: not yet.
  void SetClusterVersion(uint32_t version) { cluster_version_.store(version); }
  uint32_t cluster_version() const { return cluster_version_.load(); }

  void SetAddress(replication::NodeId node, absl::string_view address);
  // Empty: unknown.
  std::string Address(replication::NodeId node) const;

 private:
  struct OpenPartition {
    Partition* partition = nullptr;
    std::optional<model::TokenRange> range;
    AppliedTables tables;
    std::deque<RangeHash> hashes;
    Damage damage;
    Usage usage = {};
    std::optional<Seal> seal = {};
    uint64_t boundary = 0;
  };

  std::atomic<uint32_t> cluster_version_ = 0;
  mutable Mutex mutex_;
  std::map<replication::GroupId, OpenPartition> open_ ABSL_GUARDED_BY(mutex_);
  std::map<replication::GroupId, std::string> unopened_ ABSL_GUARDED_BY(mutex_);
  std::set<uint64_t> discarded_streams_ ABSL_GUARDED_BY(mutex_);
  // The newest that any partition has had.
  AppliedTables tables_ ABSL_GUARDED_BY(mutex_);
  std::map<replication::NodeId, std::string> addresses_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STATE_REGISTRY_H_

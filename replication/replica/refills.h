// Refills ensures that a member which needs a snapshot catches up, however busy its group is
// (replication/log.md, "Members that writes outrun").
//
// A member is outrun if it has received a snapshot and needs another before it has caught up,
// because the entries after the first one are gone. For its next attempt, the leader holds those
// entries in its live log, and paces the group's writes by the member's progress.
//
// It decides and does no I/O. It belongs to the worker of a leader, for one term.
#ifndef RINGLEADER_REPLICATION_REPLICA_REFILLS_H_
#define RINGLEADER_REPLICATION_REPLICA_REFILLS_H_

#include <cstdint>
#include <map>
#include <optional>

#include "absl/types/span.h"
#include "replication/raft/progress.h"
#include "replication/replica/replica_options.h"

namespace ringleader::replication {

class Refills {
 public:
  // Returns the bytes that a group may write for each byte of a snapshot that a member receives.
  // `free_bytes` is the free space of the leader's disk.
  static double WriteShare(uint64_t snapshot_bytes, uint64_t free_bytes);

  // `options` must outlive the object.
  explicit Refills(const ReplicaOptions& options) : options_(options) {}

  // Records the request for a snapshot, which will contain at least the entries through `applied`.
  // Returns true if writes have outrun the member's previous one.
  bool SnapshotRequested(ReplicaId member, Index applied);
  void SnapshotDelivered(ReplicaId member);
  // Records that the member has received a part of its snapshot, which earns `write_bytes`.
  void SnapshotProgressed(ReplicaId member, uint64_t write_bytes);
  // Records that old entries are being sent to the member.
  void EntriesFetched(ReplicaId member, uint64_t bytes);
  // Forgets the members that have caught up or left, and gives up those that make no progress.
  void Tick(const std::map<ReplicaId, Progress>& members, absl::Span<const ReplicaId> caught_up);
  void Clear() { members_.clear(); }

  // Returns the index after which the live log must keep all entries, if there is one.
  std::optional<Index> held_after() const;
  bool AdmitsWrite() const;
  void EntryProposed(uint64_t bytes);

 private:
  struct Attempt {
    Index held_after = 0;
    int64_t balance_bytes = 0;  // writes wait while it is negative
    int64_t written_bytes = 0;
    Duration idle{0};  // since the member's last progress
    bool has_begun = false;
    bool paces = false;

    void NoteProgress() {
      idle = Duration(0);
      has_begun = true;
    }
  };
  struct Refill {
    bool has_snapshot = false;  // its latest transfer was completed
    int times_outrun = 0;
    std::optional<Attempt> attempt;  // one that holds the log
  };

  Attempt* AttemptOf(ReplicaId member);

  const ReplicaOptions& options_;
  std::map<ReplicaId, Refill> members_;
};

}  // namespace ringleader::replication

#endif  // RINGLEADER_REPLICATION_REPLICA_REFILLS_H_

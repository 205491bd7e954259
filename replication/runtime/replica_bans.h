// ReplicaBans is the file `bans`, which exists only after a disaster. It holds the group, the kind
// and a replica id of each ban (number_file.h):
//
//   1 outdated   This process's replica comes from an older copy of the directory, or its log has
//                lost its end. It has forgotten its promises, so it is not opened.
//   2 fence      The group was rebuilt from this process's replica. Its former members, which have
//                ids up to this one, could still elect a leader of their own and are ignored.
//   3 forked     This process's replica has committed entries that its leader lacks. It is neither
//                opened nor replaced.
//
// Thread-safe. A change is durable when its method returns OK, and has no effect otherwise.
#ifndef RINGLEADER_REPLICATION_RUNTIME_REPLICA_BANS_H_
#define RINGLEADER_REPLICATION_RUNTIME_REPLICA_BANS_H_

#include <atomic>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "common/base/mutex.h"
#include "common/env/file_system.h"
#include "replication/types.h"

namespace ringleader::replication {

class ReplicaBans {
 public:
  // `file_system` must outlive the object.
  ReplicaBans(FileSystem& file_system, std::string path)
      : file_system_(file_system), path_(std::move(path)) {}

  absl::Status Load();
  absl::Status MarkOutdated(const std::map<GroupId, ReplicaId>& replicas);
  absl::Status MarkForked(GroupId group, ReplicaId replica);
  // Also ends the bans of the group's own replica if `reinstates` is set.
  absl::Status Fence(GroupId group, ReplicaId through, bool reinstates);

  bool IsOutdated(GroupId group, ReplicaId replica) const {
    return has_any_ && Find(group, kOutdated) == replica;
  }
  bool IsForked(GroupId group, ReplicaId replica) const {
    return has_any_ && Find(group, kForked) == replica;
  }
  bool KeepsClosed(GroupId group, ReplicaId replica) const {
    return IsOutdated(group, replica) || IsForked(group, replica);
  }
  bool Ignores(GroupId group, ReplicaId sender) const {
    return has_any_ && sender <= Find(group, kFence);
  }

 private:
  static constexpr uint64_t kOutdated = 1;
  static constexpr uint64_t kFence = 2;
  static constexpr uint64_t kForked = 3;
  using Bans = std::map<std::pair<GroupId, uint64_t>, ReplicaId>;

  ReplicaId Find(GroupId group, uint64_t kind) const;
  absl::Status Replace(Bans bans) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  FileSystem& file_system_;
  const std::string path_;
  std::atomic<bool> has_any_ = false;
  mutable Mutex mutex_;
  Bans bans_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader::replication

#endif  // RINGLEADER_REPLICATION_RUNTIME_REPLICA_BANS_H_

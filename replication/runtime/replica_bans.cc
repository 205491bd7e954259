#include "replication/runtime/replica_bans.h"

#include <algorithm>

#include "common/base/status.h"
#include "replication/runtime/number_file.h"

namespace ringleader::replication {

absl::Status ReplicaBans::Load() {
  ASSIGN_OR_RETURN(const std::vector<uint64_t> numbers, LoadNumbers(file_system_, path_));
  // A process may have been killed between renaming the file and syncing its directory.
  if (!numbers.empty()) RETURN_IF_ERROR(file_system_.SyncDirectory(ParentPath(path_)));
  MutexLock lock(mutex_);
  for (size_t i = 0; i + 2 < numbers.size(); i += 3)
    bans_[{numbers[i], numbers[i + 1]}] = numbers[i + 2];
  has_any_ = !bans_.empty();
  return absl::OkStatus();
}

absl::Status ReplicaBans::MarkOutdated(const std::map<GroupId, ReplicaId>& replicas) {
  MutexLock lock(mutex_);
  Bans bans = bans_;
  for (const auto& [group, replica] : replicas) bans[{group, kOutdated}] = replica;
  return Replace(std::move(bans));
}

absl::Status ReplicaBans::MarkForked(GroupId group, ReplicaId replica) {
  MutexLock lock(mutex_);
  Bans bans = bans_;
  bans[{group, kForked}] = replica;
  return Replace(std::move(bans));
}

absl::Status ReplicaBans::Fence(GroupId group, ReplicaId through, bool reinstates) {
  MutexLock lock(mutex_);
  Bans bans = bans_;
  ReplicaId& fence = bans[{group, kFence}];
  fence = std::max(fence, through);
  if (reinstates) {
    bans.erase({group, kOutdated});
    bans.erase({group, kForked});
  }
  return Replace(std::move(bans));
}

ReplicaId ReplicaBans::Find(GroupId group, uint64_t kind) const {
  MutexLock lock(mutex_);
  const auto found = bans_.find({group, kind});
  return found == bans_.end() ? 0 : found->second;
}

absl::Status ReplicaBans::Replace(Bans bans) {
  if (bans == bans_) return absl::OkStatus();
  std::vector<uint64_t> numbers;
  for (const auto& [key, replica] : bans)
    numbers.insert(numbers.end(), {key.first, key.second, replica});
  RETURN_IF_ERROR(SaveNumbers(file_system_, path_, numbers));
  bans_ = std::move(bans);
  has_any_ = true;
  return absl::OkStatus();
}

}  // namespace ringleader::replication

#include "node/background/leader_statistics.h"

#include <algorithm>
#include <utility>

namespace ringleader {

void LeaderStatistics::SetSize(replication::GroupId group, uint64_t id, uint64_t items,
                               uint64_t bytes, int64_t counted_ms, bool is_current) {
  MutexLock lock(mutex_);
  Figures& figures = partitions_[group].figures[id];
  figures.items = items;
  figures.bytes = bytes;
  figures.counted_ms = counted_ms;
  figures.is_current = is_current;
  partitions_[group].changed.insert(id);
}

void LeaderStatistics::Outdate(replication::GroupId group, uint64_t id) {
  MutexLock lock(mutex_);
  OfPartition& partition = partitions_[group];
  Figures& figures = partition.figures[id];
  if (!std::exchange(figures.is_current, false)) return;
  figures.counted_ms = partition.counted_ms;
  partition.changed.insert(id);
}

void LeaderStatistics::SetCounted(replication::GroupId group, int64_t counted_ms) {
  MutexLock lock(mutex_);
  partitions_[group].counted_ms = counted_ms;
}

void LeaderStatistics::SetBackfilled(replication::GroupId group, uint64_t index, double part) {
  MutexLock lock(mutex_);
  partitions_[group].figures[index].backfilled = part;
  partitions_[group].changed.insert(index);
}

void LeaderStatistics::SetBacklog(replication::GroupId group, const Backlog& backlog) {
  MutexLock lock(mutex_);
  partitions_[group].backlog = backlog;
}

void LeaderStatistics::SetLocks(replication::GroupId group, const Locks& locks) {
  MutexLock lock(mutex_);
  partitions_[group].locks = locks;
}

void LeaderStatistics::SetStreamBytes(replication::GroupId group, uint64_t bytes) {
  MutexLock lock(mutex_);
  partitions_[group].stream_bytes = bytes;
}

LeaderStatistics::Locks LeaderStatistics::TotalLocks() const {
  MutexLock lock(mutex_);
  Locks total;
  for (const auto& [group, partition] : partitions_) {
    total.count += partition.locks.count;
    total.oldest_seconds = std::max(total.oldest_seconds, partition.locks.oldest_seconds);
  }
  return total;
}

uint64_t LeaderStatistics::TotalStreamBytes() const {
  MutexLock lock(mutex_);
  uint64_t total = 0;
  for (const auto& [group, partition] : partitions_) total += partition.stream_bytes;
  return total;
}

void LeaderStatistics::ForgetRetired(replication::GroupId group, const RetiredIds& retired) {
  MutexLock lock(mutex_);
  std::erase_if(partitions_[group].figures,
                [&](const auto& each) { return retired.Contains(each.first); });
  std::erase_if(partitions_[group].changed, [&](uint64_t id) { return retired.Contains(id); });
}

void LeaderStatistics::Clear(replication::GroupId group) {
  MutexLock lock(mutex_);
  partitions_.erase(group);
}

LeaderStatistics::Changes LeaderStatistics::TakeChanges(replication::GroupId group,
                                                        replication::Term term) {
  MutexLock lock(mutex_);
  const auto found = partitions_.find(group);
  if (found == partitions_.end() || found->second.counted_ms == 0) return {};
  OfPartition& partition = found->second;
  Changes changes{.is_complete = std::exchange(partition.reported_term, term) != term,
                  .counted_ms = partition.counted_ms};
  if (changes.is_complete) changes.figures = partition.figures;
  for (const uint64_t id : std::exchange(partition.changed, {}))
    changes.figures[id] = partition.figures.at(id);
  return changes;
}

void LeaderStatistics::ForgetReports() {
  MutexLock lock(mutex_);
  for (auto& [group, partition] : partitions_) partition.reported_term = 0;
}

bool LeaderStatistics::IsBackfilled(replication::GroupId group, uint64_t index) const {
  MutexLock lock(mutex_);
  const auto partition = partitions_.find(group);
  if (partition == partitions_.end()) return false;
  const auto figures = partition->second.figures.find(index);
  return figures != partition->second.figures.end() && figures->second.backfilled >= 1;
}

LeaderStatistics::Backlog LeaderStatistics::TotalBacklog() const {
  MutexLock lock(mutex_);
  Backlog total;
  for (const auto& [group, partition] : partitions_) {
    total.bytes += partition.backlog.bytes;
    total.lag_seconds = std::max(total.lag_seconds, partition.backlog.lag_seconds);
  }
  return total;
}

}  // namespace ringleader

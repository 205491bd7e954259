// Quarantine measures the state that replicas have set aside, and removes it once it is no longer
// evidence: after a week, or when all the tables that it may hold are deleted. It also removes the
// directories of replicas that a shortened log has forgotten, once their successors have state.
//
// Threads: Sweep may block on the disk and belongs to one thread. bytes() is thread-safe.
#ifndef RINGLEADER_NODE_MAINTENANCE_QUARANTINE_H_
#define RINGLEADER_NODE_MAINTENANCE_QUARANTINE_H_

#include <atomic>
#include <string>

#include "node/partition/state/registry.h"
#include "replication/runtime/runtime.h"

namespace ringleader {

class Quarantine {
 public:
  static constexpr Duration kKeptFor = std::chrono::hours(7 * 24);

  // `directory` holds the replicas' directories. The references must outlive the object.
  Quarantine(FileSystem& file_system, const Clock& clock, const replication::Runtime& runtime,
             const Registry& registry, std::string directory)
      : file_system_(file_system),
        clock_(clock),
        runtime_(runtime),
        registry_(registry),
        directory_(std::move(directory)) {}

  void Sweep();
  // Returns the size that the last sweep has left.
  uint64_t bytes() const { return bytes_; }

 private:
  uint64_t SweepReplica(replication::GroupId group, replication::ReplicaId id,
                        const std::string& path);
  bool IsEvidence(replication::GroupId group, const std::string& path);
  void Remove(const std::string& path);
  uint64_t BytesIn(const std::string& path) const;

  FileSystem& file_system_;
  const Clock& clock_;
  const replication::Runtime& runtime_;
  const Registry& registry_;
  const std::string directory_;
  std::atomic<uint64_t> bytes_ = 0;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_MAINTENANCE_QUARANTINE_H_

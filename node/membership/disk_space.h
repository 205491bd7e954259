// DiskSpace watches the free bytes and inodes of a node's disks, and the progress of its log. It
// decides whether the node takes writes, and reports which kinds of data use the space.
//
// Threads: the node's executor.
#ifndef RINGLEADER_NODE_MEMBERSHIP_DISK_SPACE_H_
#define RINGLEADER_NODE_MEMBERSHIP_DISK_SPACE_H_

#include <optional>
#include <string>
#include <vector>

#include "common/metrics/metrics.h"
#include "node/partition/state/admission.h"
#include "node/partition/state/registry.h"
#include "replication/runtime/runtime.h"
#include "ringleader/coordinator/v1/membership.pb.h"

namespace ringleader {

class DiskSpace {
 public:
  struct Options {
    std::string data;
    uint64_t free_bytes_min = 0;  // writes are refused below this
    Duration stall_max{0};        // and while the log has not answered for this long
  };

  // The references must outlive the object.
  DiskSpace(Options options, FileSystem& file_system, const Registry& registry,
            Admission& admission)
      : options_(std::move(options)),
        file_system_(file_system),
        registry_(registry),
        admission_(admission) {}

  // Must be called several times a second.
  void Maintain(const replication::Runtime& runtime, uint64_t quarantine_bytes, const Instant& now);

  // Returns the free bytes of the fullest disk, or nothing if no file system reports them.
  std::optional<uint64_t> free_bytes() const { return free_bytes_; }
  void AddToReport(coordinator::v1::NodeReport& report) const;
  // Appends the reasons why the node is not ready.
  void AddMissing(std::vector<std::string>& missing) const;
  void Collect(MetricSink& sink) const;

 private:
  void MeasureFree();
  void MeasureUse(const replication::Runtime& runtime);
  bool LacksInodes() const;
  std::string SpaceText() const;

  const Options options_;
  FileSystem& file_system_;
  const Registry& registry_;
  Admission& admission_;
  std::optional<uint64_t> free_bytes_;
  std::string fullest_;        // the path of that disk
  Inodes inodes_;              // of the disk that has the fewest free
  std::string fewest_inodes_;  // the path of that disk
  uint64_t free_inodes_min_ = 0;
  Duration stalled_for_{0};
  bool is_full_ = false;
  Instant use_measured_;
  coordinator::v1::SpaceUse use_;
  std::vector<coordinator::v1::StreamUse> streams_;  // the largest ones
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_MEMBERSHIP_DISK_SPACE_H_

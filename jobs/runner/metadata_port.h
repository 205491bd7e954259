// MetadataPort is the job runner's interface to the metadata. Every call carries a fence, and fails
// unless the fence is current. Thread-safe.
#ifndef RINGLEADER_JOBS_RUNNER_METADATA_PORT_H_
#define RINGLEADER_JOBS_RUNNER_METADATA_PORT_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "jobs/runner/waits.h"
#include "ringleader/coordinator/v1/job_records.pb.h"

namespace ringleader::jobs {

// A fence stands for one term of metadata leadership. Later ones have higher terms.
struct Fence {
  uint64_t term = 0;  // 0: this coordinator does not lead

  friend bool operator==(const Fence&, const Fence&) = default;
};

// Selects the optional parts of a ClusterView.
struct ViewQuery {
  std::string table = {};
  bool all_tables = false;
  bool replicated_tables = false;  // global ones, and those that were detached
  bool partitions = false;
  bool records = false;
  std::string key_prefix = {};  // of those records
  bool access = false;
  bool disks = false;
};

// What a live node has last reported of its disk.
struct NodeDisk {
  uint64_t node = 0;
  uint64_t room_bytes = 0;                         // that are free beyond its reserve
  std::map<uint64_t, uint64_t> stream_bytes = {};  // of its largest streams, by id
};

// The result of a linearizable read of the metadata.
struct ClusterView {
  uint64_t formation = 0;
  uint32_t cluster_version = 0;
  bool has_had_tables = false;
  std::string region = {};               // empty: the cluster has none
  int64_t now_us = 0;                    // the time of day by most of the cluster's clocks
  std::optional<int64_t> confirmed_us;   // a time that the leader and most nodes have reached
  std::optional<int64_t> nodes_us = {};  // a time that most nodes have reported
  std::vector<coordinator::v1::Table> tables;
  std::vector<coordinator::v1::Partition> partitions;
  std::vector<coordinator::v1::Split> splits;
  bool is_recovering = false;  // with the partitions: one of them is being recovered
  std::vector<coordinator::v1::JobRecord> records;
  access::v1::RecordSet access;
  std::string leader = {};                     // this coordinator's address
  std::vector<std::string> coordinators = {};  // with the partitions: the addresses of all
  std::vector<NodeDisk> disks = {};
};

struct ChangeResult {
  uint64_t revision = 0;         // of the records that the change has written
  coordinator::v1::Table table;  // that it has created or updated
};

// Adds a record that replaces the one with this revision. An empty value removes it.
inline void AddRecord(std::string key, uint64_t revision, std::string value,
                      coordinator::v1::ChangeJobs& change) {
  coordinator::v1::JobRecord& record = *change.add_records();
  record.set_key(std::move(key));
  record.set_revision(revision);
  record.set_value(std::move(value));
}

class MetadataPort {
 public:
  virtual ~MetadataPort() = default;

  // Errors are those of the client library. If the outcome of a change is unknown, the fence is no
  // longer current.
  virtual void Read(Fence fence, ViewQuery query, Waits::Done<ClusterView> done) = 0;
  virtual void Change(Fence fence, coordinator::v1::ChangeJobs change,
                      Waits::Done<ChangeResult> done) = 0;
  // Tells the nodes, by table id, through which time the items of global tables may expire.
  virtual void SetExpiryLimits(std::map<uint64_t, int64_t> limits_us) = 0;
};

}  // namespace ringleader::jobs

#endif  // RINGLEADER_JOBS_RUNNER_METADATA_PORT_H_

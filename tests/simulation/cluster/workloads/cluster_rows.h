// A table that only grows: rows that are put once, one after the other, while faults go on. The
// workload's few keys are overwritten within moments, which hides a write that one replica lost; a
// row stays lost. And small rows fill memtables, which end at any write then.
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_WORKLOADS_CLUSTER_ROWS_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_WORKLOADS_CLUSTER_ROWS_H_

#include <cstdint>
#include <set>
#include <string>

#include "tests/simulation/cluster/cluster_world.h"

namespace ringleader::simulation {

inline constexpr absl::string_view kRowsTable = "rows";
inline constexpr absl::string_view kRowPrefix = "row-";  // of each row's id

class ClusterRows {
 public:
  explicit ClusterRows(ClusterWorld& world, size_t padding_bytes = 0)
      : world_(world), padding_bytes_(padding_bytes) {}

  // Waits. False: the table can't be used yet; `why_not` says why.
  bool CreateTable(std::string* why_not);
  // Puts rows until Stop, if the table was created.
  void Start();
  void Stop() { is_stopped_ = true; }
  // Waits. Every acknowledged row is there and no refused one, or world.Violation is told. False:
  // the rows could not be read, or replicas differ in them, which may pass.
  bool Check(std::string* why_not);

  uint64_t read_back() const { return read_back_; }

 private:
  ClusterWorld& world_;
  const size_t padding_bytes_;
  bool has_table_ = false;
  bool is_stopped_ = false;
  uint64_t last_row_ = 0;
  uint64_t read_back_ = 0;
  std::set<std::string> acknowledged_;
  std::set<std::string> possible_;  // all that were sent and not refused
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_WORKLOADS_CLUSTER_ROWS_H_

// IndexedTable is a workload for secondary indexes and expiry. Clients put, update and delete items
// while a global index is dropped and created again. After healing it checks that
//   - each index holds exactly the entries that follow from the table's items,
//   - items whose expiry time was extended still exist, and expired items are gone.
// A SearchedTable runs beside it.
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_WORKLOADS_CLUSTER_INDEXES_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_WORKLOADS_CLUSTER_INDEXES_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tests/simulation/cluster/cluster_world.h"
#include "tests/simulation/cluster/workloads/cluster_vectors.h"

namespace ringleader::simulation {

class IndexedTable {
 public:
  explicit IndexedTable(ClusterWorld& world)
      : world_(world), random_(world.simulation().random().Fork()) {}

  // Waits. Returns false, and the reason in `why_not`, if the table cannot be used yet.
  bool CreateTable(std::string* why_not);
  // Writes until Stop, if the table was created.
  void Start();
  void Stop() {
    is_stopped_ = true;
    searched_.Stop();
  }
  // Creates the changing index, or sometimes drops it if it exists. Waits for the coordinator only.
  void ChangeIndex();
  // Waits. Returns false while the indexes or expiry have not caught up. Reports a lost item to the
  // world.
  bool Check(std::string* why_not);

  SearchedTable& searched() { return searched_; }
  bool has_table() const { return has_table_; }
  const std::map<std::string, uint64_t>& counts() const { return counts_; }

 private:
  void WriteRandomItem();
  void WriteExpiringItem();
  void CacheRandomPage();
  // Returns true if the write succeeded. Schedules `next` unless the workload is stopped.
  bool Finished(const absl::Status& status, void (IndexedTable::*next)());
  absl::StatusOr<std::vector<Item>> ScanAll(const std::string& index);
  bool CheckExpiry(const std::vector<Item>& items, std::string* why_not);

  ClusterWorld& world_;
  Random random_;
  bool has_table_ = false;
  bool is_stopped_ = false;
  int under_way_ = 0;
  int64_t last_expiring_ = 0;
  std::set<int64_t> extended_;  // expiring items whose later expiry time was acknowledged
  std::map<std::string, uint64_t> counts_;
  SearchedTable searched_{world_, random_, counts_};
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_WORKLOADS_CLUSTER_INDEXES_H_

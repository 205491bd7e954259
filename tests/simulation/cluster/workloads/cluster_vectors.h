// SearchedTable is a workload for vector indexes. Clients write numbered versions of a few items
// and search them, while indexes are dropped and created again. A version determines its item's
// vector, if it has one, and its color. Each search asks for more matches than exist, and must
//   - return exact scores in order, and no item twice,
//   - show of each item a version that was current during the search, or for an index with a
//     HASH attribute any earlier one,
//   - agree with the table after healing.
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_WORKLOADS_CLUSTER_VECTORS_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_WORKLOADS_CLUSTER_VECTORS_H_

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "tests/simulation/cluster/cluster_world.h"

namespace ringleader::simulation {

class SearchedTable {
 public:
  SearchedTable(ClusterWorld& world, Random& random, std::map<std::string, uint64_t>& counts)
      : world_(world), random_(random), counts_(counts) {}

  // These are as in IndexedTable.
  bool CreateTable(std::string* why_not);
  void Start();
  void Stop() { is_stopped_ = true; }
  void ChangeIndex();
  bool Check(std::string* why_not);

 private:
  static constexpr int kItems = 80;
  using Versions = std::array<int64_t, kItems>;  // 0: the item does not exist

  void Write();
  void Search();
  void Finished(const absl::Status& status, void (SearchedTable::*next)());
  // Returns what is wrong with the matches, or nothing. A `color` of -1 selects all items.
  static std::string Judge(const std::vector<SearchMatch>& matches, int64_t color,
                           const Versions& oldest, const Versions& newest);

  ClusterWorld& world_;
  Random& random_;
  std::map<std::string, uint64_t>& counts_;
  bool is_stopped_ = false;
  int under_way_ = 0;
  Versions sent_{};
  Versions acknowledged_{};
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_WORKLOADS_CLUSTER_VECTORS_H_

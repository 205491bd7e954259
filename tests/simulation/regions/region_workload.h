// RegionWorkload writes to a global table in all regions, and checks what they converge on.
//
// Each key is written a few times within some seconds, so that the faults of that moment decide its
// last value. That value must come from a write that no acknowledged write has replaced: one that
// saw it, followed it in its region, or followed it by more than the clocks differ.
//
// Not thread-safe. Methods that wait are called between events.
#ifndef RINGLEADER_TESTS_SIMULATION_REGIONS_REGION_WORKLOAD_H_
#define RINGLEADER_TESTS_SIMULATION_REGIONS_REGION_WORKLOAD_H_

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/simulation/regions/region_world.h"

namespace ringleader::simulation {

class RegionWorkload {
 public:
  RegionWorkload(RegionWorld& world, Random random) : world_(world), random_(random) {}

  // Creates the table in the first region, with items that never change. Waits.
  void CreateTable();
  void Start() { Continue(); }
  void Stop() { is_stopped_ = true; }
  // From now on the region's table is, or is not, a replica.
  void SetMember(size_t site, bool is_member);
  // The region's writes may have been lost with it.
  void MayLoseWritesOf(size_t site) { lossy_.insert(site); }

  // Returns an error until the members have equal items, matching indexes and no tombstones. Then
  // it checks the items. Waits.
  absl::Status Check();
  const std::set<size_t>& members() const { return members_; }
  uint64_t acknowledged() const { return acknowledged_; }

 private:
  struct Write {
    int64_t number = 0;  // the value of the item that it puts
    size_t site = 0;
    bool deletes = false;
    bool expires = false;
    bool is_transaction = false;
    Duration sent{0};
    std::optional<Duration> acknowledged = {};
    bool has_failed = false;
    int64_t replaced = 0;  // the value that it returned
  };
  using Items = std::map<std::string, int64_t>;  // values by key

  void Continue();
  std::string DrawKey();
  data::v1::Request Record(const std::string& key, Write& write);
  void SendWrites(size_t site, int count);
  void ReadOldItem(size_t site);
  absl::StatusOr<std::vector<std::string>> Scan(size_t site, data::v1::Scan scan);
  absl::StatusOr<Items> ReadItems(size_t site, const std::string& index);
  absl::StatusOr<Items> ReadReplica(size_t site);
  bool Replaces(const Write& later, const Write& write) const;
  void CheckItem(const std::string& key, const std::vector<Write>& writes, int64_t value);

  RegionWorld& world_;
  Random random_;
  std::set<size_t> members_;
  std::set<size_t> lossy_;
  std::map<std::string, std::vector<Write>> writes_;
  int64_t last_number_ = 0;
  uint64_t acknowledged_ = 0;
  bool is_stopped_ = false;
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_REGIONS_REGION_WORKLOAD_H_

// RegionWorld holds several simulated clusters and the links between them. Each cluster has a
// network of its own, in which the other regions' coordinators are hosts too.
//
// Not thread-safe. Methods that wait are called between events.
#ifndef RINGLEADER_TESTS_SIMULATION_REGIONS_REGION_WORLD_H_
#define RINGLEADER_TESTS_SIMULATION_REGIONS_REGION_WORLD_H_

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/cluster/native_requests.h"

namespace ringleader::simulation {

inline constexpr const char* kGlobalTable = "global";

struct Site {
  std::string name;
  Duration skew{0};  // of its clocks
  std::unique_ptr<ClusterWorld> world = nullptr;
  std::unique_ptr<NativeClient> client = nullptr;
  bool is_destroyed = false;
};

class RegionWorld {
 public:
  // Starts three regions.
  RegionWorld(Simulation& simulation, Random& random);
  ~RegionWorld();

  // Starts a cluster, to which the name leads from now on, and returns its number.
  size_t AddSite(const std::string& name);
  // Its servers stop for good.
  void Destroy(size_t site);
  // Makes every two regions that are not destroyed know each other. Waits.
  void Introduce();
  // Drops the replica's checkpoints, as a reset to a snapshot does, and restarts the metadata
  // leader. The snapshot may also precede the first checkpoints of its peers. Waits.
  void DropHistory(size_t site, bool forgets_peers);
  // Raises the complete time of the replica, as the reports of its peers can. Waits.
  void RaiseCompleteTime(size_t site, int64_t through_us);
  // Cuts or mends the calls of one region to another.
  void SetCut(size_t from, size_t to, bool is_cut);

  // Makes a call of the Regions service. Waits.
  absl::StatusOr<coordinator::v1::RegionResponse> Call(size_t site, absl::string_view method,
                                                       const std::string& region = "",
                                                       bool force = false);
  // Returns an empty definition if the region has no such table. Waits.
  absl::StatusOr<coordinator::v1::Table> Describe(size_t site);
  // Repeats `attempt` until it succeeds, and ends the run if that takes too long. Waits.
  void Await(absl::string_view what, absl::FunctionRef<absl::Status()> attempt);

  size_t size() const { return sites_.size(); }
  Site& site(size_t number) { return sites_[number]; }
  Simulation& simulation() { return simulation_; }
  // Returns the largest difference between the regions' times of day.
  Duration ClockSpread() const;
  void Violation(const std::string& what) { sites_.front().world->Violation(what); }
  std::string violation() const;
  uint64_t& count(const std::string& what) { return counts_["regions: " + what]; }
  std::map<std::string, uint64_t> Happened();

 private:
  ClusterOptions DrawCluster(size_t number);
  regions::RegionOptions OptionsOf(size_t number, HostId host);

  Simulation& simulation_;
  Random& random_;
  regions::RegionLimits limits_;
  Duration skew_max_{0};
  Duration retention_{0};
  std::deque<Site> sites_;
  std::map<std::string, uint64_t> counts_;
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_REGIONS_REGION_WORLD_H_

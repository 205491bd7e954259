// ClusterCopy is a second set of servers that runs from copies of a world's directories, at other
// addresses of the same network. Its options name only its own addresses. The world's checks do not
// see it, so whatever it does to the original counts as the original's fault.
//
// Not thread-safe. Its methods are called between events.
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_COPY_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_COPY_H_

#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/cluster/cluster_world.h"

namespace ringleader::simulation {

// Returns a new disk with the files of `disk`.
std::unique_ptr<SimulatedFileSystem> CopyDisk(SimulatedFileSystem& disk, uint64_t seed);

class ClusterCopy {
 public:
  // Copies the disks of the servers, which must be down. `world` outlives the copy.
  ClusterCopy(ClusterWorld& world, Random random);
  ~ClusterCopy();

  size_t size() const { return servers_.size(); }
  void Start(size_t server);
  // Returns the reason of each server that has ended itself.
  std::vector<std::string> Refusals() const;
  // Sends a request through a client that knows only the copy's coordinators. Waits.
  data::v1::Response Execute(data::v1::Request request);

 private:
  void End(ClusterMachine& machine);
  ClusterMachine NewMachine(MachineKind kind, HostId host);

  ClusterWorld& world_;
  Random random_;
  std::vector<std::string> coordinators_;
  std::vector<ClusterMachine> servers_;
  ClusterMachine client_;
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_COPY_H_

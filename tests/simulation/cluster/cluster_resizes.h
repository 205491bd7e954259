// Resizes is an operator who changes the replicas and the coordinators between the faults of a run,
// and in some runs loses every coordinator and restores the metadata from the nodes.
//
// Its methods are called between events, and wait.
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_RESIZES_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_RESIZES_H_

#include <cstdint>
#include <map>
#include <string>

#include "tests/simulation/cluster/cluster_world.h"

namespace ringleader::simulation {

class Resizes {
 public:
  // Changes the options of a run that has resizes.
  static void Draw(Random& random, ClusterOptions& options);

  Resizes(ClusterWorld& world, bool loses_metadata);

  // Makes one change, or continues a recovery.
  void Step();
  // Returns true once no recovery is pending. Must be repeated after the faults have ended.
  bool Recover(std::string* why_not);
  // Returns true once every coordinator is a member and the replicas are those of the options.
  bool Settle(std::string* why_not);

  const std::map<std::string, uint64_t>& counts() const { return counts_; }

 private:
  void SetReplicas(uint32_t replicas);
  void ChangeMember(HostId host, bool adds);
  void RestartRemoved();
  void LoseMetadata();
  void Ask(const std::string& what, absl::string_view method,
           const google::protobuf::MessageLite& request);

  ClusterWorld& world_;
  Random random_;
  int losses_left_;
  uint64_t lost_formation_ = 0;  // 0: no recovery is pending
  std::map<std::string, uint64_t> counts_;
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_RESIZES_H_

// DoorLinks probes the links of a gateway or a coordinator to the nodes and the coordinators.
//
// Threads: one executor, which is stopped before the object is destroyed. Any thread may call
// `Suspect` and `report`.
#ifndef RINGLEADER_GATEWAY_DATA_DOOR_LINKS_H_
#define RINGLEADER_GATEWAY_DATA_DOOR_LINKS_H_

#include <functional>
#include <string>
#include <vector>

#include "client/routing/map.h"
#include "common/base/mutex.h"
#include "common/net/link_probes.h"
#include "ringleader/coordinator/v1/process_state.pb.h"

namespace ringleader::gateway {

class DoorLinks {
 public:
  // Without `coordinators` it probes those of the map, apart from `own_address`. A gateway may
  // reach them only through a load balancer, so it names its own.
  DoorLinks(std::vector<std::string> coordinators, std::string own_address, Network& network,
            Executor& executor, const Clock& clock, Random random);

  // `changed` runs after each probe, and after each change of the map.
  void Observe(std::function<void()> changed) { changed_ = std::move(changed); }
  void Follow(const client::ClusterMap& map);
  void Suspect(const std::string& address) { probes_.Suspect(address); }

  const LinkProbes& probes() const { return probes_; }
  coordinator::v1::ProcessState report() const;

 private:
  const std::vector<std::string> coordinators_;
  const std::string own_address_;
  LinkProbes probes_;
  std::function<void()> changed_ = [] {};
  mutable Mutex mutex_;
  coordinator::v1::ProcessState report_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_DATA_DOOR_LINKS_H_

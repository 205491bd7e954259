// Readiness decides whether a load balancer should send data requests to this process. That needs
// a map with partitions, a storage node that answers, and fresh access records. It needs no
// metadata leader, and no coordinator.
//
// Threads: any thread may call any method. The probes of the nodes run on the door's first worker,
// so the door is destroyed first.
#ifndef RINGLEADER_GATEWAY_READINESS_H_
#define RINGLEADER_GATEWAY_READINESS_H_

#include <atomic>
#include <string>

#include "access/authorizer.h"
#include "gateway/grpc/data_door.h"

namespace ringleader::gateway {

class Readiness {
 public:
  static constexpr Duration kProbePeriod = std::chrono::seconds(2);
  static constexpr Duration kUnreachedMax = std::chrono::seconds(10);

  // `authorizer` is null in an open cluster.
  Readiness(coordinator::DataDoor& door, const access::Authorizer* authorizer, Random random);

  // Returns a sentence that says why the process is not ready, or an empty string.
  std::string Trouble() const;
  // Makes the process not ready, permanently.
  void SetStopping() { is_stopping_ = true; }

 private:
  void Probe();
  void Ask(const std::string& address);

  coordinator::DataDoor& door_;
  const access::Authorizer* const authorizer_;
  std::atomic<bool> is_stopping_{false};
  std::atomic<Duration> answered_{Duration::min()};  // by the raw clock; min: never

  // Only the worker's executor uses these.
  Random random_;
  std::string answering_;  // the node that answered last; empty after it has failed
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_READINESS_H_

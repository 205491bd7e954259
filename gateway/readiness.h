// Readiness decides whether a load balancer should send data requests to this process. That needs
// a map with partitions, answers from most voters of some partition, and fresh access records. It
// needs no metadata leader, and no coordinator. It does not need every partition, because the loss
// of one would then take all gateways out of service.
//
// Threads: any thread may call any method. The probes of the nodes run on the door's first worker,
// so the door is destroyed first.
#ifndef RINGLEADER_GATEWAY_READINESS_H_
#define RINGLEADER_GATEWAY_READINESS_H_

#include <atomic>
#include <string>

#include "access/authorizer.h"
#include "gateway/data/data_door.h"

namespace ringleader::gateway {

class Readiness {
 public:
  // A process that is cut off is not ready after this time.
  static constexpr Duration kUnreachedMax = std::chrono::seconds(10);

  // The door must probe its links. `authorizer` is null in an open cluster.
  Readiness(DataDoor& door, const access::Authorizer* authorizer);

  // Returns a sentence that says why the process is not ready, or an empty string.
  std::string Trouble() const;
  // Makes the process not ready, permanently.
  void SetStopping() { is_stopping_ = true; }

 private:
  void Judge();

  DataDoor& door_;
  const access::Authorizer* const authorizer_;
  std::atomic<bool> is_stopping_{false};
  std::atomic<bool> reaches_data_{false};
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_READINESS_H_

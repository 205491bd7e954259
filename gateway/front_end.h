// FrontEnd is the DynamoDB port with the console, and the Redis port, of one process. ring-gateway
// and ring-coordinator both serve their clients through it.
//
//   ASSIGN_OR_RETURN(auto front_end, FrontEnd::Listen(settings, security, "127.0.0.1:8000"));
//   front_end->Attach(door, access);
//   front_end->Open(wait_max);
//   ...
//   front_end->Stop();
//
// Threads: the main thread calls Listen, Attach, Open and Stop, and any thread the other methods.
// The front end is stopped before the DataDoor is destroyed, and is destroyed after it.
#ifndef RINGLEADER_GATEWAY_FRONT_END_H_
#define RINGLEADER_GATEWAY_FRONT_END_H_

#include <memory>
#include <string>

#include "access/iam/action_service.h"
#include "common/server/admin_server.h"
#include "gateway/dynamodb/gateway.h"
#include "gateway/readiness.h"
#include "gateway/redis/gateway.h"
#include "gateway/settings.h"

namespace ringleader::gateway {

class FrontEnd {
 public:
  // Binds the ports. An empty --dynamodb-listen stands for `dynamodb_default`; if that address is
  // taken, the process runs without the API, because command lines from before the API must work.
  static absl::StatusOr<std::unique_ptr<FrontEnd>> Listen(const GatewaySettings& settings,
                                                          const ProcessSecurity& security,
                                                          const std::string& dynamodb_default = "");

  // May be called once. `access` is null in an open cluster.
  void Attach(DataDoor& door, iam::ActionService* access);
  // Takes Redis connections once the process is ready, or after `wait_max`. Redis clients do not
  // retry an error, so they had better wait for a gateway that is about to be ready. Blocks.
  void Open(Duration wait_max);
  // Returns `host` with the metrics of both protocols and the readiness for data requests.
  AdminHost AddTo(AdminHost host) const;
  // Fills in the protocols, the connections and the trouble, and returns the number of requests so
  // far. Requires Attach.
  uint64_t Describe(coordinator::v1::Gateway& gateway) const;

  // Reports not ready, waits for --stop-delay-s, and then finishes the open requests of all
  // protocols. It blocks for that time and for at most 12 seconds more.
  void Stop();

 private:
  explicit FrontEnd(Duration stop_delay) : stop_delay_(stop_delay) {}

  void Collect(MetricSink& sink) const;

  const Duration stop_delay_;
  DataDoor* door_ = nullptr;
  std::unique_ptr<Readiness> readiness_;
  std::unique_ptr<dynamodb::Gateway> dynamodb_;  // null: it is turned off
  std::unique_ptr<redis::Gateway> redis_;        // likewise
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_FRONT_END_H_

// Gateway serves the Redis protocol (docs/redis.md, docs/internals/redis.md).
//
//   ASSIGN_OR_RETURN(auto gateway, Gateway::Start("127.0.0.1:6379", {}));
//   gateway->Attach(coordinator->data_door(), nullptr);
//   ...
//   gateway->Stop();
//
// Threads: one thread serves all connections. Any thread may call Collect. The gateway is stopped
// before the DataDoor is destroyed, and is destroyed after it.
#ifndef RINGLEADER_GATEWAY_REDIS_GATEWAY_H_
#define RINGLEADER_GATEWAY_REDIS_GATEWAY_H_

#include <memory>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/metrics/metrics.h"
#include "common/net/listener_policy.h"

namespace ringleader::coordinator {
class DataDoor;
}  // namespace ringleader::coordinator
namespace ringleader::iam {
class Authenticator;
}  // namespace ringleader::iam

namespace ringleader::redis {

class EventLoop;
struct ServerCounters;

class Gateway {
 public:
  // Binds the address; connections wait until Attach. FAILED_PRECONDITION: it cannot be bound.
  static absl::StatusOr<std::unique_ptr<Gateway>> Start(absl::string_view address,
                                                        const ListenerPolicy& policy);
  ~Gateway();

  // May be called once. `authenticator` is null in an open cluster.
  void Attach(coordinator::DataDoor& door, iam::Authenticator* authenticator);
  // Closes every connection. A command that is under way may still be applied.
  void Stop();

  void Collect(MetricSink& sink) const;

 private:
  struct Parts;

  Gateway();

  const std::unique_ptr<ServerCounters> counters_;
  const std::unique_ptr<EventLoop> loop_;
  std::unique_ptr<Parts> parts_;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_GATEWAY_H_

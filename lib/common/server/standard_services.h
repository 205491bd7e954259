// StandardServices serves gRPC's health checks and server reflection, for probes and for tools such
// as grpcurl. A health check reports what /readyz does; health watches are not offered.
// Thread-safe.
#ifndef RINGLEADER_COMMON_SERVER_STANDARD_SERVICES_H_
#define RINGLEADER_COMMON_SERVER_STANDARD_SERVICES_H_

#include <memory>
#include <string>
#include <vector>

#include "common/base/mutex.h"
#include "common/net/network.h"
#include "common/server/admin_server.h"
#include "common/server/process_probes.h"

namespace google::protobuf {
class DescriptorPool;
}  // namespace google::protobuf

namespace ringleader {

class StandardServices : public Service {
 public:
  // `services` are the full names of the process's public services. `admin` lives until Stop.
  StandardServices(AdminServer& admin, std::vector<std::string> services);
  ~StandardServices() override;

  // From now on, health checks report NOT_SERVING.
  void Stop();
  // Returns the probes of this process, which are valid as long as this object.
  ProcessProbes Probes();

  absl::StatusOr<std::unique_ptr<CallHandler>> Accept(const IncomingCall& incoming) override;

 private:
  void CheckHealth(const std::string& request, const std::shared_ptr<Call>& call);
  void Reflect(const std::string& request, const std::shared_ptr<Call>& call);

  const std::unique_ptr<google::protobuf::DescriptorPool> descriptors_;
  std::vector<std::string> services_;

  Mutex mutex_;
  AdminServer* admin_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_SERVER_STANDARD_SERVICES_H_

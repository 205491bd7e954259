// The security options that all servers share, and the certificates and listener
// policies that follow from them (docs/operations/security.md). Thread-safe once loaded.
#ifndef RINGLEADER_COMMON_SERVER_PROCESS_SECURITY_H_
#define RINGLEADER_COMMON_SERVER_PROCESS_SECURITY_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/metrics/metrics.h"
#include "common/net/grpc_network.h"
#include "common/net/listener_policy.h"
#include "common/options/options.h"
#include "common/server/admin_server.h"

namespace ringleader {

struct SecuritySettings {
  std::string secrets;
  std::string master_keys;
  std::string tls = "require";
  std::vector<std::string> allowed_networks;
  std::vector<std::string> admin_allowed_networks;
  bool insecure = false;
  // Nodes do not define these.
  std::string gateway_certificate;
  std::vector<std::string> dynamodb_allowed_networks;
  std::vector<std::string> redis_allowed_networks;

  // Adds the options of `role` to `options`, under a heading of their own.
  // A process that `has_all_roles` takes the folder above those of the roles.
  void Define(OptionSet& options, PeerRole role, bool has_all_roles = false);
  // Returns whether listeners may bind addresses other than loopback.
  bool may_leave_loopback() const { return insecure || (!secrets.empty() && tls == "require"); }
};

class ProcessSecurity {
 public:
  // Reads and checks the certificates. Errors name the option, the file and the cause.
  static absl::StatusOr<ProcessSecurity> Load(const SecuritySettings& settings, PeerRole role);

  bool secured() const { return grpc_.tls != nullptr; }
  // Returns the folder of this role's secrets, which is empty unless the process is secured.
  const std::string& secrets() const { return secrets_; }
  // Returns whether callers without TLS are served, with the rights that an open cluster gives.
  bool allows_plain() const { return !secured() || grpc_.allows_plain; }

  GrpcNetworkOptions network_options(Service* standard_services) const;
  const ListenerPolicy& admin_policy() const { return admin_; }
  const ListenerPolicy& dynamodb_policy() const { return dynamodb_; }
  const ListenerPolicy& redis_policy() const { return redis_; }

  // Returns `host` with the metrics of certificates and connections added. An expired certificate
  // makes it unready.
  AdminHost WithMetrics(AdminHost host) const;

 private:
  ProcessSecurity() = default;

  absl::Status LoadCertificates(const SecuritySettings& settings, PeerRole role);
  void Collect(MetricSink& sink) const;

  std::string secrets_;
  bool calls_plain_ = false;
  ListenerPolicy grpc_;
  ListenerPolicy admin_;
  ListenerPolicy dynamodb_;
  ListenerPolicy redis_;
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_SERVER_PROCESS_SECURITY_H_

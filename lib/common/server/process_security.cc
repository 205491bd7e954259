#include "common/server/process_security.h"

#include "absl/strings/str_cat.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/net/tls/peer_role.h"
#include "common/net/tls/tls_identity.h"

namespace ringleader {
namespace {

absl::Status ParseNetworks(absl::string_view option, const std::vector<std::string>& networks,
                           ListenerPolicy& policy) {
  absl::StatusOr<AllowedNetworks> parsed = AllowedNetworks::Parse(networks);
  if (!parsed.ok()) return Annotate(parsed.status(), option);
  policy.networks = *std::move(parsed);
  return absl::OkStatus();
}

}  // namespace

void SecuritySettings::Define(OptionSet& options, PeerRole role, bool has_all_roles) {
  options.BeginGroup("Security");
  const std::string folder =
      has_all_roles ? "DIR of `ringctl security init DIR`, which holds 'coordinator' and 'node'"
                    : absl::StrCat("'", RoleName(role), "' that `ringctl security init` created");
  options.Add({.name = "secrets",
               .help = absl::StrCat("The folder ", folder, ". It turns on TLS and access control")},
              &secrets);
  if (role != PeerRole::kGateway) {
    options.Add(
        {.name = "master-keys",
         .help = "The file of master keys, which turns on encryption at rest. Existing data "
                 "is encrypted at the start, permanently"},
        &master_keys);
  }
  options.AddChoice({.name = "tls",
                     .help = "With --secrets, the stage of securing a running cluster: accept and "
                             "prefer also serve plain connections, and accept also makes them"},
                    {"accept", "prefer", "require"}, &tls);
  options.Add({.name = "allowed-networks",
               .help = "Networks that may connect to the gRPC server, such as 10.0.0.0/8; by "
                       "default all"},
              &allowed_networks);
  options.Add({.name = "admin-allowed-networks",
               .help = "Networks that may connect to the admin pages; by default all"},
              &admin_allowed_networks);
  if (role != PeerRole::kNode) {
    options.Add({.name = "dynamodb-allowed-networks",
                 .help = "Networks that may connect to the DynamoDB API; by default all"},
                &dynamodb_allowed_networks);
    options.Add({.name = "redis-allowed-networks",
                 .help = "Networks that may connect to the Redis port; by default all"},
                &redis_allowed_networks);
    options.Add(
        {.name = "gateway-certificate",
         .help = "With --secrets, a PEM file with the key and certificate chain that the "
                 "DynamoDB API and the Redis port present instead of the cluster's certificate"},
        &gateway_certificate);
  }
  options.Add(
      {.name = "insecure",
       .help = "Allow listening on addresses other than loopback, without authentication or TLS"},
      &insecure);
}

absl::StatusOr<ProcessSecurity> ProcessSecurity::Load(const SecuritySettings& settings,
                                                      PeerRole role) {
  ProcessSecurity security;
  if (!settings.secrets.empty()) {
    RETURN_IF_ERROR(security.LoadCertificates(settings, role));
  } else if (settings.tls != "require" || !settings.gateway_certificate.empty()) {
    return absl::InvalidArgumentError("--tls and --gateway-certificate need --secrets");
  }
  security.admin_.counters = security.dynamodb_.counters = security.grpc_.counters;
  security.redis_ = security.dynamodb_;
  RETURN_IF_ERROR(
      ParseNetworks("--redis-allowed-networks", settings.redis_allowed_networks, security.redis_));
  RETURN_IF_ERROR(ParseNetworks("--allowed-networks", settings.allowed_networks, security.grpc_));
  RETURN_IF_ERROR(
      ParseNetworks("--admin-allowed-networks", settings.admin_allowed_networks, security.admin_));
  RETURN_IF_ERROR(ParseNetworks("--dynamodb-allowed-networks", settings.dynamodb_allowed_networks,
                                security.dynamodb_));
  return security;
}

absl::Status ProcessSecurity::LoadCertificates(const SecuritySettings& settings, PeerRole role) {
  auto identity = TlsIdentity::OpenFolder(PosixFileSystem(), SystemClock(), settings.secrets);
  if (!identity.ok()) return Annotate(identity.status(), "--secrets");
  if ((*identity)->role() != role) {
    return absl::InvalidArgumentError(absl::StrCat(
        "--secrets: ", settings.secrets, " holds a ", RoleName((*identity)->role()),
        "'s certificate. Name the folder '", RoleName(role), "' of `ringctl security init`"));
  }
  secrets_ = settings.secrets;
  calls_plain_ = settings.tls == "accept";
  grpc_.tls = *std::move(identity);
  grpc_.allows_plain = settings.tls != "require";
  admin_ = dynamodb_ = grpc_;
  if (grpc_.allows_plain) {
    LogWarning("--tls ", settings.tls, ": callers without TLS still have full access");
  }
  if (settings.gateway_certificate.empty()) return absl::OkStatus();
  identity =
      TlsIdentity::OpenPublic(PosixFileSystem(), SystemClock(), settings.gateway_certificate);
  if (identity.ok()) dynamodb_.tls = *identity;
  return Annotate(identity.status(), "--gateway-certificate");
}

GrpcNetworkOptions ProcessSecurity::network_options(Service* standard_services) const {
  return {.policy = grpc_, .calls_plain = calls_plain_, .standard_services = standard_services};
}

AdminHost ProcessSecurity::WithMetrics(AdminHost host) const {
  host.collect = [collect = std::move(host.collect), self = *this](MetricSink& sink) {
    collect(sink);
    self.Collect(sink);
  };
  for (auto* const check : {&host.missing, &host.missing_for_data}) {
    if (*check == nullptr) continue;
    *check = [missing = std::move(*check), own = grpc_.tls, gateway = dynamodb_.tls] {
      std::vector<std::string> all = missing();
      for (const auto& identity : {own, gateway == own ? nullptr : gateway}) {
        const std::string problem = identity == nullptr ? "" : identity->ExpiryProblem();
        if (!problem.empty()) all.push_back(problem);
      }
      return all;
    };
  }
  return host;
}

void ProcessSecurity::Collect(MetricSink& sink) const {
  const ConnectionCounters& counters = *grpc_.counters;
  const auto refused = [&sink](const char* reason, uint64_t count) {
    sink.Counter("ringleader_refused_connections_total",
                 "Connections closed before any request was parsed.", static_cast<double>(count),
                 {{"reason", reason}});
  };
  refused("network", counters.refused_network);
  refused("plain", counters.refused_plain);
  refused("overload", counters.refused_overload);
  sink.Counter("ringleader_plain_connections_total",
               "Connections without TLS that a secured process has served.",
               static_cast<double>(counters.served_plain));
  if (!secured()) return;
  const auto expiry = [&sink](const char* certificate, int64_t unix_s) {
    sink.Gauge("ringleader_certificate_expiry_timestamp_seconds",
               "The time at which a certificate in use expires.", static_cast<double>(unix_s),
               {{"certificate", certificate}});
  };
  const std::shared_ptr<const TlsMaterial> material = grpc_.tls->Current();
  expiry("identity", material->expiry_unix_s);
  expiry("authority", material->authority_expiry_unix_s);
  if (dynamodb_.tls != grpc_.tls) expiry("gateway", dynamodb_.tls->Current()->expiry_unix_s);
}

}  // namespace ringleader

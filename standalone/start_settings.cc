#include "standalone/start_settings.h"

#include <algorithm>
#include <array>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/net/address.h"

namespace ringleader::standalone {
namespace {

constexpr int64_t kStartPartitionsMax = 256;
constexpr int64_t kTemporaryFreeBytesMin = 16 << 20;

struct Listener {
  std::string* address;
  const char* option;
  int usual_port;
};

// A test suite that asks for a free DynamoDB port should not occupy the usual other ones.
absl::Status ChoosePorts(StartSettings& settings, PortClaims& ports) {
  coordinator::ProcessSettings& own = settings.coordinator;
  const bool prefers_usual = !absl::EndsWith(own.gateway.dynamodb_listen, ":0");
  for (const Listener& each : {Listener{&own.gateway.dynamodb_listen, "--dynamodb-listen", 8000},
                               {&own.gateway.redis_listen, "--redis-listen", 6379},
                               {&own.listen, "--listen", 7000},
                               {&own.admin_listen, "--admin-listen", 9000},
                               {&settings.node.listen, "--node-listen", 7100},
                               {&settings.node.admin_listen, "--node-admin-listen", 9100}}) {
    if (*each.address == gateway::kNoListener) continue;
    const bool is_given = !each.address->empty();
    absl::StatusOr<std::string> claimed = ports.Claim(
        is_given ? *each.address : absl::StrCat("127.0.0.1:", prefers_usual ? each.usual_port : 0));
    // Applications would talk to whatever holds the usual DynamoDB port.
    if (!claimed.ok() && !is_given && each.address != &own.gateway.dynamodb_listen)
      claimed = ports.Claim("127.0.0.1:0");
    if (!claimed.ok()) {
      return absl::FailedPreconditionError(
          absl::StrCat(claimed.status().message(), ". Choose another address with ", each.option));
    }
    *each.address = *claimed;
  }
  return absl::OkStatus();
}

}  // namespace

StartSettings::StartSettings() {
  coordinator.partitions = 1;
  coordinator.replicas = 1;
  node.listen.clear();
  node.admin_listen.clear();
  node.drain_s = 0;
}

void StartSettings::Define(OptionSet& options) {
  options.Add({.name = "data",
               .help = "The directory that holds the data. Without it, the data is not synced to "
                       "disk, and is deleted at exit."},
              &data);
  options.Add({.name = "tables",
               .help = "CloudFormation, SAM or CDK templates, or NoSQL Workbench models, whose "
                       "tables are created before clients are served."},
              &tables);
  options.Add({.name = "parameters", .help = "Parameters of those templates, as NAME=VALUE."},
              &parameters);
  options.Add({.name = "seed",
               .help = "Files to import into empty tables before clients are served, as "
                       "TABLE=FILE."},
              &seeds);
  options.Add({.name = "partitions",
               .help = "Partitions of new data, a power of two; splits add more later."},
              1, kStartPartitionsMax, &coordinator.partitions);
  options.Add({.name = "verbose", .help = "Log all events, not only warnings and errors."},
              &is_verbose);
  coordinator.DefineJobs(options);
  options.BeginGroup("Ports; port 0 is any free one");
  coordinator.gateway.Define(options, "; by default 127.0.0.1:8000",
                             "; by default 127.0.0.1:6379, or none to turn it off");
  options.Add({.name = "listen", .help = "The host:port of gRPC; by default 127.0.0.1:7000."},
              &coordinator.listen);
  options.Add({.name = "admin-listen",
               .help = "The host:port that serves /metrics, /healthz and /readyz; by default "
                       "127.0.0.1:9000."},
              &coordinator.admin_listen);
  options.Add({.name = "node-listen",
               .help = "The host:port of the node's gRPC server; by default 127.0.0.1:7100."},
              &node.listen);
  options.Add({.name = "node-admin-listen",
               .help = "The host:port of the node's admin pages; by default 127.0.0.1:9100."},
              &node.admin_listen);
  coordinator.security.Define(options, PeerRole::kCoordinator);
  coordinator.access.Define(options);
  coordinator.issuers.Define(options);
}

absl::Status StartSettings::Complete(const std::string& directory, PortClaims& ports) {
  SecuritySettings& security = coordinator.security;
  if (!security.secrets.empty() && (!tables.empty() || !seeds.empty())) {
    return absl::InvalidArgumentError(
        "--tables and --seed have no credentials for a secured cluster. Use `ringctl table apply` "
        "and `ringctl import`");
  }
  std::vector<std::string> others = {coordinator.listen, coordinator.admin_listen, node.listen,
                                     node.admin_listen};
  std::erase(others, "");
  for (const std::string& address : others) RETURN_IF_ERROR(ParseAddress(address).status());
  RETURN_IF_ERROR(coordinator.gateway.CheckAddresses(others, security));
  RETURN_IF_ERROR(ChoosePorts(*this, ports));
  coordinator.coordinators = {ReachableAddress(coordinator.listen, "127.0.0.1:1")};
  coordinator.data = directory + "/coordinator";
  node.coordinators = coordinator.coordinators;
  node.advertise = ReachableAddress(node.listen, "127.0.0.1:1");
  node.data = directory + "/node";
  node.security = security;
  node.access = coordinator.access;
  if (!node.access.audit_dir.empty()) {
    node.access.audit_dir += "/node";
    coordinator.access.audit_dir += "/coordinator";
  }
  if (data.empty()) node.free_bytes_min = kTemporaryFreeBytesMin;
  if (security.secrets.empty()) return absl::OkStatus();
  node.security.secrets += "/node";
  node.security.gateway_certificate.clear();
  security.secrets += "/coordinator";
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> WithoutLocalFlags(const std::vector<std::string>& words) {
  constexpr auto kIgnored =
      std::to_array<absl::string_view>({"-inMemory", "-sharedDb", "-disableTelemetry",
                                        "-optimizeDbBeforeStartup", "-delayTransientStatuses"});
  std::vector<std::string> own;
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string& word = words[i];
    if (std::ranges::count(kIgnored, word) > 0) continue;
    if (word != "-port" && word != "-dbPath" && word != "-cors" && word != "-jar") {
      own.push_back(word == "-help" ? "--help" : word);
      continue;
    }
    if (++i == words.size()) return absl::InvalidArgumentError(word + " needs a value");
    if (word == "-port") own.push_back("--dynamodb-listen=127.0.0.1:" + words[i]);
    if (word == "-dbPath") own.push_back("--data=" + words[i]);
    if (word == "-cors") own.push_back("--dynamodb-cors-origins=" + words[i]);
  }
  if (std::ranges::count(words, "-inMemory") > 0 && std::ranges::count(words, "-dbPath") > 0)
    return absl::InvalidArgumentError("-inMemory and -dbPath exclude each other");
  return own;
}

}  // namespace ringleader::standalone

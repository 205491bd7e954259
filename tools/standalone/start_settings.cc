#include "standalone/start_settings.h"

#include <algorithm>
#include <array>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/crypto/key_list.h"
#include "common/env/file_system.h"
#include "common/net/address.h"
#include "common/process/resources.h"
#include "common/process/server_name.h"

namespace ringleader::standalone {
namespace {

constexpr int64_t kStartPartitionsMax = 256;
constexpr int64_t kTemporaryFreeBytesMin = 16 << 20;

struct Listener {
  std::string* address;
  const char* option;
  int usual_port;
  bool is_for_peers = false;
};

std::string PeerHost(const StartSettings& settings) {
  return settings.advertise.empty() ? "127.0.0.1" : settings.advertise;
}

std::string AddressForPeers(const StartSettings& settings, const std::string& listen) {
  if (settings.advertise.empty()) return ReachableAddress(listen, "127.0.0.1:1");
  return settings.advertise + listen.substr(listen.rfind(':'));
}

absl::Status CheckPeerOptions(const StartSettings& settings) {
  const std::string own = PeerHost(settings) + ":1";
  if (!ParseAddress(own).ok() || IsWildcard(own)) {
    return absl::InvalidArgumentError(
        "--advertise must be a host name or address that others can reach, without a port");
  }
  if (!settings.join.empty() && settings.data.empty())
    return absl::InvalidArgumentError("--join needs --data, because a replica must be durable");
  if (settings.advertise.empty() && !absl::c_all_of(settings.join, IsLoopback)) {
    return absl::InvalidArgumentError(
        "--join names another machine, which must reach this one too. Add --advertise HOST");
  }
  return absl::OkStatus();
}

// Whoever reaches an open cluster on loopback can call this machine's other ports anyway.
void AllowLocalWebhooks(StartSettings& settings) {
  coordinator::ProcessSettings& own = settings.coordinator;
  const auto is_local = [](const std::string& address) {
    return address == gateway::kNoListener || IsLoopback(address);
  };
  const std::array addresses = {own.gateway.dynamodb_listen, own.gateway.redis_listen, own.listen,
                                own.admin_listen, settings.node.listen};
  if (own.outside.triggers.targets.empty() && own.security.secrets.empty() &&
      absl::c_all_of(addresses, is_local)) {
    own.outside.triggers.targets = {"http://127.0.0.1:*", "http://localhost:*", "http://[::1]:*"};
  }
}

// A test suite that asks for a free DynamoDB port should not occupy the usual other ones.
absl::Status ChoosePorts(StartSettings& settings, PortClaims& ports) {
  coordinator::ProcessSettings& own = settings.coordinator;
  const bool prefers_usual = !absl::EndsWith(own.gateway.dynamodb_listen, ":0");
  for (const Listener& each : {Listener{&own.gateway.dynamodb_listen, "--dynamodb-listen", 8000},
                               {&own.gateway.redis_listen, "--redis-listen", 6379},
                               {&own.listen, "--listen", 7000, true},
                               {&own.admin_listen, "--admin-listen", 9000},
                               {&settings.node.listen, "--node-listen", 7100, true},
                               {&settings.node.admin_listen, "--node-admin-listen", 9100}}) {
    if (*each.address == gateway::kNoListener) continue;
    const bool is_given = !each.address->empty();
    const std::string host = each.is_for_peers ? PeerHost(settings) : "127.0.0.1";
    absl::StatusOr<std::string> claimed = ports.Claim(
        is_given ? *each.address : absl::StrCat(host, ":", prefers_usual ? each.usual_port : 0));
    // Applications would talk to whatever holds the usual DynamoDB port.
    if (!claimed.ok() && !is_given && each.address != &own.gateway.dynamodb_listen)
      claimed = ports.Claim(host + ":0");
    if (!claimed.ok()) {
      return absl::FailedPreconditionError(
          absl::StrCat(claimed.status().message(), ". Choose another address with ", each.option));
    }
    *each.address = *claimed;
  }
  return absl::OkStatus();
}

// Templates that were written for production ask for encryption at rest. Durable data gets no such
// key, because a key on the same disk would protect nothing, unless it began as the temporary data
// of a killed process.
absl::Status AddTemporaryKey(StartSettings& settings, const std::string& directory) {
  std::string& path = settings.coordinator.security.master_keys;
  const std::string own = JoinPath(directory, "temporary.keys");
  const bool exists = PosixFileSystem().Exists(own).value_or(false);
  if (!path.empty() || (!settings.data.empty() && !exists)) return absl::OkStatus();
  path = own;
  settings.coordinator.gateway.local.has_temporary_key = true;
  if (exists) return absl::OkStatus();
  return ReplaceFile(PosixFileSystem(), path, crypto::KeyList::Generate().ToText());
}

}  // namespace

StartSettings::StartSettings() {
  coordinator.is_standalone = true;
  coordinator.replicas = 1;
  coordinator.gateway.local.counts_items = true;
  node.listen.clear();
  node.admin_listen.clear();
}

void StartSettings::Define(OptionSet& options) {
  options.Add({.name = "data",
               .help = "The directory that holds the data. Without it, the data is not synced to "
                       "disk, and is deleted at exit."},
              &data);
  options.Add(
      {.name = "tables",
       .help = "CloudFormation, SAM or CDK templates, serverless.yml files, NoSQL Workbench models "
               "or CreateTable JSON, whose tables are created before clients are served."},
      &tables);
  options.Add({.name = "parameters", .help = "Parameters of those templates, as NAME=VALUE."},
              &parameters);
  options.Add({.name = "seed",
               .help = "Files to import into empty tables before clients are served, as "
                       "TABLE=FILE."},
              &seeds);
  options.Add({.name = "isolate",
               .help = "Give each access key its own tables in the DynamoDB API, for parallel "
                       "tests. It is no security boundary."},
              &coordinator.gateway.isolates);
  options.Add({.name = "partitions",
               .help = "Partitions of new data, a power of two. With 0 it starts with one, which "
                       "splits for nodes, size, processor or disk."},
              0, kStartPartitionsMax, &coordinator.partitions);
  options.Add({.name = "verbose", .help = "Log all events, not only warnings and errors."},
              &is_verbose);
  options.Add({.name = "stop-with-stdin",
               .help = "Stop when standard input ends, as a pipe does when its writer is killed."},
              &stops_with_stdin);
  options.Add(
      {.name = "healthy-with-400",
       .help = "Answer GET / and HEAD / with status 400 instead of 200, as DynamoDB Local does."},
      &coordinator.gateway.local.is_healthy_with_400);
  coordinator.DefineThroughput(options);
  coordinator.DefineJobs(options);
  options.BeginGroup("Growing into a cluster");
  options.AddAddresses({.name = "join",
                        .help = "The gRPC host:port of processes of the cluster to join. With "
                                "three processes, it has three replicas and three coordinators."},
                       &join);
  options.Add({.name = "advertise",
               .help = "The host by which other processes reach this one. It replaces 127.0.0.1 in "
                       "the defaults of --listen and --node-listen."},
              &advertise);
  options.Add({.name = "name", .help = kServerNameHelp}, &node.name);
  options.Add({.name = "zone", .help = "The failure domain; replicas are spread over zones."},
              &node.zone);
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
  coordinator.security.Define(options, PeerRole::kCoordinator, /*has_all_roles=*/true);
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
  if (coordinator.gateway.isolates && !security.secrets.empty()) {
    return absl::InvalidArgumentError(
        "--isolate is no security boundary and excludes --secrets. Use policies instead");
  }
  std::vector<std::string> others = {coordinator.listen, coordinator.admin_listen, node.listen,
                                     node.admin_listen};
  RETURN_IF_ERROR(CheckPeerOptions(*this));
  if (coordinator.listen.empty() || node.listen.empty())
    others.push_back(PeerHost(*this) + ":7000");
  std::erase(others, "");
  for (const std::string& address : others) RETURN_IF_ERROR(ParseAddress(address).status());
  RETURN_IF_ERROR(coordinator.gateway.CheckAddresses(others, security));
  RETURN_IF_ERROR(ChoosePorts(*this, ports));
  AllowLocalWebhooks(*this);
  coordinator.advertise = AddressForPeers(*this, coordinator.listen);
  // All processes may have the same --join, which names the first one.
  coordinator.coordinators = join;
  coordinator.joins_itself = std::erase(coordinator.coordinators, coordinator.advertise) > 0;
  coordinator.joins = !coordinator.coordinators.empty();
  if (!coordinator.joins) coordinator.coordinators = {coordinator.advertise};
  coordinator.is_temporary = data.empty();
  coordinator.data = directory + "/coordinator";
  node.coordinators = {coordinator.advertise};
  node.advertise = AddressForPeers(*this, node.listen);
  coordinator.node_address = node.advertise;
  coordinator.name = node.name;
  node.data = directory + "/node";
  const auto memory = static_cast<int64_t>(MemoryBudget(coordinator.gateway.memory_bytes));
  coordinator.gateway.memory_bytes = memory / 4;
  node.memory_bytes = memory - memory / 4;
  RETURN_IF_ERROR(AddTemporaryKey(*this, directory));
  node.security = security;
  node.access = coordinator.access;
  if (!node.access.audit_dir.empty()) {
    node.access.audit_dir += "/node";
    coordinator.access.audit_dir += "/coordinator";
  }
  // Durable data gets no default, because its backups belong on another disk.
  if (data.empty() && coordinator.outside.backup_location.empty())
    coordinator.outside.backup_location = directory + "/backups";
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
    const bool is_for_java =
        absl::StartsWith(word, "-X") || absl::StartsWith(word, "-D") || word == "-server";
    if (is_for_java || std::ranges::count(kIgnored, word) > 0) continue;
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

// ring-coordinator: one of the 1, 3 or 5 processes that keep a cluster's metadata.
#include <csignal>
#include <cstdio>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "access/access_control.h"
#include "access/iam/authenticator.h"
#include "access/oidc/key_sources.h"
#include "common/base/build_info.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "common/env/file_system.h"
#include "common/env/random.h"
#include "common/net/grpc_network.h"
#include "common/net/listen_address.h"
#include "common/process/admin_server.h"
#include "common/process/data_encryption.h"
#include "common/process/exit_code.h"
#include "common/process/lifecycle.h"
#include "common/process/open_files.h"
#include "common/process/options.h"
#include "common/process/process_security.h"
#include "common/process/standard_services.h"
#include "coordinator/auth/access_service.h"
#include "coordinator/backup_host.h"
#include "coordinator/coordinator.h"
#include "gateway/front_end.h"
#include "gateway/redis/scripts/script_process.h"

namespace ringleader::coordinator {
namespace {

// A quarter of a node's: metadata changes seldom, and opening reads all of the log.
constexpr uint64_t kLogSegmentBytes = 8 << 20;
constexpr int64_t kAdminPort = 9000;     // of coordinator 0
constexpr int64_t kDynamoDbPort = 8000;  // of coordinator 0

struct Settings {
  std::string data;
  int64_t id = 0;
  std::vector<std::string> coordinators = {"127.0.0.1:7000"};
  std::string listen;
  std::string admin_listen;
  gateway::GatewaySettings gateway;
  std::string cluster = "ringleader";
  int64_t partitions = 64;
  int64_t replicas = 3;
  int64_t dead_after_s = 300;
  int64_t split_bytes = static_cast<int64_t>(BalancerOptions().split_bytes);
  int64_t split_load = static_cast<int64_t>(BalancerOptions().split_load);
  int64_t split_load_for_s = 300;
  bool enforce_throughput = false;
  std::string backup_location;
  std::vector<std::string> backup_keys;
  std::string s3_endpoint;
  SecuritySettings security;
  access::AccessSettings access;
  oidc::KeySources issuers;
};

void DefinePlacement(OptionSet& options, Settings& settings) {
  options.Add({.name = "partitions",
               .help = "Partitions of a new cluster, a power of two; splits add more later."},
              1, kPartitionsMax, &settings.partitions);
  options.Add({.name = "replicas",
               .help = "Replicas of each partition of a new cluster; cannot change later."},
              1, kReplicasMax, &settings.replicas);
  options.Add(
      {.name = "dead-after",
       .unit = "s",
       .help =
           "Recreate a node's replicas elsewhere after it has been unresponsive for this long."},
      10, 86400, &settings.dead_after_s);
  options.Add({.name = "split",
               .unit = "bytes",
               .help = "Split a partition above this size on disk; 0 turns it off."},
              0, int64_t{64} << 30, &settings.split_bytes);
  options.Add(
      {.name = "split-load",
       .help = "Split a partition that serves more requests per second than this; 0 turns it off."},
      0, 100'000'000, &settings.split_load);
  options.Add({.name = "split-load-for",
               .unit = "s",
               .help = "How long the load must last before the split."},
              1, 86400, &settings.split_load_for_s);
  options.Add(
      {.name = "enforce-throughput",
       .help = "Throttle requests above a table's provisioned or maximum on-demand capacity."},
      &settings.enforce_throughput);
}

void Define(OptionSet& options, Settings& settings) {
  options.Add({.name = "data",
               .help = "The directory that holds all data of this coordinator.",
               .required = true},
              &settings.data);
  options.Add(
      {.name = "id", .help = "This coordinator's position in --coordinators, counted from 0."}, 0,
      static_cast<int64_t>(kCoordinatorsMax) - 1, &settings.id);
  options.AddAddresses(
      {.name = "coordinators",
       .help = "The host:port of every coordinator, in the same order on all of them."},
      &settings.coordinators);
  options.Add({.name = "listen",
               .help = "The host:port of the gRPC server; by default this coordinator's entry in "
                       "--coordinators."},
              &settings.listen);
  options.Add({.name = "admin-listen",
               .help = "The host:port that serves /metrics, /healthz and /readyz; by default "
                       "127.0.0.1 and port 9000 plus --id."},
              &settings.admin_listen);
  settings.gateway.Define(options,
                          "; by default 127.0.0.1 and port 8000 plus --id, if that is free");
  options.Add({.name = "cluster",
               .help = "The cluster's name; a data directory of another cluster is refused."},
              &settings.cluster);
  DefinePlacement(options, settings);
  options.Add(
      {.name = "backup-location",
       .help =
           "Where backups are kept: a directory that all coordinators see, or s3://BUCKET/PREFIX."},
      &settings.backup_location);
  options.Add({.name = "backup-keys",
               .help = "Files of master keys that only decrypt backups: retired keys, and those of "
                       "other clusters."},
              &settings.backup_keys);
  options.Add({.name = "s3-endpoint",
               .help = "The URL of the S3 server for backups, imports and exports. Its keys and "
                       "region are read from "
                       "AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_REGION."},
              &settings.s3_endpoint);
  settings.security.Define(options, PeerRole::kCoordinator);
  settings.access.Define(options);
  settings.issuers.Define(options);
}

int Refuse(absl::string_view why) {
  std::fprintf(stderr, "ring-coordinator: %s\n", std::string(why).c_str());
  return kExitUsage;
}

CoordinatorOptions OptionsOf(const Settings& settings) {
  CoordinatorOptions options;
  options.cluster = settings.cluster;
  options.number = static_cast<uint64_t>(settings.id) + 1;
  options.addresses = settings.coordinators;
  options.listen = ListenAddressFor(settings.listen.empty()
                                        ? settings.coordinators[static_cast<size_t>(settings.id)]
                                        : settings.listen);
  options.directory = settings.data;
  options.versions = BuildVersions();
  options.partitions = static_cast<uint32_t>(settings.partitions);
  options.replicas = static_cast<uint32_t>(settings.replicas);
  options.data.workers = settings.gateway.Threads();
  options.data.cache.bytes_max = static_cast<uint64_t>(settings.gateway.cache_bytes);
  options.runtime.log.sleep = BlockFor;
  options.runtime.log.segment_bytes = kLogSegmentBytes;
  options.runtime.log.log_bytes_target = 4 * kLogSegmentBytes;
  options.balancer.dead_after = std::chrono::seconds(settings.dead_after_s);
  options.balancer.split_bytes = static_cast<uint64_t>(settings.split_bytes);
  options.balancer.split_load = static_cast<uint64_t>(settings.split_load);
  options.balancer.split_load_for = std::chrono::seconds(settings.split_load_for_s);
  options.enforces_throughput = settings.enforce_throughput;
  // What is on disk is unknown: only a start from it can tell.
  options.on_fatal = [](const absl::Status& why) { std::quick_exit(ExitCodeOf(why)); };
  return options;
}

// The parts of a secured coordinator that must outlive its servers. Both are null in an open one.
struct AccessParts {
  std::unique_ptr<access::AccessControl> control;
  std::unique_ptr<iam::Authenticator> authenticator;
  oidc::KeySetLoader issuer_keys;

  absl::Status Open(const Settings& settings, const ProcessSecurity& security) {
    if (!security.secured()) return absl::OkStatus();
    ASSIGN_OR_RETURN(issuer_keys, settings.issuers.Open(PosixFileSystem()));
    control = std::make_unique<access::AccessControl>(
        settings.access, settings.data, absl::StrCat("coordinator ", settings.id),
        PosixFileSystem(), SystemThreads(), SystemClock());
    ASSIGN_OR_RETURN(authenticator, iam::Authenticator::Open(PosixFileSystem(), security.secrets(),
                                                             control->authorizer()));
    return absl::OkStatus();
  }

  CoordinatorOptions AddTo(CoordinatorOptions options) const {
    if (control == nullptr) return options;
    options.authenticator = authenticator.get();
    options.issuer_keys = issuer_keys;
    options.audit_trail = &control->trail_service();
    options.data.server.authorizer = &control->authorizer();
    return options;
  }
};

int Serve(const Settings& settings, const OptionSet& set, const std::string& listen,
          const std::string& admin_listen, const StopSignals& signals) {
  LogInfo(BuildDescription(), ", ring-coordinator");
  LogInfo("options:\n", set.Describe());
  const auto security = ProcessSecurity::Load(settings.security, PeerRole::kCoordinator);
  if (!security.ok()) return Refuse(security.status().message());
  AccessParts access;
  if (const absl::Status opened = access.Open(settings, *security); !opened.ok()) {
    return Refuse(opened.message());
  }
  auto backup_stores = backup::BackupStores::Open(settings.backup_location, settings.s3_endpoint,
                                                  settings.backup_keys);
  if (!backup_stores.ok()) return Refuse(backup_stores.status().message());
  // Before the data is touched: a taken port stops the start and nothing else.
  auto admin = AdminServer::Start(admin_listen, SystemClock(), security->admin_policy());
  if (!admin.ok()) return Refuse(admin.status().message());
  const auto front_end = gateway::FrontEnd::Listen(
      settings.gateway, *security, absl::StrCat("127.0.0.1:", kDynamoDbPort + settings.id));
  if (!front_end.ok()) return Refuse(front_end.status().message());
  const auto encryption = DataEncryption::Open(settings.security.master_keys,
                                               DataDirectory::OfCoordinator(settings.data));
  if (!encryption.ok()) {
    Refuse(encryption.status().message());
    return ExitCodeOf(encryption.status());
  }
  StandardServices standard(**admin,
                            {"ringleader.access.v1.Access", "ringleader.coordinator.v1.Cluster",
                             "ringleader.data.v1.Data"});
  const auto network = NewGrpcNetwork(settings.gateway.Scale(security->network_options(&standard)));
  auto coordinator =
      Coordinator::Start(access.AddTo(OptionsOf(settings)),
                         {(*encryption)->file_system(), *network, SystemThreads(), SystemClock()},
                         Random(SystemEntropy()));
  if (!coordinator.ok()) {
    Refuse(coordinator.status().message());
    return ExitCodeOf(coordinator.status());
  }
  (*front_end)->Attach((*coordinator)->data_door(), (*coordinator)->access_service());
  (*front_end)->Open(/*wait_max=*/Duration(0));
  std::optional<backup::BackupHost> backups(std::in_place, **coordinator, *std::move(backup_stores),
                                            settings.security.master_keys, settings.coordinators,
                                            *network);
  (*admin)->Attach(security->WithMetrics(
      (*encryption)->Start(backups->WithMetrics((*front_end)->AddTo((*coordinator)->Admin())))));
  LogInfo("listening on ", listen, ", admin pages on ", admin_listen);
  const int signal = signals.Wait();
  LogInfo("signal ", signal, ": transferring leadership before shutdown");
  standard.Stop();
  (*front_end)->Stop();
  RunAndWait([&coordinator](Task done) { (*coordinator)->HandOver(std::move(done)); });
  *admin = nullptr;
  backups.reset();
  (*encryption)->Stop();
  coordinator->reset();
  return 0;
}

int Main(int argc, char** argv) {
  if (redis::IsScriptProcess(argc, argv)) return redis::RunScriptProcess();
  RaiseOpenFilesLimit();
  signal(SIGXFSZ, SIG_IGN);  // a limit on the size of files is an error like a full disk
  const StopSignals signals;

  Settings settings;
  OptionSet options("ring-coordinator",
                    "Keeps a Ringleader cluster's metadata and places its data.");
  Define(options, settings);
  ParseOrExit(options, argc, argv);
  if (static_cast<size_t>(settings.id) >= settings.coordinators.size()) {
    return Refuse(absl::StrCat("--id ", settings.id, " is out of range: --coordinators lists ",
                               settings.coordinators.size()));
  }
  const std::string listen = settings.listen.empty()
                                 ? settings.coordinators[static_cast<size_t>(settings.id)]
                                 : settings.listen;
  const std::string admin_listen = settings.admin_listen.empty()
                                       ? absl::StrCat("127.0.0.1:", kAdminPort + settings.id)
                                       : settings.admin_listen;
  const absl::Status allowed =
      settings.gateway.CheckAddresses({listen, admin_listen}, settings.security);
  if (!allowed.ok()) return Refuse(allowed.message());
  return Serve(settings, options, listen, admin_listen, signals);
}

}  // namespace
}  // namespace ringleader::coordinator

int main(int argc, char** argv) { return ringleader::coordinator::Main(argc, argv); }

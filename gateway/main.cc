// ring-gateway: serves the DynamoDB, Redis and gRPC protocols, and keeps no state.
#include <unistd.h>

#include <algorithm>
#include <array>
#include <climits>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "client/cache/client_name.h"
#include "common/base/build_info.h"
#include "common/base/log_queue.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/env/open_files.h"
#include "common/net/address.h"
#include "common/net/listen_address.h"
#include "common/process/exit_code.h"
#include "common/process/heap.h"
#include "common/process/lifecycle.h"
#include "common/process/resources.h"
#include "common/server/standard_services.h"
#include "gateway/cluster_link.h"
#include "gateway/front_end.h"
#include "gateway/redis/scripts/script_process.h"
#include "gateway/remote_access.h"

namespace ringleader::gateway {
namespace {

constexpr size_t kNameBytesMax = 255;
constexpr Duration kReadyWaitMax = std::chrono::seconds(2);

struct Settings {
  std::vector<std::string> coordinators = {"127.0.0.1:7000"};
  std::string name;
  std::string advertise;  // a host:port once Complete has run, or empty
  std::string listen = "127.0.0.1:7200";
  std::string admin_listen = "127.0.0.1:9200";
  GatewaySettings gateway = {.dynamodb_listen = "127.0.0.1:8200", .stop_delay_s = 3};
  SecuritySettings security;
  access::AccessSettings access;
};

void Define(OptionSet& options, Settings& settings) {
  options.AddAddresses({.name = "coordinators", .help = "The host:port of every coordinator."},
                       &settings.coordinators);
  options.Add(
      {.name = "name",
       .help = "The name in `ringctl status` and in audit events; by default the host name, "
               "or the host of --advertise, and the port of --listen."},
      &settings.name);
  options.Add({.name = "advertise",
               .help = "The host under which /targets lists this gateway if --admin-listen has all "
                       "addresses; by default the address from which it reports."},
              &settings.advertise);
  options.Add({.name = "listen", .help = "The host:port of the gRPC data service."},
              &settings.listen);
  options.Add(
      {.name = "admin-listen", .help = "The host:port that serves /metrics, /healthz and /readyz."},
      &settings.admin_listen);
  settings.gateway.Define(options, "");
  settings.security.Define(options, PeerRole::kGateway);
  settings.access.DefineWithoutFiles(options);
}

absl::Status Complete(Settings& settings) {
  if (settings.coordinators.empty()) {
    return absl::InvalidArgumentError("--coordinators needs at least one address");
  }
  const std::string port = settings.listen.substr(settings.listen.rfind(':') + 1);
  if (std::string& address = settings.advertise; !address.empty()) {
    // The option of nodes has a port, and they may share RING_ADVERTISE with a gateway.
    if (ParseAddress(address).ok()) address.resize(address.rfind(':'));
    absl::StrAppend(&address, ":", port);
    if (!ParseAddress(address).ok() || IsWildcard(address))
      return absl::InvalidArgumentError("--advertise must be a host that others can reach");
    if (settings.name.empty()) settings.name = address;
  }
  if (settings.name.empty()) {
    std::array<char, HOST_NAME_MAX + 1> host = {};
    gethostname(host.data(), host.size() - 1);
    settings.name = absl::StrCat(host.data(), ":", port);
  }
  if (settings.name.size() > kNameBytesMax ||
      !std::ranges::all_of(settings.name, absl::ascii_isgraph)) {
    return absl::InvalidArgumentError(absl::StrCat("--name may have at most ", kNameBytesMax,
                                                   " ASCII characters, and no spaces"));
  }
  return settings.gateway.CheckAddresses({settings.listen, settings.admin_listen},
                                         settings.security);
}

// Returns null in an open cluster.
absl::StatusOr<std::unique_ptr<RemoteAccess>> OpenAccess(const Settings& settings,
                                                         const ProcessSecurity& security) {
  if (!security.secured()) return nullptr;
  return RemoteAccess::Open(settings.access, security.secrets(),
                            absl::StrCat("gateway ", settings.name), PosixFileSystem(),
                            SystemThreads(), SystemClock());
}

LinkOptions LinkOptionsOf(const Settings& settings, RemoteAccess* access) {
  LinkOptions options{.name = settings.name, .coordinators = settings.coordinators};
  options.data.workers = settings.gateway.Threads();
  options.data.cache.bytes_max = settings.gateway.CacheBytes();
  options.data.cache.name = client::DefaultClientName();
  if (access != nullptr) options.data.server.authorizer = &access->authorizer();
  options.on_fatal = [](const absl::Status& why) {
    LogError("fatal error, exiting: ", why.message());
    std::quick_exit(ExitCodeOf(why));
  };
  return options;
}

AdminHost AdminHostOf(ClusterLink& link, RemoteAccess* access) {
  AdminHost host = link.Admin();
  if (access == nullptr) return host;
  host.collect = [collect = std::move(host.collect), access](MetricSink& sink) {
    collect(sink);
    access->authorizer().Collect(sink);
  };
  return host;
}

absl::Status Serve(const Settings& settings, const StopSignals& signals) {
  HeapTrimmer::LimitThreadCaches(MemoryBudget(settings.gateway.memory_bytes));
  HeapTrimmer::StayWithin(MemoryBudget(settings.gateway.memory_bytes));
  ASSIGN_OR_RETURN(const ProcessSecurity security,
                   ProcessSecurity::Load(settings.security, PeerRole::kGateway));
  ASSIGN_OR_RETURN(const std::unique_ptr<RemoteAccess> access, OpenAccess(settings, security));
  ASSIGN_OR_RETURN(
      std::unique_ptr<AdminServer> admin,
      AdminServer::Start(settings.admin_listen, SystemClock(), security.admin_policy()));
  ASSIGN_OR_RETURN(const std::unique_ptr<FrontEnd> front_end,
                   FrontEnd::Listen(settings.gateway, security));
  StandardServices standard(*admin, {"ringleader.data.v1.Data", "ringleader.kv.v1.KeyValue"});
  const auto network = NewGrpcNetwork(settings.gateway.Scale(security.network_options(&standard)));
  LinkOptions options = LinkOptionsOf(settings, access.get());
  options.process = standard.Probes();
  options.admin_address = absl::StrCat(
      settings.admin_listen.substr(0, settings.admin_listen.rfind(':')), ":", admin->port());
  options.admin_address = ReachableAddress(options.admin_address, settings.advertise);
  ClusterLink link(options, *network, SystemThreads(), SystemClock(), Random(SystemEntropy()));
  RETURN_IF_ERROR(link.Listen(ListenAddressFor(settings.listen)));
  if (access != nullptr) access->Connect(link, settings.coordinators, *network);
  front_end->Attach(link.door(), access.get());
  link.Start(std::bind_front(&FrontEnd::Describe, front_end.get()));
  AdminHost host = front_end->AddTo(AdminHostOf(link, access.get()));
  host.missing_for_data = nullptr;  // a gateway serves nothing else
  admin->Attach(security.WithMetrics(std::move(host)));
  LogInfo("listening on ", settings.listen, ", admin pages on ", settings.admin_listen);
  front_end->Open(kReadyWaitMax);

  const int signal_number = signals.Wait();
  LogInfo("signal ", signal_number, ": finishing the open requests");
  standard.Stop();
  front_end->Stop();
  RunAndWait([&link](Task done) { link.Leave(std::move(done)); });
  if (access != nullptr) {
    RunAndWait([&access](Task done) { access->authorizer().trail().Flush(std::move(done)); });
    access->Disconnect();
  }
  admin = nullptr;
  LogInfo("stopped");
  return absl::OkStatus();
}

int Main(int argc, char** argv) {
  if (redis::IsScriptProcess(argc, argv)) return redis::RunScriptProcess();
  RaiseOpenFilesLimit();
  const StopSignals signals;
  StartLogQueue();
  Settings settings;
  OptionSet options("ring-gateway",
                    "Serves the DynamoDB, Redis and gRPC protocols of a Ringleader cluster.");
  Define(options, settings);
  ParseOrExit(options, argc, argv);
  absl::Status status = Complete(settings);
  if (status.ok()) {
    LogInfo(BuildDescription(), ", ring-gateway\n", options.Describe());
    status = Serve(settings, signals);
  }
  if (status.ok()) return 0;
  WriteLastLogLine(absl::StrCat("ring-gateway: ", status.message(), "\n"));
  return kExitUsage;
}

}  // namespace
}  // namespace ringleader::gateway

int main(int argc, char** argv) { return ringleader::gateway::Main(argc, argv); }

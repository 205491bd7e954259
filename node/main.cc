// ring-node: a storage node of a Ringleader cluster.
//
// Exit codes: 0 after SIGTERM or SIGINT; 2 for options and for a start that can't succeed as it is;
// 70 when the log's disk has failed: what it holds is unknown to the process, and a start reads it
// anew.
#include <sched.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <future>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "access/access_control.h"
#include "access/records_watcher.h"
#include "common/base/build_info.h"
#include "common/base/logging.h"
#include "common/env/clock.h"
#include "common/net/address.h"
#include "common/net/grpc_network.h"
#include "common/net/listen_address.h"
#include "common/net/unary_client.h"
#include "common/process/admin_server.h"
#include "common/process/data_encryption.h"
#include "common/process/exit_code.h"
#include "common/process/open_files.h"
#include "common/process/options.h"
#include "common/process/process_security.h"
#include "common/process/standard_services.h"
#include "node/membership/identity.h"
#include "node/node.h"

namespace ringleader {
namespace {

// Entries: at 64 partitions of one busy node a follower applies about with every tick.
constexpr size_t kFollowerGather = 64;
constexpr int64_t kElectionTicksMin = 5;
// Replicas that are opened at a time: the disk syncs for several at once.
constexpr int kOpeners = 8;
// A grant lasts from a round of heartbeats, one each tick, and is renewed several times: below this
// little is left of one. Above it a client that died holds writes up for longer than they wait.
constexpr int64_t kClientLeaseTermMinMs = 300;
constexpr int64_t kClientLeaseTermMaxMs = 60'000;
static_assert(kClientLeaseTermMaxMs <= kLeaseTermMaxMs);

struct Flags {
  std::string data;
  std::string listen = "127.0.0.1:7100";
  std::string advertise;
  std::string admin_listen = "127.0.0.1:9100";
  std::vector<std::string> coordinators = {"127.0.0.1:7000"};
  std::string zone;
  std::string cluster;
  std::string read_mode = "lease";
  int64_t tick_ms = 100;
  int64_t election_ticks = 10;
  double clock_drift = 0.01;
  int64_t cache_bytes = 256 << 20;
  int64_t memtable_bytes = 256 << 20;
  int64_t replay_bytes = static_cast<int64_t>(CheckpointOptions().replay_bytes);
  int64_t free_bytes_min = 256 << 20;
  int64_t appliers = 0;
  int64_t drain_s = 10;
  double hash_pass_h = 24;
  int64_t scrub_period_h = 24;
  std::string client_leases = "on";
  int64_t client_lease_term_ms = 1000;
  int64_t index_wait_ms = 1000;
  SecuritySettings security;
  access::AccessSettings access;
};

void DefineMembership(OptionSet& options, Flags* flags) {
  options.Add(
      {.name = "data", .help = "The directory that holds all data of this node", .required = true},
      &flags->data);
  options.BeginGroup("Network and membership");
  options.Add({.name = "listen", .help = "The host:port of the gRPC server"}, &flags->listen);
  options.Add({.name = "advertise",
               .help = "The host:port at which other processes reach this node, if it differs from "
                       "--listen. It must be unique to this node"},
              &flags->advertise);
  options.Add(
      {.name = "admin-listen", .help = "The host:port that serves /metrics, /healthz and /readyz"},
      &flags->admin_listen);
  options.AddAddresses({.name = "coordinators", .help = "The host:port of each coordinator"},
                       &flags->coordinators);
  options.Add({.name = "zone", .help = "This node's failure zone. Replicas are spread over zones"},
              &flags->zone);
  options.Add({.name = "cluster",
               .help = "Join only this cluster: its name (the coordinators' --cluster) or its id "
                       "(see `ringctl status`)"},
              &flags->cluster);
  options.Add({.name = "drain",
               .unit = "s",
               .help = "Time allowed for transferring leadership at shutdown"},
              0, 600, &flags->drain_s);
}

void DefineConsensus(OptionSet& options, Flags* flags) {
  options.BeginGroup("Raft and leases");
  options.AddChoice({.name = "read-mode", .help = "How the leader confirms a linearizable read"},
                    {"lease", "quorum"}, &flags->read_mode);
  options.Add({.name = "tick", .unit = "ms", .help = "The length of a Raft tick"}, 10, 10000,
              &flags->tick_ms);
  options.Add(
      {.name = "election-ticks",
       .help = "Ticks without a leader before an election. Half as many, but at least 5, if the "
               "leader's connection has closed. A leader lease is one tick shorter than that"},
      kElectionTicksMin, 1000, &flags->election_ticks);
  options.Add({.name = "clock-drift",
               .help = "The largest difference between the rates of two clocks, as a fraction"},
              0.0, 0.5, &flags->clock_drift);
  options.AddChoice(
      {.name = "client-leases",
       .help = "Grant leases to caching clients. --read-mode quorum also turns them off"},
      {"on", "off"}, &flags->client_leases);
  options.Add({.name = "client-lease-term",
               .unit = "ms",
               .help = "The longest time that a write waits for a client that caches its item"},
              kClientLeaseTermMinMs, kClientLeaseTermMaxMs, &flags->client_lease_term_ms);
  options.Add({.name = "index-wait",
               .unit = "ms",
               .help = "Longest time that the response to a write waits for its global index "
                       "entries; 0 turns the wait off"},
              0, 2000, &flags->index_wait_ms);
}

void DefineStorage(OptionSet& options, Flags* flags) {
  constexpr int64_t kGiB = 1 << 30;
  options.BeginGroup("Storage");
  options.Add({.name = "cache", .unit = "bytes", .help = "The size of LevelDB's block cache"},
              1 << 20, 1024 * kGiB, &flags->cache_bytes);
  options.Add(
      {.name = "memtables", .unit = "bytes", .help = "Memory for the memtables of all partitions"},
      16 << 20, 1024 * kGiB, &flags->memtable_bytes);
  options.Add(
      {.name = "replay",
       .unit = "bytes",
       .help =
           "Flush memtables early when a restart would replay more than this many bytes of log"},
      64 << 10, 1024 * kGiB, &flags->replay_bytes);
  options.Add(
      {.name = "free-min", .unit = "bytes", .help = "Reject writes when less disk space is free"},
      0, 1024 * kGiB, &flags->free_bytes_min);
  options.Add({.name = "appliers",
               .help = "Threads that evaluate, apply and read; 0 starts one for every two cores"},
              0, 64, &flags->appliers);
  options.Add({.name = "hash-pass",
               .unit = "h",
               .help = "Hours in which replicas compare hashes of all data; 0 turns this off"},
              0.0, 24.0 * 365, &flags->hash_pass_h);
  options.Add({.name = "scrub-period",
               .unit = "h",
               .help = "Hours between checksum scans of the log and table files; 0 turns them off"},
              0, 24 * 365, &flags->scrub_period_h);
}

// Returns the cluster id that --cluster gives. Returns nothing if it gives a name or is not set.
std::optional<uint64_t> ClusterIdOf(const Flags& flags) {
  uint64_t id = 0;
  if (!absl::SimpleAtoi(flags.cluster, &id)) return std::nullopt;
  return id;
}

// More threads than cores make every node of a machine wait for the others' wake-ups: with three
// nodes on two cores one thread each takes a tenth less processor time a write than two.
int AppliersOf(const Flags& flags) {
  if (flags.appliers > 0) return static_cast<int>(flags.appliers);
  cpu_set_t cores;
  if (sched_getaffinity(0, sizeof(cores), &cores) != 0) return 2;
  return std::clamp(CPU_COUNT(&cores) / 2, 1, 8);
}

NodeOptions MakeOptions(const Flags& flags) {
  NodeOptions options;
  options.data = flags.data;
  options.listen = ListenAddressFor(flags.listen);
  options.advertise = flags.advertise.empty() ? flags.listen : flags.advertise;
  options.admin_address = ReachableAddress(flags.admin_listen, options.advertise);
  options.zone = flags.zone;
  options.versions = BuildVersions();
  options.formation = ClusterIdOf(flags).value_or(0);
  options.agent.coordinators = flags.coordinators;
  options.runtime.appliers = AppliersOf(flags);
  options.runtime.openers = kOpeners;
  options.runtime.replica.tick_period = std::chrono::milliseconds(flags.tick_ms);
  replication::CoreOptions& core = options.runtime.replica.core;
  core.election_ticks =
      static_cast<uint32_t>(std::max(flags.election_ticks / 2, kElectionTicksMin));
  core.patience_ticks = static_cast<uint32_t>(flags.election_ticks) - core.election_ticks;
  options.runtime.replica.clock_drift_max = flags.clock_drift;
  options.runtime.replica.follower_gather = kFollowerGather;
  options.partition.quorum_reads = flags.read_mode == "quorum";
  options.partition.grants = flags.client_leases == "on";
  options.partition.lease.drift = flags.clock_drift;
  options.partition.index_wait = std::chrono::milliseconds(flags.index_wait_ms);
  options.partition.lease.lease_term = std::chrono::milliseconds(flags.client_lease_term_ms);
  options.partition.hash_pass = std::chrono::duration_cast<Duration>(
      std::chrono::duration<double, std::ratio<3600>>(flags.hash_pass_h));
  options.scrub.period = std::chrono::hours(flags.scrub_period_h);
  options.block_cache_bytes = static_cast<uint64_t>(flags.cache_bytes);
  options.memtable_bytes = static_cast<uint64_t>(flags.memtable_bytes);
  options.checkpoint.replay_bytes = static_cast<uint64_t>(flags.replay_bytes);
  options.runtime.log.sleep = BlockFor;
  options.free_bytes_min = static_cast<uint64_t>(flags.free_bytes_min);
  options.on_fatal = [](const absl::Status& why) {
    LogError("fatal error, exiting: ", why.ToString());
    // No destructor: nothing that would write may run any more.
    _exit(ExitCodeOf(why));
  };
  return options;
}

bool IsRegistered(FileSystem& files, const std::string& directory) {
  const auto text = ReadFile(files, JoinPath(directory, "identity"), 4096);
  const auto identity = text.ok() ? DecodeIdentity(*text) : text.status();
  return identity.ok() && identity->node != 0;
}

// Asks the coordinators in turn for their cluster's name until one responds. Returns nothing if one
// of `signals` arrives first.
std::optional<std::string> AwaitClusterName(const Flags& flags, Network& network,
                                            const sigset_t& signals) {
  const auto executor = SystemThreads().Start("cluster-name");
  UnaryClient client(network, *executor);
  const timespec pause = {.tv_sec = 0, .tv_nsec = 200'000'000};
  for (size_t attempt = 0;; ++attempt) {
    std::promise<absl::StatusOr<std::string>> promise;
    auto answer = promise.get_future();
    client.Call(flags.coordinators[attempt % flags.coordinators.size()],
                "/ringleader.coordinator.v1.Formation/Hello", "",
                {.timeout = std::chrono::seconds(2)},
                [promise = std::move(promise)](absl::StatusOr<std::string> bytes) mutable {
                  promise.set_value(std::move(bytes));
                });
    const absl::StatusOr<std::string> bytes = answer.get();
    coordinator::v1::HelloResponse response;
    if (bytes.ok() && response.ParseFromString(*bytes)) return response.cluster();
    if (attempt == 0) LogInfo("waiting for a coordinator to confirm --cluster ", flags.cluster);
    if (sigtimedwait(&signals, nullptr, &pause) > 0) return std::nullopt;
  }
}

// Checks a name in --cluster before the node first registers. Afterwards the cluster id in the data
// directory ties the node to its cluster, and the node must start without any coordinator. Returns
// the exit code if the node must not start.
std::optional<int> CheckClusterName(const Flags& flags, FileSystem& files, Network& network,
                                    const sigset_t& signals) {
  if (flags.cluster.empty() || ClusterIdOf(flags).has_value() || IsRegistered(files, flags.data)) {
    return std::nullopt;
  }
  const std::optional<std::string> name = AwaitClusterName(flags, network, signals);
  if (!name.has_value()) return 0;
  if (name->empty()) {
    LogWarning("--cluster is not checked: the coordinators' release does not report a name");
  } else if (*name != flags.cluster) {
    LogError("ring-node can't start: the coordinators belong to the cluster '", *name, "', not '",
             flags.cluster, "'. Check --coordinators and --cluster");
    return kExitUsage;
  }
  return std::nullopt;
}

// Signals are blocked in every thread and taken here.
void WaitForEnd(const sigset_t& signals) {
  int signal = 0;
  while (sigwait(&signals, &signal) != 0) continue;
  LogInfo("signal ", signal, ": transferring leadership before shutdown");
}

// The access control of a node. It is empty in an open cluster, and otherwise outlives the node.
class NodeAccess {
 public:
  NodeAccess(const Flags& flags, const ProcessSecurity& security) {
    if (!security.secured()) return;
    control_ = std::make_unique<access::AccessControl>(
        flags.access, flags.data,
        absl::StrCat("node ", flags.advertise.empty() ? flags.listen : flags.advertise),
        PosixFileSystem(), SystemThreads(), SystemClock());
  }

  // A call that starts before the node listens would need a polling thread of its own.
  void Watch(const Flags& flags, Network& network) {
    if (control_ == nullptr) return;
    watcher_ = std::make_unique<access::RecordsWatcher>(flags.coordinators, network,
                                                        SystemThreads(), control_->authorizer());
  }

  NodeOptions AddTo(NodeOptions options) const {
    if (control_ == nullptr) return options;
    options.service.authorizer = options.cache_service.authorizer = &control_->authorizer();
    options.audit_trail = &control_->trail_service();
    return options;
  }

  AdminHost WithMetrics(AdminHost host) const {
    if (control_ == nullptr) return host;
    host.collect = [collect = std::move(host.collect), this](MetricSink& sink) {
      collect(sink);
      control_->authorizer().Collect(sink);
    };
    return host;
  }

 private:
  std::unique_ptr<access::AccessControl> control_;
  std::unique_ptr<access::RecordsWatcher> watcher_;
};

int RefuseStart(const absl::Status& why) {
  LogError("ring-node can't start: ", why.message());
  return ExitCodeOf(why);
}

int Serve(const Flags& flags, const OptionSet& set) {
  signal(SIGXFSZ, SIG_IGN);  // a limit on the size of files is an error like a full disk
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  LogInfo(BuildDescription(), ", ring-node\n", set.Describe());
  const auto security = ProcessSecurity::Load(flags.security, PeerRole::kNode);
  if (!security.ok()) return RefuseStart(security.status());
  // Before the data is touched: a taken port stops the start and nothing else.
  auto admin = AdminServer::Start(flags.admin_listen, SystemClock(), security->admin_policy());
  if (!admin.ok()) return RefuseStart(admin.status());
  const auto encryption =
      DataEncryption::Open(flags.security.master_keys, DataDirectory::OfNode(flags.data));
  if (!encryption.ok()) return RefuseStart(encryption.status());
  FileSystem& files = (*encryption)->file_system();
  StandardServices standard(**admin, {"ringleader.cache.v1.Cache", "ringleader.data.v1.Data"});
  const auto network = NewGrpcNetwork(security->network_options(&standard));
  if (const auto exit_code = CheckClusterName(flags, files, *network, signals)) return *exit_code;
  NodeAccess access(flags, *security);
  auto node =
      Node::Start(access.AddTo(MakeOptions(flags)),
                  {files, *network, SystemThreads(), SystemClock()}, Random(SystemEntropy()));
  if (!node.ok()) return RefuseStart(node.status());
  access.Watch(flags, *network);
  (*admin)->Attach(
      security->WithMetrics((*encryption)->Start(access.WithMetrics((*node)->Admin()))));
  LogInfo("listening on ", flags.listen, " (port ", (*node)->port(), "), admin pages on port ",
          (*admin)->port());
  WaitForEnd(signals);
  Mutex mutex;
  Condition drained;
  bool done = false;
  (*node)->Drain(std::chrono::seconds(flags.drain_s), [&](size_t left) {
    if (left > 0)
      LogWarning(left, " partitions are still led by this node and will hold an election");
    MutexLock lock(mutex);
    done = true;
    drained.NotifyOne();
  });
  {
    MutexLock lock(mutex);
    while (!done) drained.Wait(lock);
  }
  standard.Stop();
  *admin = nullptr;
  (*encryption)->Stop();
  *node = nullptr;
  LogInfo("stopped");
  return 0;
}

int Main(int argc, char** argv) {
  RaiseOpenFilesLimit();
  Flags flags;
  OptionSet options("ring-node", "A storage node of a Ringleader cluster.");
  DefineMembership(options, &flags);
  DefineConsensus(options, &flags);
  DefineStorage(options, &flags);
  flags.security.Define(options, PeerRole::kNode);
  flags.access.Define(options);
  ParseOrExit(options, argc, argv);
  if (flags.coordinators.empty()) {
    std::fprintf(stderr, "ring-node: --coordinators needs at least one address\n");
    return kExitUsage;
  }
  for (const auto& [option, address] :
       {std::pair("--listen", &flags.listen), std::pair("--admin-listen", &flags.admin_listen)}) {
    if (flags.security.may_leave_loopback() || IsLoopback(*address)) continue;
    std::fprintf(stderr,
                 "ring-node: %s %s is not a loopback address, and there is no authentication or "
                 "TLS. Add --insecure to allow it, or require TLS with --secrets\n",
                 option, address->c_str());
    return kExitUsage;
  }
  const bool advertises = !flags.advertise.empty();
  if (const std::string& address = advertises ? flags.advertise : flags.listen;
      IsWildcard(address)) {
    std::fprintf(stderr,
                 "ring-node: %s %s is a wildcard, so others cannot reach this node by it. Set "
                 "--advertise to a host name or IP address that only this machine has\n",
                 advertises ? "--advertise" : "--listen", address.c_str());
    return kExitUsage;
  }
  return Serve(flags, options);
}

}  // namespace
}  // namespace ringleader

int main(int argc, char** argv) { return ringleader::Main(argc, argv); }

#include "node/process.h"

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
#include "common/base/log_queue.h"
#include "common/base/logging.h"
#include "common/env/clock.h"
#include "common/env/open_files.h"
#include "common/net/address.h"
#include "common/net/grpc_network.h"
#include "common/net/listen_address.h"
#include "common/net/unary_client.h"
#include "common/options/options.h"
#include "common/process/exit_code.h"
#include "common/process/resources.h"
#include "common/process/server_name.h"
#include "common/server/admin_server.h"
#include "common/server/data_encryption.h"
#include "common/server/process_security.h"
#include "common/server/standard_services.h"
#include "node/budgets.h"
#include "node/membership/identity.h"
#include "node/node.h"

namespace ringleader {
namespace {

// Entries: at 64 partitions of one busy node a follower applies about with every tick.
constexpr size_t kFollowerGather = 64;
constexpr Duration kLateAppendWait = std::chrono::milliseconds(5);
// Replicas that are opened at a time: the disk syncs for several at once.
constexpr int kOpeners = 8;

// Returns the cluster id that --cluster gives. Returns nothing if it gives a name or is not set.
std::optional<uint64_t> ClusterIdOf(const NodeFlags& flags) {
  uint64_t id = 0;
  if (!absl::SimpleAtoi(flags.cluster, &id)) return std::nullopt;
  return id;
}

NodeOptions MakeOptions(const NodeFlags& flags) {
  NodeOptions options;
  options.data = flags.data;
  options.listen = ListenAddressFor(flags.listen);
  options.advertise = flags.advertise.empty() ? flags.listen : flags.advertise;
  options.admin_address = ReachableAddress(flags.admin_listen, options.advertise);
  options.zone = flags.zone;
  options.probes_links = true;
  options.lacks_master_keys = flags.security.master_keys.empty();
  options.versions = BuildVersions();
  options.formation = ClusterIdOf(flags).value_or(0);
  options.agent.coordinators = flags.coordinators;
  options.agent.name = ServerNameOf(flags.name, options.advertise);
  DivideResources({.memory_bytes = MemoryBudget(flags.memory_bytes),
                   .open_files = OpenFilesLimit(),
                   .cores = CoresWithin(MemoryBudget(flags.memory_bytes)),
                   .cache_bytes = flags.cache_bytes,
                   .memtable_bytes = flags.memtable_bytes},
                  options);
  if (flags.appliers > 0) options.runtime.appliers = static_cast<int>(flags.appliers);
  if (flags.compactors > 0) options.compactors = static_cast<int>(flags.compactors);
  options.runtime.openers = kOpeners;
  options.runtime.replica.tick_period = std::chrono::milliseconds(flags.tick_ms);
  replication::CoreOptions& core = options.runtime.replica.core;
  core.election_ticks =
      static_cast<uint32_t>(std::max(flags.election_ticks / 2, kElectionTicksMin));
  core.patience_ticks = static_cast<uint32_t>(flags.election_ticks) - core.election_ticks;
  options.runtime.replica.clock_drift_max = flags.clock_drift;
  options.runtime.replica.follower_gather = kFollowerGather;
  options.runtime.replica.late_append_wait = kLateAppendWait;
  options.partition.quorum_reads = flags.read_mode == "quorum";
  options.partition.grants = flags.client_leases == "on";
  options.partition.lease.drift = flags.clock_drift;
  options.partition.index_wait = std::chrono::milliseconds(flags.index_wait_ms);
  options.partition.lease.lease_term = std::chrono::milliseconds(flags.client_lease_term_ms);
  options.partition.hash_pass = std::chrono::duration_cast<Duration>(
      std::chrono::duration<double, std::ratio<3600>>(flags.hash_pass_h));
  options.scrub.period = std::chrono::hours(flags.scrub_period_h);
  options.checkpoint.replay_bytes = static_cast<uint64_t>(flags.replay_bytes);
  options.runtime.log.sleep = BlockFor;
  options.free_bytes_min = static_cast<uint64_t>(flags.free_bytes_min);
  options.on_fatal = [](const absl::Status& why) {
    LogError("fatal error, exiting: ", why.ToString());
    FlushLog();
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
std::optional<std::string> AwaitClusterName(const NodeFlags& flags, Network& network,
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
std::optional<int> CheckClusterName(const NodeFlags& flags, FileSystem& files, Network& network,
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

// The access control of a node. It is empty in an open cluster, and otherwise outlives the node.
class NodeAccess {
 public:
  NodeAccess(const NodeFlags& flags, const ProcessSecurity& security) {
    if (!security.secured()) return;
    control_ = std::make_unique<access::AccessControl>(
        flags.access, flags.data,
        absl::StrCat("node ", flags.advertise.empty() ? flags.listen : flags.advertise),
        PosixFileSystem(), SystemThreads(), SystemClock());
  }

  // A call that starts before the node listens would need a polling thread of its own.
  void Watch(const NodeFlags& flags, Network& network) {
    if (control_ == nullptr) return;
    MutexLock lock(mutex_);
    watcher_ = std::make_unique<access::RecordsWatcher>(flags.coordinators, network,
                                                        SystemThreads(), control_->authorizer());
    watcher_->Learn(learned_);
  }

  NodeOptions AddTo(NodeOptions options) {
    if (control_ == nullptr) return options;
    options.on_coordinators = [this](std::vector<std::string> addresses) {
      MutexLock lock(mutex_);
      learned_ = std::move(addresses);
      if (watcher_ != nullptr) watcher_->Learn(learned_);
    };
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
  Mutex mutex_;
  std::vector<std::string> learned_ ABSL_GUARDED_BY(mutex_);  // coordinators
  std::unique_ptr<access::RecordsWatcher> watcher_ ABSL_GUARDED_BY(mutex_);
};

int RefuseStart(const absl::Status& why) {
  LogError("ring-node can't start: ", why.message());
  return ExitCodeOf(why);
}

}  // namespace

int ServeNode(const NodeFlags& flags, absl::FunctionRef<void()> while_serving) {
  signal(SIGXFSZ, SIG_IGN);  // a limit on the size of files is an error like a full disk
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  if (const absl::Status named = CheckNameOption(flags.name); !named.ok())
    return RefuseStart(named);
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
  GrpcNetworkOptions network_options = security->network_options(&standard);
  network_options.server_threads = NetworkThreadsFor(CoresWithin(MemoryBudget(flags.memory_bytes)));
  auto network = NewGrpcNetwork(network_options);
  if (flags.in_process != nullptr)
    network = flags.in_process->Wrap(std::move(network), MakeOptions(flags).advertise);
  if (const auto exit_code = CheckClusterName(flags, files, *network, signals)) return *exit_code;
  NodeAccess access(flags, *security);
  NodeOptions options = access.AddTo(MakeOptions(flags));
  options.process = standard.Probes();
  auto node = Node::Start(options, {files, *network, SystemThreads(), SystemClock()},
                          Random(SystemEntropy()));
  if (!node.ok()) return RefuseStart(node.status());
  access.Watch(flags, *network);
  (*admin)->Attach(
      security->WithMetrics((*encryption)->Start(access.WithMetrics((*node)->Admin()))));
  LogInfo("listening on ", flags.listen, " (port ", (*node)->port(), "), admin pages on port ",
          (*admin)->port());
  while_serving();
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

}  // namespace ringleader

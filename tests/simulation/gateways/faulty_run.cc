// RunGateways: a small cluster whose gateways, nodes, coordinators and links fail.
#include <algorithm>
#include <array>
#include <set>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gateway/readiness.h"
#include "tests/simulation/cluster/cluster_pressure.h"
#include "tests/simulation/gateways/gateway_run.h"
#include "tests/simulation/gateways/once_workload.h"
#include "tests/simulation/run/run_draws.h"

namespace ringleader::simulation {
namespace {

constexpr size_t kGatewayRunPartitionsMax = 8;
// Longer than the faults can hold up the stream's consumer.
constexpr Duration kClosedShardsListedFor = std::chrono::seconds(30);

ClusterOptions DrawGatewayCluster(Random& random) {
  ClusterOptions cluster;
  cluster.nodes = cluster.nodes_max = 3;
  cluster.clients = 0;
  cluster.partitions = 1U << random.Below(3);
  cluster.task_time_max = std::chrono::microseconds(random.Between(1, 500));
  cluster.node.probes_links = true;
  cluster.routes = {RoutePolicy::kAuto};
  cluster.cache_bytes = {0};
  cluster.lease_terms = {std::chrono::milliseconds(random.Between(200, 3000))};
  cluster.node.block_cache_bytes = cluster.node.memtable_bytes = 1 << 20;
  cluster.node.free_bytes_min = 64 << 10;
  cluster.node.partition.receipts.lifetime = kSimulatedReceiptLifetime;
  cluster.shard_period = std::chrono::seconds(random.Between(1, 5));
  if (random.Chance(0.3)) cluster.balancer.split_kept_for = kClosedShardsListedFor;
  return cluster;
}

// The fault model has jumps of up to an hour. Those of days also outlast a shard's time in the
// list.
enum class ClockJumps : uint8_t { kNone, kWithinAnHour, kDays };

// GatewayFaults injects one fault at a time, and undoes each after a while.
class GatewayFaults {
 public:
  GatewayFaults(GatewayRun& run, Random& random, ClockJumps jumps)
      : run_(run), world_(run.world()), random_(random), jumps_(jumps) {}

  // Returns when every fault has been undone.
  void RunFor(Duration span) {
    using Fault = void (GatewayFaults::*)();
    constexpr std::array<Fault, 11> kFaults = {
        &GatewayFaults::KillGateway,    &GatewayFaults::StopGateway, &GatewayFaults::PauseGateway,
        &GatewayFaults::CutGateway,     &GatewayFaults::AgeMap,      &GatewayFaults::KillServer,
        &GatewayFaults::PauseServer,    &GatewayFaults::Split,       &GatewayFaults::ChangeWeather,
        &GatewayFaults::LeaveStaleNode, &GatewayFaults::JumpClock};
    std::vector<uint64_t> weights = DrawWeights(random_, kFaults.size() - 1);
    weights.push_back(jumps_ != ClockJumps::kNone ? 2 * std::ranges::max(weights) : 0);
    const Duration end = world_.simulation().now() + span;
    while (world_.simulation().now() < end && world_.violation().empty()) {
      (this->*kFaults[DrawKind(random_, weights)])();
      world_.simulation().RunFor(
          DrawDuration(random_, std::chrono::milliseconds(200), std::chrono::seconds(3)));
    }
    while (pending_ > 0) world_.simulation().RunFor(std::chrono::milliseconds(100));
  }

 private:
  size_t AnyGateway() { return random_.Below(run_.hosts().size()); }

  HostId AnyOf(MachineKind kind) {
    const std::vector<HostId> hosts = world_.Hosts(kind);
    return hosts[random_.Below(hosts.size())];
  }

  HostId AnyServer() {
    return AnyOf(random_.Chance(0.5) ? MachineKind::kNode : MachineKind::kCoordinator);
  }

  void UndoLater(const char* what, Task undo) {
    ++run_.count(absl::StrCat("fault: ", what));
    ++pending_;
    world_.simulation().At(
        DrawDuration(random_, std::chrono::milliseconds(300), std::chrono::seconds(6)),
        [this, task = std::move(undo)]() mutable {
          task();
          --pending_;
        });
  }

  void KillGateway() {
    const size_t gateway = AnyGateway();
    run_.hosts().Kill(gateway);
    UndoLater("gateway killed", [this, gateway] { run_.hosts().Start(gateway); });
  }

  void StopGateway() {
    const size_t gateway = AnyGateway();
    run_.hosts().Stop(gateway);
    UndoLater("gateway stopped", [this, gateway] {
      run_.hosts().Kill(gateway);
      run_.hosts().Start(gateway);
    });
  }

  void PauseGateway() {
    const size_t gateway = AnyGateway();
    run_.hosts().Pause(gateway);
    UndoLater("gateway paused", [this, gateway] { run_.hosts().Resume(gateway); });
  }

  void CutGateway() {
    const HostId gateway = GatewayHosts::HostOf(AnyGateway());
    const HostId server = AnyServer();
    world_.network().Block(server, gateway);
    UndoLater("gateway cut from a server",
              [this, gateway, server] { world_.network().Unblock(server, gateway); });
  }

  // A gateway misses the changes of the map, but still reaches the metadata leader.
  void AgeMap() {
    const HostId gateway = GatewayHosts::HostOf(AnyGateway());
    for (const HostId host : world_.Hosts(MachineKind::kCoordinator)) {
      world_.network().Cut(host, gateway, "/ringleader.coordinator.v1.Cluster/Watch");
    }
    UndoLater("stale map", [this] { world_.network().MendLinks(); });
    random_.Chance(0.5) ? Split() : run_.workload().AddIndex();
  }

  void KillServer() {
    const HostId server = AnyServer();
    if (!world_.machine(server).up()) return;
    world_.Kill(server);
    UndoLater("server killed", [this, server] { world_.Start(server); });
  }

  void PauseServer() {
    const HostId server = AnyServer();
    world_.Pause(server);
    UndoLater("server paused", [this, server] { world_.Resume(server); });
  }

  // One node misses some writes, and is then the only one that answers.
  void LeaveStaleNode() {
    const HostId stale = AnyOf(MachineKind::kNode);
    std::vector<HostId> others = world_.Hosts(MachineKind::kNode);
    std::erase(others, stale);
    for (const HostId other : others) world_.network().Block(other, stale);
    world_.simulation().RunFor(std::chrono::milliseconds(700));
    for (const HostId other : others) world_.Pause(other);
    UndoLater("stale node left", [this, stale, others] {
      for (const HostId other : others) {
        world_.network().Unblock(other, stale);
        world_.Resume(other);
      }
    });
  }

  void Split() {
    const auto partitions = world_.Partitions();
    if (partitions.empty() || partitions.size() >= kGatewayRunPartitionsMax) return;
    coordinator::v1::SplitPartitionRequest request;
    request.set_partition(
        std::next(partitions.begin(), static_cast<int64_t>(random_.Below(partitions.size())))
            ->first);
    const auto answer = world_.administration().Administer<coordinator::v1::AdminResponse>(
        "SplitPartition", request);
    run_.count("fault: split") += answer.ok() ? 1 : 0;
  }

  // The metadata leader's clock dates the shards and ends their periods.
  void JumpClock() {
    const HostId host = random_.Chance(0.7) ? world_.MetadataLeader() : AnyOf(MachineKind::kNode);
    if (host == 0 || !jumped_.insert(host).second) return;
    const Duration step = jumps_ == ClockJumps::kDays
                              ? std::chrono::hours(random_.Between(-100, 100))
                              : std::chrono::minutes(random_.Between(-60, 60));
    world_.machine(host).clock->JumpWall(step);
    UndoLater("clock jump", [this, host, step] {
      world_.machine(host).clock->JumpWall(-step);
      jumped_.erase(host);
    });
  }

  void ChangeWeather() {
    world_.network().SetFaults(DrawWeather(random_));
    UndoLater("bad network", [this] { world_.network().SetFaults({}); });
  }

  GatewayRun& run_;
  ClusterWorld& world_;
  Random& random_;
  const ClockJumps jumps_;
  std::set<HostId> jumped_;
  int pending_ = 0;
};

void KillAll(GatewayRun& run, MachineKind kind) {
  for (const HostId host : run.world().Hosts(kind)) run.world().Kill(host);
  run.world().simulation().RunFor(gateway::Readiness::kUnreachedMax + std::chrono::seconds(1));
}

void ExpectReadiness(GatewayRun& run, bool is_ready, const char* when) {
  for (size_t gateway = 0; gateway < run.hosts().size(); ++gateway) {
    const std::string trouble = run.hosts().Trouble(gateway);
    if (trouble.empty() == is_ready) continue;
    run.world().Violation(absl::StrCat(when, ", gateway ", gateway,
                                       is_ready ? " is not ready: " : " is ready", trouble));
  }
}

}  // namespace

RunResult RunGateways(uint64_t seed) {
  Simulation simulation(seed);
  Random random = simulation.random().Fork();
  constexpr std::array<uint64_t, 4> kCaches = {0, 64 << 10, 32 << 20, 32 << 20};
  const GatewayWorkloadOptions load = {.keys = static_cast<int>(random.Between(2, 5)),
                                       .has_large_values = random.Chance(0.25)};
  const GatewayHostOptions hosts = {.gateways = 2 + random.Below(2),
                                    .workers = 1 + random.Below(3),
                                    .cache_bytes = kCaches[random.Below(kCaches.size())]};
  ClusterOptions cluster = DrawGatewayCluster(random);
  Pressure::DrawQueues(seed, cluster);
  GatewayRun run(simulation, cluster, hosts, load);
  run.AwaitService("the cluster did not form");
  run.workload().Prepare();
  const ClockJumps jumps = !random.Chance(0.25) ? ClockJumps::kNone
                           : random.Chance(0.6) ? ClockJumps::kWithinAnHour
                                                : ClockJumps::kDays;
  const bool has_messages = jumps != ClockJumps::kDays;
  const bool has_full_cache = jumps == ClockJumps::kNone;  // its keys expire by the time of day
  if (has_messages) run.messaging().Prepare();
  if (has_full_cache) run.full_cache().Prepare();
  run.consumer().Prepare();
  OnceWorkload once(run.world(), run.clients());
  once.Prepare();
  if (!run.world().violation().empty()) return run.Result(seed);
  run.workload().Start();
  if (has_messages) run.messaging().Start();
  if (has_full_cache) run.full_cache().Start();
  run.contention().Start();
  run.consumer().Start();
  once.Start();
  simulation.RunFor(std::chrono::seconds(2));
  GatewayFaults(run, random, jumps).RunFor(std::chrono::seconds(random.Between(6, 14)));
  run.AwaitService("after healing");
  run.workload().Finish();
  once.Finish();
  run.contention().Finish();
  if (has_messages) run.messaging().Finish();
  if (has_full_cache) run.full_cache().Finish();
  if (run.world().options().balancer.split_kept_for == kClosedShardsListedFor)
    simulation.RunFor(kClosedShardsListedFor);
  run.consumer().Finish();
  run.workload().UseEverything();
  KillAll(run, MachineKind::kCoordinator);
  ExpectReadiness(run, true, "without coordinators");
  run.workload().UseEverything();
  KillAll(run, MachineKind::kNode);
  ExpectReadiness(run, false, "without nodes");
  return run.Result(seed);
}

}  // namespace ringleader::simulation

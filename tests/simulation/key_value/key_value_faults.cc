#include "tests/simulation/key_value/key_value_faults.h"

#include <array>

#include "absl/strings/str_cat.h"
#include "tests/simulation/cluster/cluster_pressure.h"
#include "tests/simulation/run/run_draws.h"

namespace ringleader::simulation {

using std::chrono::milliseconds;
using std::chrono::seconds;

ClusterOptions DrawKeyValueCluster(Random& random) {
  ClusterOptions cluster;
  cluster.nodes = cluster.nodes_max = 3;
  cluster.clients = kKeyValueClients;
  cluster.partitions = 1U << random.Below(2);
  cluster.task_time_max = std::chrono::microseconds(random.Between(1, 300));
  cluster.clock_rate_spread = 0.002;
  cluster.clock_step_max = milliseconds(2);
  cluster.routes = {RoutePolicy::kAuto, RoutePolicy::kDirect, RoutePolicy::kCoordinators};
  cluster.cache_bytes = {0, 1 << 20};
  cluster.door_cache_bytes = random.Chance(0.5) ? 0 : 1 << 20;
  cluster.node.partition.grants = random.Chance(0.85);
  cluster.node.block_cache_bytes = cluster.node.memtable_bytes = 1 << 20;
  cluster.node.free_bytes_min = 64 << 10;
  Pressure::DrawMisses(random, cluster);
  return cluster;
}

std::vector<HostId> KeyValueFaults::Servers() const {
  std::vector<HostId> servers = world_.Hosts(MachineKind::kNode);
  for (const HostId host : world_.Hosts(MachineKind::kCoordinator)) servers.push_back(host);
  return servers;
}

void KeyValueFaults::UndoLater(const char* what, Task undo) {
  ++counts_[absl::StrCat("fault: ", what)];
  ++pending_;
  simulation_.At(milliseconds(random_.Between(200, 7000)),
                 [this, task = std::move(undo)]() mutable {
                   task();
                   --pending_;
                 });
}

void KeyValueFaults::HarmClient(int client, const std::function<void(int)>& restarted) {
  const HostId host = kClientHosts + 1 + client;
  if (const uint64_t kind = random_.Below(5); kind < 2) {
    world_.Pause(host);
    UndoLater("client paused", [this, host] { world_.Resume(host); });
  } else if (kind < 4) {
    // Either its requests or their responses are lost.
    for (const HostId server : Servers())
      kind == 2 ? world_.network().Block(host, server) : world_.network().Block(server, host);
    UndoLater("client cut off", [this] { world_.network().UnblockAll(); });
  } else {
    ++counts_["fault: client killed"];
    world_.Kill(host);
    world_.Start(host);
    restarted(client);
  }
}

void KeyValueFaults::HarmServer() {
  const HostId host = Servers()[random_.Below(Servers().size())];
  if (!world_.machine(host).up()) return;
  if (random_.Chance(0.5)) {
    world_.Pause(host);
    return UndoLater("server paused", [this, host] { world_.Resume(host); });
  }
  world_.Kill(host);
  UndoLater("server killed", [this, host] { world_.Start(host); });
}

void KeyValueFaults::Split() {
  const auto partitions = world_.Partitions();
  if (partitions.empty() || partitions.size() >= 5) return;
  coordinator::v1::SplitPartitionRequest request;
  request.set_partition(
      std::next(partitions.begin(), random_.Between(0, std::ssize(partitions) - 1))->first);
  counts_["fault: split"] +=
      world_.administration()
              .Administer<coordinator::v1::AdminResponse>("SplitPartition", request)
              .ok()
          ? 1
          : 0;
}

void KeyValueFaults::StepClocks() {
  const HostId first = random_.Chance(0.7) ? kClientHosts : kNodeHosts;
  const HostId host = first + random_.Between(1, 3);
  const Duration step = std::chrono::minutes(random_.Between(-60, 60));
  world_.StepClock(host);
  world_.machine(host).clock->JumpWall(step);
  if (first == kClientHosts && random_.Chance(0.3))
    world_.machine(host).clock->JumpBoot(seconds(random_.Between(1, 5)));
  UndoLater("clock jump", [this, host, step] { world_.machine(host).clock->JumpWall(-step); });
}

void KeyValueFaults::ChangeWeather() {
  world_.network().SetFaults(DrawWeather(random_));
  UndoLater("bad network", [this] { world_.network().SetFaults({}); });
}

void KeyValueFaults::Inject(int faults, const std::function<int()>& victim,
                            const std::function<void(int)>& restarted) {
  constexpr std::array kOthers = {&KeyValueFaults::HarmServer, &KeyValueFaults::Split,
                                  &KeyValueFaults::StepClocks, &KeyValueFaults::ChangeWeather};
  for (int fault = 0; fault < faults && world_.violation().empty(); ++fault) {
    simulation_.RunFor(DrawDuration(random_, milliseconds(300), seconds(5)));
    if (const uint64_t kind = random_.Below(kOthers.size() + 2); kind < kOthers.size()) {
      (this->*kOthers[kind])();
    } else {
      HarmClient(random_.Chance(0.6) ? victim() : static_cast<int>(random_.Below(kKeyValueClients)),
                 restarted);
    }
  }
  while (pending_ > 0) simulation_.RunFor(milliseconds(100));
}

}  // namespace ringleader::simulation

// RunLargeCluster. tests/bench/README.md has its figures.
#include <sys/resource.h>

#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/simulation/gateways/gateway_run.h"

namespace ringleader::simulation {
namespace {

constexpr int kLargeZones = 3;
constexpr size_t kIdleTables = 100;
constexpr int64_t kMeasuredSeconds = 4;

ClusterOptions LargeClusterOptions() {
  ClusterOptions cluster;
  cluster.nodes = cluster.nodes_max = 100;
  cluster.zones = kLargeZones;
  cluster.partitions = 2048;
  cluster.clients = 0;
  cluster.routes = {RoutePolicy::kAuto};
  cluster.cache_bytes = {0};
  cluster.watch_period = std::chrono::seconds(2);
  cluster.balancer.leaders_settle = std::chrono::seconds(1);
  cluster.balancer.transfers_max = 64;
  cluster.node.block_cache_bytes = 1 << 20;
  cluster.node.free_bytes_min = 64 << 10;
  return cluster;
}

// Counts the traffic of the metadata leader and of the busiest node, in both directions. The memory
// is that of the whole simulation, including its disks, and differs a little between runs.
void MeasureMessages(GatewayRun& run, const char* state) {
  ClusterWorld& world = run.world();
  std::vector<HostId> hosts = world.Hosts(MachineKind::kNode);
  hosts.push_back(world.MetadataLeader());
  std::vector<uint64_t> messages, bytes;
  for (const HostId host : hosts) {
    messages.push_back(world.network().MessagesAt(host));
    bytes.push_back(world.network().BytesAt(host));
  }
  const uint64_t served = run.workload().succeeded();
  world.simulation().RunFor(std::chrono::seconds(kMeasuredSeconds));
  for (size_t i = 0; i < hosts.size(); ++i) {
    messages[i] = (world.network().MessagesAt(hosts[i]) - messages[i]) / kMeasuredSeconds;
    bytes[i] = (world.network().BytesAt(hosts[i]) - bytes[i]) / kMeasuredSeconds;
  }
  for (const auto& [unit, rates] : {std::pair("messages", messages), std::pair("bytes", bytes)}) {
    const std::string name = absl::StrCat("per second, ", state, ": ", unit);
    run.count(name + " at the metadata leader") = rates.back();
    run.count(name + " at the busiest node") = *std::max_element(rates.begin(), rates.end() - 1);
  }
  rusage usage = {};
  CHECK_EQ(getrusage(RUSAGE_SELF, &usage), 0);
  run.count(absl::StrCat("peak MiB of all processes, ", state)) = usage.ru_maxrss >> 10;
  run.count(absl::StrCat("per second, ", state, ": requests")) =
      (run.workload().succeeded() - served) / kMeasuredSeconds;
}

// A new cluster spreads its leaders, and every process hears of each change.
void AwaitBalance(ClusterWorld& world) {
  constexpr int kRoundsMax = 15;
  const auto& store = world.machine(world.MetadataLeader()).coordinator->store();
  for (int round = 0; round < kRoundsMax; ++round) {
    const uint64_t version = store.metadata().version();
    world.simulation().RunFor(std::chrono::seconds(2));
    if (store.metadata().version() == version) return;
  }
  world.Violation("the map of an idle cluster keeps changing");
}

void CreateIdleTables(GatewayRun& run) {
  const auto created = std::make_shared<size_t>(0);
  for (size_t i = 0; i < kIdleTables; ++i) {
    run.clients().DynamoDb(
        "CreateTable",
        absl::StrCat(R"({"TableName":"idle-)", i, R"(","BillingMode":"PAY_PER_REQUEST",)",
                     R"("KeySchema":[{"AttributeName":"id","KeyType":"HASH"}],)",
                     R"("AttributeDefinitions":[{"AttributeName":"id","AttributeType":"S"}]})"),
        [created](const GatewayReply& reply) { *created += reply.outcome == GatewayReply::kDone; });
  }
  run.world().simulation().RunFor(std::chrono::seconds(5));
  if (*created != kIdleTables)
    run.world().Violation(absl::StrCat("only ", *created, " idle tables were created"));
}

// The zone of the metadata leader is lost, with a third of the nodes and of the gateways.
void LoseZone(GatewayRun& run) {
  ClusterWorld& world = run.world();
  const HostId leader = world.MetadataLeader();
  const uint64_t zone = leader % kLargeZones;
  world.Kill(leader);
  for (const HostId host : world.Hosts(MachineKind::kNode)) {
    if (world.machine(host).number % kLargeZones == zone) world.Kill(host);
  }
  for (size_t gateway = zone; gateway < run.hosts().size(); gateway += kLargeZones)
    run.hosts().Kill(gateway);
}

void TimeService(GatewayRun& run, const char* when) {
  const Duration began = run.world().simulation().now();
  run.AwaitService(when);
  run.count(absl::StrCat("milliseconds until all serve ", when)) =
      (run.world().simulation().now() - began) / std::chrono::milliseconds(1);
}

}  // namespace

RunResult RunLargeCluster(uint64_t seed) {
  Simulation simulation(seed);
  GatewayRun run(simulation, LargeClusterOptions(), {.gateways = 50, .workers = 2},
                 {.keys = 100, .lanes = 50, .follows_names = false});
  TimeService(run, "after the start");
  run.workload().Prepare();
  if (!run.world().violation().empty()) return run.Result(seed);
  AwaitBalance(run.world());
  MeasureMessages(run, "idle");
  CreateIdleTables(run);
  MeasureMessages(run, "with idle tables");
  if (run.count("per second, with idle tables: bytes at the metadata leader") >
      2 * run.count("per second, idle: bytes at the metadata leader"))
    run.world().Violation("idle tables have doubled the traffic of the metadata leader");
  run.workload().Start();
  MeasureMessages(run, "under load");
  LoseZone(run);
  TimeService(run, "after the loss of a zone");
  const uint64_t served = run.workload().succeeded();
  MeasureMessages(run, "without a zone");
  if (run.workload().succeeded() == served)
    run.world().Violation("nothing is served without a zone");
  run.workload().Finish();
  run.workload().UseEverything();
  return run.Result(seed);
}

}  // namespace ringleader::simulation

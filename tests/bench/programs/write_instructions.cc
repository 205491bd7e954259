// write-instructions: what nodes execute for writes of keys that nobody holds, to be counted by
// callgrind (tests/bench/client-cache, part `instructions`).
//
//   write-instructions leases|off
//
// The whole cluster in virtual time on one thread: the same instructions in each run, however busy
// the machine is. With leases another client holds other keys meanwhile.
#include <chrono>
#include <cstdio>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/logging.h"
#include "tests/simulation/cluster/cluster_world.h"

namespace ringleader::simulation {

constexpr int kHeld = 16;
constexpr int kWarmUp = 500;
constexpr int kWrites = 2000;
constexpr int kKeys = 1000;
constexpr int kReader = 0, kWriter = 1;
constexpr absl::string_view kTable = "things";

static Item KeyItem(const std::string& id) {
  Item key;
  key.Set("id", AttributeValue::String(id));
  return key;
}

static void Write(ClusterWorld& world, const std::string& id) {
  Item item = KeyItem(id);
  item.Set("value", AttributeValue::Binary(std::string(100, 'v')));
  CHECK_OK(world.connection(kWriter).Put(kTable, item, {}));
}

// By its name callgrind knows what to count.
[[gnu::noinline]] void CountedWrites(ClusterWorld& world) {
  for (int i = 0; i < kWrites; ++i) Write(world, absl::StrCat("free-", i % kKeys));
}

static int Main(int argc, char** argv) {
  const std::string leases = argc == 2 ? argv[1] : "";
  if (leases != "leases" && leases != "off") {
    std::fprintf(stderr, "usage: write-instructions leases|off\n");
    return 2;
  }
  SetLogLevel(LogLevel::kOff);
  Simulation simulation(1);
  ClusterOptions options;
  options.nodes = options.nodes_max = 3;
  options.clients = 2;
  options.partitions = 1;
  options.routes = {RoutePolicy::kDirect};
  options.cache_bytes = {1 << 20};
  options.node.partition.grants = leases == "leases";
  ClusterWorld world(simulation, options);
  world.Create();
  simulation.RunFor(std::chrono::seconds(5));
  CHECK_OK(
      world.administration().CreateTable(kTable, {.partition = {"id", AttributeType::kString}}));
  simulation.RunFor(std::chrono::seconds(2));
  for (int i = 0; i < kHeld; ++i) Write(world, absl::StrCat("held-", i));
  for (int reads = 0; reads < 20 * kHeld; ++reads) {
    CHECK_OK(
        world.connection(kReader).Get(kTable, KeyItem(absl::StrCat("held-", reads % kHeld)), {}));
    simulation.RunFor(std::chrono::milliseconds(10));
  }
  const uint64_t held = world.connection(kReader).cache_statistics().entries;
  CHECK_EQ(held, leases == "leases" ? kHeld : 0u);
  for (int i = 0; i < kWarmUp; ++i) Write(world, absl::StrCat("free-", i));
  CountedWrites(world);
  std::printf("%d\n", kWrites);
  return 0;
}

}  // namespace ringleader::simulation

int main(int argc, char** argv) { return ringleader::simulation::Main(argc, argv); }

#include "tests/simulation/sick/calm_run.h"

#include <algorithm>

#include "absl/strings/str_join.h"

namespace ringleader::simulation {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration kStrainLasts = seconds(40);

std::vector<HostId> ServersOf(GatewayRun& run) {
  std::vector<HostId> servers = run.world().Hosts(MachineKind::kNode);
  for (const HostId host : run.world().Hosts(MachineKind::kCoordinator)) servers.push_back(host);
  for (size_t gateway = 0; gateway < run.hosts().size(); ++gateway)
    servers.push_back(GatewayHosts::HostOf(gateway));
  return servers;
}

// `allows_alarms`: those about a process that is down are expected.
void ExpectNobodySick(ClusterWorld& world, Duration span, bool allows_alarms) {
  const Duration end = world.simulation().now() + span;
  while (world.simulation().now() < end && world.violation().empty()) {
    world.simulation().RunFor(milliseconds(500));
    const auto status = world.administration().Administer<coordinator::v1::StatusResponse>(
        "Status", coordinator::v1::StatusRequest());
    if (!status.ok()) continue;
    if (!status->sicknesses().empty())
      world.Violation("a needless verdict: " + status->sicknesses(0).description());
    if (!allows_alarms && !status->alarms().empty())
      world.Violation("a needless alarm: " + status->alarms(0));
  }
}

void ExpectSteadyLeaders(ClusterWorld& world) {
  const uint64_t before = world.elections();
  ExpectNobodySick(world, kStrainLasts, /*allows_alarms=*/false);
  if (world.elections() != before)
    world.Violation(absl::StrCat(world.elections() - before, " leaders changed needlessly"));
}

// Every link is slow and unsteady, and so is every disk.
void OverloadEvenly(GatewayRun& run, Random& random) {
  ClusterWorld& world = run.world();
  const LinkSickness crowded{.delay = milliseconds(random.Between(0, 30)),
                             .retransmissions = random.Chance(0.5) ? 0 : 0.15};
  for (const HostId from : ServersOf(run)) {
    for (const HostId to : ServersOf(run)) world.network().Sicken(from, to, crowded);
  }
  world.network().SetFaults({.delay_max = milliseconds(random.Between(5, 40))});
  const Duration sync_time_max = milliseconds(random.Between(20, 200));
  for (const HostId host : world.Hosts(MachineKind::kNode)) world.SlowDisk(host, sync_time_max);
  ExpectSteadyLeaders(world);
}

// The appends of the one node with a working disk arrive, so an election would help no partition.
void StallFollowers(ClusterWorld& world, Random& random) {
  std::vector<HostId> stalled = world.Hosts(MachineKind::kNode);
  const HostId healthy = stalled[random.Below(stalled.size())];
  std::erase(stalled, healthy);
  auto led = world.Partitions();
  std::erase_if(led, [&](const auto& each) { return world.LeaderOf(each.first) != healthy; });
  for (const HostId host : stalled) world.machine(host).threads->Hang("log");
  world.simulation().RunFor(seconds(random.Between(5, 8)));
  for (const auto& [id, record] : led) {
    if (world.LeaderOf(id) != healthy)
      world.Violation(absl::StrCat("the leader of partition ", id, " stepped down needlessly"));
  }
  for (const HostId host : stalled) world.machine(host).threads->Hang("");
  world.simulation().RunFor(seconds(15));
}

void RestartInTurn(ClusterWorld& world, Random& random) {
  for (const HostId host : world.Hosts(MachineKind::kNode)) {
    const auto has_drained = std::make_shared<bool>();
    world.machine(host).node->Drain(seconds(10), [has_drained](size_t) { *has_drained = true; });
    while (!*has_drained) world.simulation().RunFor(milliseconds(10));
    world.Kill(host);
    ExpectNobodySick(world, milliseconds(random.Between(200, 8000)), /*allows_alarms=*/true);
    world.Start(host);
    ExpectNobodySick(world, seconds(random.Between(3, 6)), /*allows_alarms=*/true);
  }
  if (!AwaitEvenLeaders(world, seconds(30)))
    world.Violation("a node does not lead again after an orderly restart");
}

}  // namespace

bool AwaitEvenLeaders(ClusterWorld& world, Duration within) {
  for (const Duration end = world.simulation().now() + within; world.simulation().now() < end;) {
    std::map<HostId, int> led;
    for (const HostId host : world.Hosts(MachineKind::kNode)) {
      if (world.machine(host).up()) led[host] = 0;
    }
    for (const auto& [id, record] : world.Partitions()) ++led[world.LeaderOf(id)];
    const auto [least, most] =
        std::ranges::minmax_element(led, {}, &std::pair<const HostId, int>::second);
    if (!led.contains(0) && least->second > 0 && most->second - least->second < 2) return true;
    world.simulation().RunFor(milliseconds(500));
  }
  return false;
}

void SeparateZones(GatewayRun& run, Random& random) {
  const int64_t nearest_ms = random.Between(1, 20);
  for (const HostId from : ServersOf(run)) {
    for (const HostId to : ServersOf(run)) {
      const auto zones = std::pair(from % kNodeHosts % 3, to % kNodeHosts % 3);
      if (zones.first == zones.second) continue;
      const auto factor = static_cast<int64_t>(zones.first + zones.second);
      run.world().network().Sicken(from, to, {.delay = milliseconds(nearest_ms * factor)});
    }
  }
}

void RunUnderStrain(GatewayRun& run, Strain strain, Random& random) {
  switch (strain) {
    case Strain::kEvenOverload:
      ++run.count("no fault: even overload");
      return OverloadEvenly(run, random);
    case Strain::kUnevenZones:
      ++run.count("no fault: uneven zones");
      return ExpectSteadyLeaders(run.world());
    case Strain::kRollingRestart:
      ++run.count("no fault: rolling restart");
      return RestartInTurn(run.world(), random);
    case Strain::kStalledFollowers:
      ++run.count("no fault: stalled followers");
      return StallFollowers(run.world(), random);
  }
}

}  // namespace ringleader::simulation

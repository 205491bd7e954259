#include "tests/simulation/sick/sick_run.h"

#include <array>

#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "common/base/logging.h"
#include "tests/simulation/cluster/cluster_pressure.h"
#include "tests/simulation/sick/calm_run.h"
#include "tests/simulation/sick/progress_lanes.h"
#include "tests/simulation/sick/sick_faults.h"
#include "tests/simulation/sick/site_operator.h"

namespace ringleader::simulation {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using LaneKind = ProgressLanes::Kind;

constexpr Duration kFaultBeginsAfter = seconds(3);
constexpr Duration kFaultIsWatchedFor = seconds(30);
constexpr int kFlapsWatched = 3;
// After this time a slow node delays no operation on an item any more.
constexpr Duration kSlownessEndsAfter = seconds(20);
constexpr Duration kSlowAttemptMin = milliseconds(100);
constexpr Duration kSuccessorKnownWithin = seconds(1);

// The timers are those of ring-node.
ClusterOptions DrawSickCluster(SickLayout layout, bool has_fault, Random& random) {
  ClusterOptions cluster;
  cluster.nodes = cluster.nodes_max =
      random.Chance(0.7) ? 3 : static_cast<int>(random.Between(4, 5));
  if (layout == SickLayout::kMachines) {
    cluster.nodes = 3;
    cluster.nodes_max = has_fault ? 4 : 3;
  } else if (layout == SickLayout::kZones) {
    cluster.nodes = cluster.nodes_max = 6;
    cluster.zones = 3;
    cluster.balancer.dead_after = seconds(50);
  }
  cluster.clients = 2;
  cluster.partitions = 8;
  cluster.routes = {RoutePolicy::kAuto};
  cluster.cache_bytes = {0, 1 << 20};  // the clients count from 1
  cluster.request_timeout = seconds(10);
  cluster.watch_period = milliseconds(100);
  cluster.node.probes_links = true;
  cluster.node.block_cache_bytes = 1 << 20;
  cluster.node.memtable_bytes = 16 << 20;
  cluster.node.free_bytes_min = 64 << 10;
  cluster.node.runtime.replica.core.election_ticks = 5;
  cluster.node.runtime.replica.core.patience_ticks = 5;
  Pressure::DrawMisses(random, cluster);
  return cluster;
}

// SickChecks judges the lanes and the cluster's health from the beginning of a fault until now.
class SickChecks {
 public:
  SickChecks(GatewayRun& run, const ProgressLanes& lanes, const SickCase& sick, Duration began)
      : run_(run), world_(run.world()), lanes_(lanes), sick_(sick), began_(began) {}

  void CheckAll() {
    for (const ProgressLanes::Lane& lane : lanes_.lanes()) {
      CheckGaps(lane);
      if (lane.kind == LaneKind::kEventualRead) CheckFreshness(lane);
    }
    if (sick_.ends_slowness) CheckSpeed();
    if (sick_.flap_period > Duration(0)) CheckFlaps();
    if (!sick_.named.empty()) CheckHealth();
    if (sick_.vanished_node != 0) CheckWaitingReads();
    if (sick_.stalled_coordinator != 0) CheckStalledCoordinator();
    if (sick_.yielding_leader != 0 && world_.MetadataLeader() == sick_.yielding_leader)
      Fail("it still leads the metadata");
    if (!sick_.sick_nodes.empty()) CheckSiteStatus(world_, sick_);
  }

  // Waits until other nodes lead all partitions of the vanished one.
  void AwaitSuccessors() {
    Simulation& simulation = world_.simulation();
    for (const auto& [id, record] : world_.Partitions()) {
      while ((world_.LeaderOf(id) == 0 || world_.LeaderOf(id) == sick_.vanished_node) &&
             simulation.now() < began_ + sick_.item_gap_max)
        simulation.RunFor(milliseconds(50));
    }
    replaced_ = simulation.now();
  }

 private:
  void Fail(const std::string& what) { world_.Violation(absl::StrCat(sick_.name, ": ", what)); }

  void CheckGaps(const ProgressLanes::Lane& lane) {
    Duration last = began_;
    Duration longest{0};
    for (const ProgressLanes::Attempt& attempt : lane.attempts) {
      if (!attempt.has_succeeded || attempt.ended < began_) continue;
      longest = std::max(longest, attempt.ended - std::exchange(last, attempt.ended));
    }
    longest = std::max(longest, world_.simulation().now() - last);
    LogInfo("the longest gap of ", lane.name, ": ", longest / milliseconds(1), " ms");
    if (longest > (lane.kind == LaneKind::kItem ? sick_.item_gap_max : sick_.gap_max))
      Fail(absl::StrCat(lane.name, " had no success for ", longest / milliseconds(1), " ms"));
  }

  // A replica or an index that stays behind would fail only some of the reads.
  void CheckFreshness(const ProgressLanes::Lane& lane) {
    for (const ProgressLanes::Attempt& attempt : lane.attempts) {
      if (attempt.has_succeeded || attempt.began < began_ + kSlownessEndsAfter ||
          sick_.flap_period > Duration(0) || sick_.ends_slowness)
        continue;
      return Fail(absl::StrCat(lane.name, " still missed a write ",
                               (attempt.began - began_) / seconds(1), " s after the fault began"));
    }
  }

  void CheckSpeed() {
    size_t all = 0;
    size_t slow = 0;
    for (const ProgressLanes::Lane& lane : lanes_.lanes()) {
      for (const ProgressLanes::Attempt& attempt : lane.attempts) {
        if (lane.kind != LaneKind::kItem || attempt.began < began_ + kSlownessEndsAfter) continue;
        ++all;
        if (attempt.ended - attempt.began < kSlowAttemptMin) continue;
        ++slow;
        LogInfo("slow at ", attempt.began / milliseconds(1), " ms: ", lane.name);
      }
    }
    if (100 * slow > all) Fail(absl::StrCat(slow, " of ", all, " late operations are still slow"));
  }

  void CheckFlaps() {
    for (const ProgressLanes::Lane& lane : lanes_.lanes()) {
      for (const ProgressLanes::Attempt& attempt : lane.attempts) {
        if (lane.kind == LaneKind::kItem && attempt.began > began_ + sick_.flap_period / 2 &&
            attempt.ended - attempt.began > seconds(1))
          return Fail(absl::StrCat("a later flap stalled ", lane.name));
      }
    }
  }

  void CheckWaitingReads() {
    for (const ProgressLanes::Lane& lane : lanes_.lanes()) {
      for (const ProgressLanes::Attempt& attempt : lane.attempts) {
        if (lane.needs_only_leader && attempt.began < replaced_ &&
            attempt.ended > replaced_ + kSuccessorKnownWithin)
          return Fail(absl::StrCat(lane.name, " waited for a leader that was replaced"));
      }
    }
  }

  void CheckStalledCoordinator() {
    const auto table = NativeClient(world_).CreateTable("late", coordinator::v1::StreamView());
    if (!table.ok()) return Fail("no table can be created: " + table.status().ToString());
    const auto answer =
        CallServer(world_, sick_.stalled_coordinator, "/ringleader.data.v1.Data/Execute",
                   GetById("late", "any").SerializeAsString(), sick_.gap_max);
    data::v1::Response response;
    if (!answer.ok() || !response.ParseFromString(*answer) ||
        response.error() != data::v1::ERROR_NONE)
      Fail(absl::StrCat("it does not serve a new table: ", answer.status().message(),
                        response.message()));
  }

  bool Names(const std::string& text, HostId host) const {
    if (host >= kGatewayHosts)
      return absl::StrContains(text, absl::StrCat("gateway-", host - kGatewayHosts));
    const ClusterMachine& machine = world_.machine(host);
    return absl::StrContains(text, machine.address) ||
           (machine.kind == MachineKind::kCoordinator &&
            absl::StrContains(text, absl::StrCat("Coordinator ", machine.number - 1, " ")));
  }

  // Coordinators are probed rarely, so only one link may show that a site's coordinator is slow.
  // Nothing then tells its ends apart, and the warning names both.
  bool IsSlowLinkToSite(const coordinator::v1::Sickness& sickness) const {
    return sick_.ends_slowness && !sickness.is_alarm() && sickness.node() == 0 &&
           sickness.peers_size() == 1 && std::ranges::any_of(sick_.named, [&sickness](HostId host) {
             return host < kNodeHosts &&
                    sickness.peers(0) == absl::StrCat("coordinator ", host - 1);
           });
  }

  // A verdict on anybody else is as wrong as none.
  void CheckHealth() {
    const auto status = world_.administration().Administer<coordinator::v1::StatusResponse>(
        "Status", coordinator::v1::StatusRequest());
    if (!status.ok()) return Fail("there is no status: " + status.status().ToString());
    const auto names_cause = [this](const std::string& text) {
      return std::ranges::any_of(sick_.named, [&](HostId host) { return Names(text, host); });
    };
    const std::string all =
        absl::StrCat(absl::StrJoin(status->alarms(), " "), absl::StrJoin(status->warnings(), " "));
    if (!names_cause(all)) Fail("health does not name it. It reports: " + all);
    for (const coordinator::v1::Sickness& sickness : status->sicknesses()) {
      ++run_.count("verdict: " + coordinator::v1::Sickness::Symptom_Name(sickness.symptom()));
      if (!names_cause(sickness.description()) && !IsSlowLinkToSite(sickness))
        Fail("a wrong verdict: " + sickness.description());
    }
  }

  GatewayRun& run_;
  ClusterWorld& world_;
  const ProgressLanes& lanes_;
  const SickCase& sick_;
  const Duration began_;
  Duration replaced_{0};  // when AwaitSuccessors returned
};

void SplitSomePartition(ClusterWorld& world, Random& random) {
  coordinator::v1::SplitPartitionRequest request;
  request.set_partition(1 + random.Below(world.options().partitions));
  world.administration()
      .Administer<coordinator::v1::AdminResponse>("SplitPartition", request)
      .IgnoreError();
}

// Two zones are often much closer to each other than to the third.
void SpreadSites(ClusterWorld& world, const SiteMap& sites, int64_t delay_ms_max, Random& random) {
  for (size_t site = 0; site < SiteMap::kSites; ++site) {
    const std::array<int64_t, 3> delays_ms = {1, delay_ms_max, random.Between(1, delay_ms_max)};
    SickenBetween(world.network(), sites.ServersAt(site), sites.ServersAt(site + 1),
                  {.delay = milliseconds(delays_ms[random.Below(delays_ms.size())])});
  }
}

void RunFault(GatewayRun& run, ProgressLanes& lanes, SickCase sick, Random& random) {
  Simulation& simulation = run.world().simulation();
  const Duration began = simulation.now() + kFaultBeginsAfter;
  ++run.count("fault: " + sick.name);
  LogInfo("in ", kFaultBeginsAfter / seconds(1), " s: ", sick.name);
  lanes.Start(sick.has_large_items);
  const Duration end = began + std::max(kFaultIsWatchedFor, (kFlapsWatched - 1) * sick.flap_period +
                                                                sick.flap_period / 2);
  SickChecks checks(run, lanes, sick, began);
  if (sick.vanished_node != 0) checks.AwaitSuccessors();
  // A split shows whether the gateways still follow the map. It also pauses a partition.
  if (!sick.ends_slowness && sick.flap_period == Duration(0) && random.Chance(0.5)) {
    simulation.RunFor(began + seconds(random.Between(12, 15)) - simulation.now());
    SplitSomePartition(run.world(), random);
    sick.item_gap_max += sick.metadata_sync_max;  // the children wait for the metadata
  }
  if (simulation.now() < end) simulation.RunFor(end - simulation.now());
  checks.CheckAll();
}

}  // namespace

RunResult RunSickMachine(uint64_t seed, SickLayout layout) {
  Simulation simulation(seed);
  Random random = simulation.random().Fork();
  const bool has_sites = layout != SickLayout::kHosts;
  const size_t faults = has_sites ? CountSiteCases() : CountSickCases();
  // Consecutive seeds take the cases in turn, so that a few seeds cover all of them.
  const size_t kind = seed % (faults + kStrains);
  GatewayHostOptions gateways{.gateways = 2, .workers = 1 + random.Below(2)};
  if (has_sites) gateways.gateways = SiteMap::kSites;
  GatewayRun run(simulation, DrawSickCluster(layout, kind < faults, random), gateways,
                 {.keys = 3, .lanes = 3, .pause_max = milliseconds(300), .follows_names = false});
  ProgressLanes lanes(run.world(), run.hosts());
  const SiteMap sites(run.world(), has_sites ? random.Below(SiteMap::kSites) : 0);
  const bool is_spread = kind == faults + static_cast<size_t>(Strain::kUnevenZones);
  if (layout == SickLayout::kZones) {
    SpreadSites(run.world(), sites, is_spread ? 30 : 2, random);
  } else if (is_spread) {
    SeparateZones(run, random);
  }
  run.AwaitService("the cluster did not form");
  if (!AwaitEvenLeaders(run.world(), seconds(120))) run.world().Violation("the leaders are uneven");
  simulation.RunFor(seconds(random.Between(10, 12)));
  run.workload().Prepare();
  lanes.Prepare();
  if (!run.world().violation().empty()) return run.Result(seed);
  run.workload().Start();
  SickCase sick;
  if (kind < faults) {
    sick = has_sites ? PlanSiteCase(kind, run.world(), sites, random, kFaultBeginsAfter)
                     : PlanSickCase(kind, run.world(), run.hosts(), random, kFaultBeginsAfter);
    RunFault(run, lanes, sick, random);
  } else {
    lanes.Start(/*has_large_items=*/false);
    RunUnderStrain(run, static_cast<Strain>(kind - faults), random);
  }
  lanes.Finish();
  if (!sick.sick_nodes.empty() && run.world().violation().empty()) ReplaceSite(run.world(), sick);
  run.workload().Finish();
  RunResult result = run.Result(seed);
  // The lanes' callbacks must not outlive them.
  for (const HostId host : run.world().Hosts(MachineKind::kClient)) run.world().Kill(host);
  return result;
}

}  // namespace ringleader::simulation

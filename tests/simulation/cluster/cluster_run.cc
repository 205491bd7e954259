#include "tests/simulation/cluster/cluster_run.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "node/partition/state/sessions.h"
#include "replication/lease/lease.h"
#include "tests/simulation/cluster/cluster_faults.h"
#include "tests/simulation/cluster/cluster_pressure.h"
#include "tests/simulation/cluster/cluster_resizes.h"
#include "tests/simulation/cluster/cluster_restores.h"
#include "tests/simulation/cluster/cluster_upgrade.h"
#include "tests/simulation/cluster/cluster_world.h"
#include "tests/simulation/cluster/workloads/cluster_bank.h"
#include "tests/simulation/cluster/workloads/cluster_indexes.h"
#include "tests/simulation/cluster/workloads/cluster_passing_table.h"
#include "tests/simulation/cluster/workloads/cluster_rows.h"
#include "tests/simulation/cluster/workloads/cluster_triggers.h"
#include "tests/simulation/cluster/workloads/cluster_workload.h"
#include "tests/simulation/run/run_draws.h"

namespace ringleader::simulation {
namespace {

// The budgets are small enough that the little data of a run reaches each of them.
void DrawBudgets(Random& random, NodeOptions& node) {
  node.block_cache_bytes = 1 << 20;
  node.recent_items_bytes = 1 << 20;
  node.memtable_bytes = static_cast<uint64_t>(DrawScale(random, 128 << 10, 4 << 20));
  node.open_tables_max = static_cast<uint64_t>(DrawScale(random, 4, 256));
  node.table_queues.fair.write_bytes_per_second_min =
      static_cast<uint64_t>(DrawScale(random, 8 << 10, 256 << 10));
  node.compactors = static_cast<int>(random.Between(1, 2));
}

// An election takes up to 2 s and may have to be repeated; a client leaves an address that did not
// answer alone for a while, and gives an attempt up to 8 s.
constexpr Duration kServeWithin = std::chrono::seconds(30);
// The slowest way back: a node is taken for dead, its replicas move two at a time, and a replica
// that failed twice waits a minute until it may be rebuilt a second time.
constexpr Duration kHealthyWithin = std::chrono::seconds(240);
constexpr Duration kPlacedWithin = std::chrono::seconds(120);
constexpr Duration kStep = std::chrono::milliseconds(500);
constexpr Duration kAgreeWithin = std::chrono::seconds(20);
constexpr Duration kReadWithin = std::chrono::seconds(30);
constexpr Duration kNoticesWithin = std::chrono::seconds(1);
// A run in which less than this got through proves nothing.
constexpr uint64_t kOperationsMin = 50;
constexpr Duration kProlongedMax = std::chrono::seconds(120);
// Of a break of 16 minutes, which takes as long as seven runs without one.
constexpr double kBreakChance = 0.005;
// Of a heavy run, which costs three others: all the load all the time, and faults for longer.
constexpr double kHeavyChance = 0.03;
constexpr double kCalmShare = 0.1;      // of the load between bursts, in the others
constexpr double kRowsChance = 0.08;    // of a run with cluster_rows.h
constexpr double kIndexesChance = 0.3;  // of a run with cluster_indexes.h
constexpr double kBankChance = 0.4;     // of a run with cluster_bank.h
constexpr double kJobsChance = 0.7;     // of a run with a bank, that it has cluster_restores.h
constexpr Duration kJobsWithin = std::chrono::seconds(300);
constexpr Duration kIndexedWithin = std::chrono::seconds(60);
// From when on no node is late any more.
constexpr Duration kLateWithin = std::chrono::seconds(10);
// What groups take to have leaders from when their nodes have joined, mostly.
constexpr Duration kFormedAfter = std::chrono::milliseconds(1500);

// Rates, and steps of what they leave of the bound, over the shortest lease that anybody holds.
void DrawClocks(Random& random, ClusterOptions& cluster) {
  const double bound = cluster.node.runtime.replica.clock_drift_max;
  cluster.clock_rate_spread = random.Chance(0.5) ? 0.4 * bound : 0.1 * bound;
  const replication::ReplicaOptions& replica = cluster.node.runtime.replica;
  const Duration lease = replication::LeaseLength(replica.core.election_ticks, replica.tick_period,
                                                  replica.clock_drift_max);
  const Duration shortest =
      std::min(lease, *std::min_element(cluster.lease_terms.begin(), cluster.lease_terms.end()));
  const double left = 0.9 * (bound - 2 * cluster.clock_rate_spread);
  cluster.clock_step_max =
      Duration(static_cast<int64_t>(left * static_cast<double>(shortest.count())));
}

// Sizes, timeouts and limits as wide as the code allows, so that rare paths are common somewhere.
ClusterOptions DrawCluster(Random& random) {
  ClusterOptions cluster;
  const int coordinators[] = {1, 3, 3, 3, 5};
  cluster.coordinators = coordinators[random.Below(std::size(coordinators))];
  cluster.nodes = static_cast<int>(random.Between(3, 5));
  cluster.nodes_max = cluster.nodes + static_cast<int>(random.Between(0, 1));
  // With no more zones than replicas, even loads alone mostly keep a partition's replicas apart.
  const int zones[] = {1, 1, 1, 2, 3, 3, 4, 4};
  cluster.zones = zones[random.Below(std::size(zones))];
  cluster.clients = static_cast<int>(random.Between(2, 4));
  cluster.partitions = 1u << random.Between(0, 2);
  cluster.task_time_max = std::chrono::microseconds(random.Between(1, 500));
  cluster.sync_time_max = DrawSyncTime(random);
  // From requests of which one attempt is made to such as outlast a restart of everything; from
  // attempts that are given up while they are carried out, and in most runs several of them.
  cluster.request_timeout =
      DrawDuration(random, std::chrono::milliseconds(1500), std::chrono::seconds(20));
  const Duration attempt_min = std::chrono::milliseconds(250);
  const Duration attempt_max = random.Chance(0.8)
                                   ? std::max(attempt_min, cluster.request_timeout / 4)
                                   : std::chrono::seconds(8);
  cluster.attempt_timeout = DrawDuration(random, attempt_min, attempt_max);
  const std::vector<std::vector<RoutePolicy>> routes = {
      {RoutePolicy::kAuto},
      {RoutePolicy::kAuto, RoutePolicy::kCoordinators},
      {RoutePolicy::kDirect, RoutePolicy::kAuto, RoutePolicy::kCoordinators}};
  cluster.routes = routes[random.Below(routes.size())];
  cluster.balancer.alive_timeout = std::chrono::seconds(DrawScale(random, 3, 10));
  cluster.balancer.dead_after = std::chrono::seconds(random.Between(10, 40));
  cluster.node.probes_links = random.Chance(0.5);
  cluster.balancer.outage_wait = std::chrono::seconds(random.Between(1, 4));
  cluster.balancer.leaders_settle = std::chrono::seconds(random.Between(2, 10));
  DrawReplication(random, cluster.coordinator_runtime);
  DrawReplication(random, cluster.node.runtime);
  cluster.node.runtime.openers = static_cast<int>(random.Between(1, 4));
  DrawBudgets(random, cluster.node);
  cluster.node.free_bytes_min = 64 << 10;
  cluster.node.partition.quorum_reads = random.Chance(0.2);
  cluster.node.partition.hash_pass = std::chrono::seconds(random.Between(5, 60));
  cluster.node.scrub.period = cluster.node.partition.hash_pass;
  cluster.node.scrub.first_pass_after = Duration(0);  // most nodes don't stand for a minute
  cluster.node.partition.hash_pause_min = std::chrono::seconds(1);
  cluster.node.partition.hash_bytes_max = static_cast<uint64_t>(random.Between(1 << 10, 64 << 10));
  cluster.node.partition.entries_in_flight_max = random.Below(4) + 1;
  cluster.node.partition.orphan_max =
      DrawDuration(random, std::chrono::milliseconds(10), std::chrono::seconds(1));
  // Somebody keeps items in every run. The small ones have room for some of the items only, and for
  // the largest not at all.
  const std::vector<std::vector<uint64_t>> caches = {{1 << 20}, {16 << 10}, {0, 1 << 20}};
  cluster.cache_bytes = caches[random.Below(caches.size())];
  const uint64_t door_caches[] = {0, 16 << 10, 1 << 20, 1 << 20};
  cluster.door_cache_bytes = door_caches[random.Below(std::size(door_caches))];
  cluster.watches = random.Chance(0.5);
  cluster.node.partition.grants = random.Chance(0.9);
  cluster.node.partition.eras_period = std::chrono::milliseconds(random.Between(100, 10'000));
  cluster.node.partition.eras_spare = random.Chance(0.5) ? 0 : 64;
  // One for all nodes, or several, so that a leader's successor may have been given a shorter one.
  // Long ones outlast two elections.
  cluster.lease_terms.clear();
  const bool are_long = random.Chance(0.2);
  for (uint64_t terms = 1 + random.Below(3); terms > 0; --terms) {
    cluster.lease_terms.push_back(std::chrono::milliseconds(are_long ? random.Between(4000, 8000)
                                                                     : random.Between(200, 4000)));
  }
  if (random.Chance(0.15)) {
    LeaseOptions& lease = cluster.node.partition.lease;
    lease.keys_max = random.Between(1, 8);
    lease.session_keys_max = random.Between(1, 8);
    lease.key_holders_max = random.Between(1, 3);
    cluster.node.cache_sessions.sessions_max = random.Between(1, 4);
    if (random.Chance(0.3)) cluster.node.cache_sessions.held_bytes_max = 2000;
  }
  DrawClocks(random, cluster);
  if (random.Chance(0.3)) {
    cluster.node.checkpoint.replay_bytes =
        static_cast<uint64_t>(DrawScale(random, 1 << 10, 256 << 10));
  }
  return cluster;
}

// And of `options` the lanes of cache sessions, which go by the size of items.
ClusterWorkloadOptions DrawLoad(Random& random, bool is_heavy, ClusterOptions& options) {
  ClusterWorkloadOptions load;
  load.lanes = static_cast<int>(random.Between(1, 3));
  load.calm_share = is_heavy ? 1 : kCalmShare;
  load.keys = static_cast<int>(random.Between(4, 12));
  load.reads_percent = static_cast<uint64_t>(random.Between(40, 90));
  load.deletes_percent = static_cast<uint64_t>(random.Between(5, 35));
  load.conditions_percent = static_cast<uint64_t>(random.Between(10, 50));
  // Large ones take several blocks of the log: a power cut leaves some of them.
  const uint64_t paddings[] = {100, 500, 2000, 20'000, 20'000};
  load.padding_bytes_max = paddings[random.Below(std::size(paddings))];
  // Lanes of a few messages in some, so that sessions end because they are full. The larger half of
  // the items never fits; or all are small, and what is taken back finds no room behind them.
  uint64_t& lane_bytes_max = options.node.cache_sessions.queue_bytes_max;
  if (random.Chance(0.25)) {
    load.padding_bytes_max = 100;
    lane_bytes_max = static_cast<uint64_t>(random.Between(100, 250));
  } else if (random.Chance(0.33)) {
    lane_bytes_max =
        load.padding_bytes_max / 2 + static_cast<uint64_t>(DrawScale(random, 50, 2000));
  }
  if (lane_bytes_max < CacheSessionsOptions().queue_bytes_max) {
    options.node.cache_sessions.waiting_bytes_max = lane_bytes_max;
  }
  return load;
}

// What coordinators tell a node takes long from the moment that it is one. Others call it
// meanwhile, and ask for its vote when another node has been away: it has nothing to vote by until
// it is told what it is.
void DelayOrders(ClusterWorld& world, HostId late, HostId other, Duration longer) {
  world.simulation().At(std::chrono::milliseconds(5), [&world, late, other, longer] {
    if (world.simulation().now() > kLateWithin) return;
    if (world.machine(late).runtime() == nullptr) return DelayOrders(world, late, other, longer);
    for (const HostId coordinator : world.Hosts(MachineKind::kCoordinator)) {
      world.network().SlowLink(coordinator, late, longer);
    }
    world.simulation().At(kFormedAfter, [&world, other] {
      if (!world.machine(other).up()) return;
      world.Kill(other);
      world.StartLater(other, std::chrono::milliseconds(50));
    });
  });
}

// One node is so late that the groups lead without it, and call it first, or ask for another in its
// place: what coordinators tell it takes long, or its disk does.
void DelayOne(ClusterWorld& world, Random& random) {
  std::vector<HostId> nodes = world.Hosts(MachineKind::kNode);
  nodes.resize(static_cast<size_t>(world.options().nodes));  // the rest join later
  const size_t late = random.Below(nodes.size());
  if (random.Chance(0.4)) {
    const Duration longer =
        DrawDuration(random, std::chrono::milliseconds(500), std::chrono::seconds(2));
    return world.SlowDisk(nodes[late], world.options().balancer.alive_timeout + longer);
  }
  const size_t other = (late + 1 + random.Below(nodes.size() - 1)) % nodes.size();
  DelayOrders(world, nodes[late], nodes[other],
              DrawDuration(random, std::chrono::seconds(1), std::chrono::seconds(8)));
}

// The cluster forms and takes a table: nothing goes wrong yet but the weather and one late node, in
// some.
void Form(ClusterWorld& world, ClusterWorkload& workload, Random& random) {
  if (random.Chance(0.3)) world.network().SetFaults(DrawWeather(random));
  world.Create();
  // A partition cannot do without its only replica.
  if (random.Chance(0.6) && world.options().first_replicas != 1) DelayOne(world, random);
  std::string why_not;
  for (int tries = 0; tries < 10; ++tries) {
    world.simulation().RunFor(std::chrono::seconds(2));
    const absl::Status created = workload.CreateTable();
    const auto table = world.administration().DescribeTable(kWorkloadTable);
    if (table.ok() && table->state == TableState::kActive) return;
    why_not = absl::StrCat(created.ToString(), "; ", table.status().ToString());
  }
  world.Violation(absl::StrCat("the cluster did not form: ", why_not));
}

// Load goes on: every key has to take changes again soon, whatever happened. False: a key does not,
// for a reason that the fault model names.
bool AwaitService(ClusterWorld& world, ClusterWorkload& workload) {
  const Duration healed = world.simulation().now();
  std::vector<int> waits_for;
  for (int key = 0; key < workload.options().keys; ++key) waits_for.push_back(key);
  while (!waits_for.empty() && world.simulation().now() < healed + kServeWithin) {
    for (const int key : waits_for) workload.Probe(key);
    world.simulation().RunFor(kStep);
    std::erase_if(waits_for, [&](int key) { return workload.last_change(key) > healed; });
  }
  bool serves = true;
  for (const int key : waits_for) {
    serves = false;
    if (world.StandsStillInDoubt(kWorkloadTable, *WorkloadKey(key).Find("id"))) continue;
    world.Violation(absl::StrCat("key-", key, " is not served after healing"));
    return true;
  }
  return serves;
}

// `holds` waits itself.
template <typename Condition>
void Await(ClusterWorld& world, Duration limit, const char* what, Condition holds) {
  std::string why_not;
  const Duration end = world.simulation().now() + limit;
  while (world.violation().empty()) {
    if (holds(&why_not)) return;
    if (world.simulation().now() > end) {
      return world.Violation(absl::StrCat(what, ": ", why_not));
    }
    world.simulation().RunFor(kStep);
  }
}

void Finish(ClusterWorld& world, ClusterWorkload& workload) {
  workload.Stop();
  while (!workload.idle() && world.violation().empty()) world.simulation().RunFor(kStep);
}

// Applications that come back go on with write sessions that have expired meanwhile.
void TakeBreak(ClusterWorld& world, ClusterWorkload& workload) {
  Finish(world, workload);
  world.simulation().RunFor(kSessionLifetime + std::chrono::minutes(1));
  workload.Start();
}

// All is well, and then a minority of every group is gone: everybody is served as before.
void GoWithoutOne(ClusterWorld& world, ClusterWorkload& workload, Random& random) {
  for (const MachineKind kind : {MachineKind::kNode, MachineKind::kCoordinator}) {
    const std::vector<HostId> hosts = world.Hosts(kind);
    const HostId host = hosts[random.Below(hosts.size())];
    const bool is_needed = kind == MachineKind::kNode ? world.options().replicas < 3
                                                      : world.options().coordinators < 3;
    if (!is_needed && world.machine(host).up()) world.Kill(host);
  }
  std::string why_not;
  if (!(workload.AddToAll(kReadWithin, &why_not) && workload.ReadAll(kReadWithin, &why_not))) {
    world.Violation(absl::StrCat("without one node and one coordinator: ", why_not));
  }
}

void Finish(ClusterWorld& world, ClusterWorkload& workload, PassingTable& passing) {
  Finish(world, workload);
  while (!passing.idle() && world.violation().empty()) world.simulation().RunFor(kStep);
}

// `succeeded`: operations between the first fault and healing.
void Judge(ClusterWorld& world, ClusterWorkload& workload, PassingTable& passing,
           uint64_t succeeded) {
  workload.Check();
  passing.Check();
  if (succeeded >= kOperationsMin) return;
  world.Violation(absl::StrCat("only ", succeeded, " operations got through beside the faults"));
}

// Small steps and a small budget make a backfill last long enough to meet faults.
void DrawIndexes(Random& random, NodeOptions& node) {
  node.partition.walk_step_bytes = static_cast<uint64_t>(DrawScale(random, 4 << 10, 256 << 10));
  node.walk_bytes_per_second = static_cast<uint64_t>(DrawScale(random, 64 << 10, 16 << 20));
  if (random.Chance(0.5)) node.partition.index_wait = Duration(0);
  node.searches.threads = 2;
  node.searches.scanned_entries_max = static_cast<size_t>(DrawScale(random, 2, 32));
  node.searches.slice_bytes = static_cast<size_t>(DrawScale(random, 256, 16 << 10));
  if (random.Chance(0.2)) node.searches.bytes_max = 8 << 10;
}

// Makes the rare paths of iterators, write sessions, logs, old splits and shards common in some
// runs.
void DrawCaches(Random& random, ClusterOptions& options) {
  // Some clients let their grants lapse at once.
  options.lanes.resize(3);
  for (client::CacheLaneOptions& lane : options.lanes) {
    if (random.Chance(0.4)) lane.unused_min = std::chrono::milliseconds(random.Below(2) * 200);
  }
  if (random.Chance(0.2)) options.node.partition.lease.holders_max = random.Between(2, 8);
  NodeOptions& node = options.node;
  if (random.Chance(0.3)) {
    node.slow_step_us = 0;
    node.runtime.replica.core.backlog_bytes_max = 64 << 10;
    options.balancer.split_kept_for = std::chrono::seconds(10);
    options.shard_period = std::chrono::seconds(3);
  }
  if (random.Chance(0.3)) node.partition.sessions.cached_max = random.Below(4);
}

template <typename Workload>
void AwaitTable(ClusterWorld& world, Workload& workload) {
  Await(world, kServeWithin, "no table for a workload", [&](std::string* why) {
    if (workload.CreateTable(why)) return true;
    world.network().MendLinks();  // the late node may lead a partition and receive no directives
    return false;
  });
}

// Returns null unless the run has resizes. Jobs and index changes are acknowledged by the metadata,
// so a run with them keeps it.
std::unique_ptr<Resizes> NewResizes(ClusterWorld& world, ClusterFaults& faults, bool has_indexes) {
  if (world.options().spare_coordinators == 0) return nullptr;
  const bool loses_metadata = !has_indexes && !world.options().jobs.has_value();
  faults.SpareSmallGroups(loses_metadata);
  return std::make_unique<Resizes>(world, loses_metadata);
}

void RunFaults(ClusterFaults& faults, Duration faults_last, IndexedTable& indexed, Resizes* resizes,
               Upgrade& upgrade) {
  constexpr int kRaises = 3;
  upgrade.RestartCoordinators();
  for (int step = 0; upgrade.is_pending() && step < kRaises; ++step) {
    if (indexed.has_table()) indexed.ChangeIndex();
    faults.RunFor(faults_last / 2);
    upgrade.Step();
  }
  constexpr int kResizes = 12;
  for (int step = 0; resizes != nullptr && step < kResizes; ++step) {
    if (indexed.has_table() && step % 2 == 0) indexed.searched().ChangeIndex();
    resizes->Step();
    faults.RunFor(faults_last / kResizes);
  }
  if (!indexed.has_table()) return faults.RunFor(faults_last);
  constexpr int kPeriods = 3;
  for (int period = 0; period < kPeriods; ++period) {
    indexed.ChangeIndex();
    indexed.searched().ChangeIndex();
    faults.RunFor(faults_last / kPeriods);
  }
}

// Few clients, and outage after outage: such a run needs longer to do enough. Meanwhile the
// operator still restores lost metadata.
void ProlongFaults(ClusterFaults& faults, Resizes* resizes, uint64_t operations) {
  faults.Prolong(operations, kProlongedMax, [&] {
    if (std::string ignored; resizes != nullptr) resizes->Recover(&ignored);
  });
}

// Returns false if a key is not served, for a reason that the fault model names.
bool HealAndServe(ClusterWorld& world, ClusterWorkload& workload, ClusterFaults& faults,
                  Resizes* resizes) {
  if (world.violation().empty()) faults.Heal();
  Await(world, kHealthyWithin, "the metadata is not restored",
        [&](std::string* why) { return resizes == nullptr || resizes->Recover(why); });
  return !world.violation().empty() || AwaitService(world, workload);
}

void Run(ClusterWorld& world, ClusterWorkload& workload, PassingTable& passing, ClusterRows& rows,
         IndexedTable& indexed, Bank& bank, Restores& restores, Triggers& triggers,
         ClusterFaults& faults, Pressure& pressure, Resizes* resizes, Upgrade& upgrade,
         Duration faults_last, Random& random) {
  if (random.Chance(0.5)) passing.Change();
  workload.Start();
  const bool takes_break = random.Chance(kBreakChance);
  if (!takes_break) indexed.Start();
  if (!takes_break) bank.Start();
  if (!takes_break) restores.Start(/*may_jump_all_clocks=*/!indexed.has_table());
  world.simulation().RunFor(std::chrono::seconds(3));
  world.network().MendLinks();
  for (const HostId node : world.Hosts(MachineKind::kNode)) {
    world.SlowDisk(node, world.options().sync_time_max);
  }
  if (takes_break) TakeBreak(world, workload);
  triggers.Regroup();
  const uint64_t before = workload.succeeded();
  rows.Start();
  pressure.Start();
  RunFaults(faults, faults_last, indexed, resizes, upgrade);
  pressure.Stop();
  restores.Stop();
  ProlongFaults(faults, resizes, before + kOperationsMin);
  rows.Stop();
  indexed.Stop();
  bank.Stop();
  const uint64_t succeeded = workload.succeeded() - before;
  triggers.Regroup();
  if (!HealAndServe(world, workload, faults, resizes)) {
    Finish(world, workload, passing);
    return Judge(world, workload, passing, succeeded);
  }
  if (world.violation().empty()) faults.UndrainAll();
  Await(world, kHealthyWithin, "not healthy after healing", [&](std::string* why) {
    faults.UndrainLate();
    faults.EmptyLostCoordinators();
    faults.ReplaceRemovedNodes();
    return (resizes == nullptr || resizes->Settle(why)) && upgrade.Settle(why) &&
           world.Healthy(why);
  });
  Await(world, kPlacedWithin, "badly placed after healing",
        [&](std::string* why) { return world.Placed(why); });
  Finish(world, workload, passing);
  std::string why_not;
  const auto demand = [&](bool done) {
    if (!done) world.Violation(why_not);
  };
  if (world.violation().empty()) demand(passing.Renew(&why_not));
  if (world.violation().empty()) demand(workload.AddToAll(kReadWithin, &why_not));
  world.simulation().RunFor(kNoticesWithin);
  if (world.violation().empty()) workload.CheckDerived();
  if (world.violation().empty()) demand(workload.ReadAll(kReadWithin, &why_not));
  Await(world, kAgreeWithin, "replicas differ after healing",
        [&](std::string* why) { return world.ReplicasAgree(kWorkloadTable, why); });
  Await(world, kReadWithin, "rows: unreadable or not equal everywhere",
        [&](std::string* why) { return rows.Check(why); });
  Await(world, kIndexedWithin, "indexes", [&](std::string* why) { return indexed.Check(why); });
  Await(world, kIndexedWithin, "bank", [&](std::string* why) { return bank.Check(why); });
  Await(world, kJobsWithin, "triggers", [&](std::string* why) { return triggers.Check(why); });
  Await(world, kJobsWithin, "jobs", [&](std::string* why) {
    return restores.Check(faults.counts().contains("clock jump"), why);
  });
  Await(world, kAgreeWithin, "coordinators differ after healing", [&](std::string* why) {
    ClusterWorld::SeenImages seen;
    for (int left = 50; left > 0; --left, world.simulation().RunFor(kStep / 50)) {
      if (world.CoordinatorsAgree(why, &seen)) return true;
    }
    return false;
  });
  if (world.violation().empty()) GoWithoutOne(world, workload, random);
  Judge(world, workload, passing, succeeded);
}

void OverrideClocks(const ClusterRunOptions& run, ClusterOptions& options) {
  if (run.clock_spread >= 0) options.clock_rate_spread = run.clock_spread;
  if (run.clock_step > Duration(0)) {
    options.clock_step_max = run.clock_step;
    options.clock_steps_apart = Duration(0);
  }
  options.gate_ends_run = run.clock_spread < 0 && run.clock_step == Duration(0);
}

struct ExtraWorkloads {
  bool has_rows = false;
  bool has_indexes = false;
  bool has_bank = false;
};

// Draws the workloads beside the main one. Each needs all its features from the start.
ExtraWorkloads DrawWorkloads(Simulation& simulation, const ClusterRunOptions& run,
                             ClusterOptions& options) {
  Random& random = simulation.random();
  const bool has_rows =
      random.Chance(kRowsChance) || run.has_pressure || (run.grows && random.Chance(0.5));
  if (has_rows) {  // a memtable is full every two hundred of them
    options.partitions = 1;
    options.node.memtable_bytes = 256 << 10;
  }
  if (run.has_pressure) Pressure::Draw(random, options);
  if (run.grows) Pressure::DrawGrowth(random, options);
  const bool has_others = !has_rows || run.has_pressure || run.grows;
  const bool has_indexes = has_others && random.Chance(kIndexesChance);
  if (has_indexes) DrawIndexes(random, options.node);
  DrawCaches(random, options);
  const bool has_bank = has_others && random.Chance(kBankChance);
  if (has_bank && random.Chance(kJobsChance)) options.jobs = DrawJobLimits(random);
  if (options.jobs.has_value()) options.trigger_targets = Triggers::NewTarget(simulation);
  return {has_rows, has_indexes, has_bank};
}

RunResult Summarize(uint64_t seed, ClusterWorld& world, ClusterWorkload& workload,
                    const Resizes* resizes) {
  world.TraceDisks();
  RunResult result = ResultOf(seed, world.simulation(), world.network().counts());
  result.violation = world.violation();
  if (!world.gate_violation().empty()) {
    absl::StrAppend(&result.violation, result.violation.empty() ? "" : "\n",
                    world.gate_violation());
  }
  result.operations = workload.succeeded();
  result.elections = world.elections();
  for (const auto& [what, count] : workload.counts()) {
    result.counts[absl::StrCat("operation: ", what)] += count;
    if (what == absl::StrCat("error: ", KindName(ErrorKind::kUnknownOutcome))) {
      result.unknown += count;
    }
  }
  if (resizes != nullptr) result.counts.insert(resizes->counts().begin(), resizes->counts().end());
  return result;
}

}  // namespace

RunResult RunCluster(uint64_t seed, const ClusterRunOptions& run) {
  Simulation simulation(seed);
  Random& random = simulation.random();
  ClusterOptions options = DrawCluster(random);
  options.encrypts = seed % 3 == 0;
  Pressure::DrawQueues(seed, options);
  OverrideClocks(run, options);
  if (run.upgrades) options.coordinator_versions.newest = kClusterVersionOldest;
  if (run.is_elastic) Resizes::Draw(random, options);
  const bool is_heavy = random.Chance(kHeavyChance) || run.is_heavy;
  const Duration faults_last =
      std::chrono::seconds(is_heavy ? random.Between(20, 60) : random.Between(8, 20));
  const ClusterWorkloadOptions load = DrawLoad(random, is_heavy, options);
  const auto [has_rows, has_indexes, has_bank] = DrawWorkloads(simulation, run, options);
  auto ending = std::make_unique<ClusterWorld>(simulation, options);
  ClusterWorld& world = *ending;
  PassingTable passing(world);
  ClusterWorkload workload(world, passing, load);
  ClusterFaults faults(world, workload, passing, DrawPace(random));
  ClusterRows rows(world, run.has_pressure || run.grows ? 4000 : 0);
  Pressure pressure(world);
  IndexedTable indexed(world);
  Bank bank(world);
  Restores restores(world, bank);
  Triggers triggers(world, bank);
  const std::unique_ptr<Resizes> resizes = NewResizes(world, faults, has_indexes);
  Upgrade upgrade(world);
  Form(world, workload, random);
  if (has_rows) {
    Await(world, kServeWithin, "no table for rows",
          [&](std::string* why) { return rows.CreateTable(why); });
  }
  if (has_indexes) AwaitTable(world, indexed);
  if (has_bank) AwaitTable(world, bank);
  if (options.jobs.has_value()) AwaitTable(world, restores);
  if (options.jobs.has_value()) AwaitTable(world, triggers);
  if (world.violation().empty())
    Run(world, workload, passing, rows, indexed, bank, restores, triggers, faults, pressure,
        resizes.get(), upgrade, faults_last, random);

  RunResult result = Summarize(seed, world, workload, resizes.get());
  for (const auto& counts :
       {faults.counts(), world.Happened(), passing.counts(), indexed.counts(), bank.counts(),
        restores.counts(), triggers.counts(), upgrade.counts()}) {
    for (const auto& [what, count] : counts) result.counts[what] += count;
  }
  result.counts["row read back"] = rows.read_back();
  result.counts["heavy run"] = is_heavy;
  result.counts["term with a leader"] = world.elections();
  ending = nullptr;  // before the workload and the faults, which have events in it
  return result;
}

}  // namespace ringleader::simulation

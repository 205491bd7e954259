#include "tests/simulation/cluster/cluster_faults.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/logging.h"

namespace ringleader::simulation {
namespace {

namespace meta = ::ringleader::coordinator::v1;

constexpr uint64_t kNarrowLane = 300;  // bytes: a few messages
constexpr uint64_t kJamsMin = 20;      // the weight of jams in runs with such lanes
constexpr double kSplitsChance = 0.4;  // of a run in which splits have at least this weight:
constexpr uint64_t kSplitsMin = 20;
constexpr uint64_t kStepsBeyondBound = 40;
constexpr uint64_t kSyncCutsMin = 5;  // the weight of power cuts in runs that cut syncs
// A coordinator decides several times in as long.
constexpr Duration kOrderSentWithin = std::chrono::milliseconds(500);
// After this a leader gives up who does not take over (node/partition/write/cache_leases.cc).
constexpr Duration kTransferWithin = std::chrono::seconds(5);
constexpr Duration kOrderLateMax = std::chrono::seconds(4);
// A burst begins so long before its fault, which then meets requests under way.
constexpr Duration kBurstAhead = std::chrono::milliseconds(50);
constexpr auto kStepsDownWithin = std::chrono::seconds(2);        // a leader that hears nobody
constexpr Duration kRestGrowth = std::chrono::milliseconds(250);  // between prolonged faults
constexpr double kCutAgain = 0.2;  // that power fails once more while a process starts

}  // namespace

ClusterFaults::ClusterFaults(ClusterWorld& world, ClusterWorkload& workload, PassingTable& passing,
                             const FaultPace& pace)
    : world_(world),
      workload_(workload),
      passing_(passing),
      pace_(pace),
      random_(world.simulation().random().Fork()) {
  weights_ = DrawWeights(random_, static_cast<size_t>(Kind::kKinds));
  weights_[static_cast<size_t>(Kind::kDamage)] *= 2;  // or short runs seldom rebuild a replica
  weights_[static_cast<size_t>(Kind::kLoseFile)] *= 2;
  uint64_t& splits = weights_[static_cast<size_t>(Kind::kSplit)];
  if (random_.Chance(kSplitsChance)) splits = std::max(splits, kSplitsMin);
  if (world.options().node.cache_sessions.queue_bytes_max < kNarrowLane) {
    uint64_t& jams = weights_[static_cast<size_t>(Kind::kJam)];
    jams = std::max(jams, kJamsMin);
  }
  if (world.options().clock_steps_apart == Duration(0)) {
    weights_[static_cast<size_t>(Kind::kClockStep)] = kStepsBeyondBound;
  }
  // Entries are in doubt where power fails between a write of the log and its sync. With another
  // voter's log lost they may stay so (docs/guarantees.md, "What is not promised").
  cuts_syncs_ = random_.Chance(0.4);
  if (!cuts_syncs_) return;
  uint64_t& cuts = weights_[static_cast<size_t>(Kind::kPowerInOperation)];
  cuts = std::max(cuts, kSyncCutsMin);
  for (const Kind loss : {Kind::kWipe, Kind::kDamage, Kind::kLoseFile, Kind::kMisdirect}) {
    weights_[static_cast<size_t>(loss)] = 0;
  }
}

void ClusterFaults::SpareSmallGroups(bool loses_metadata) {
  for (const Kind loss : {Kind::kWipe, Kind::kDamage, Kind::kLoseFile, Kind::kMisdirect})
    weights_[static_cast<size_t>(loss)] = 0;
  for (const Kind change : {Kind::kTable, Kind::kRemove, Kind::kJoin}) {
    if (loses_metadata) weights_[static_cast<size_t>(change)] = 0;
  }
  ++weights_[static_cast<size_t>(Kind::kKill)];  // at least one kind must remain
}

void ClusterFaults::RunFor(Duration span) {
  const Duration end = world_.simulation().now() + span;
  while (world_.simulation().now() < end && world_.violation().empty()) {
    const Duration pause = Some(pace_.every_max), ahead = std::min(pause, kBurstAhead);
    world_.simulation().RunFor(pause - ahead);
    workload_.Burst();
    world_.simulation().RunFor(ahead);
    Inject(static_cast<Kind>(DrawKind(random_, weights_)));
  }
}

void ClusterFaults::Prolong(uint64_t operations, Duration span_max,
                            const std::function<void()>& repair) {
  const auto is_wanting = [&] {
    return workload_.succeeded() < operations && world_.violation().empty();
  };
  if (is_wanting()) Count("faults prolonged for want of operations");
  const Duration end = world_.simulation().now() + span_max;
  for (Duration rest{0}; is_wanting() && world_.simulation().now() < end; rest += kRestGrowth) {
    RunFor(pace_.every_max);
    world_.simulation().RunFor(rest);
    repair();
  }
}

void ClusterFaults::Count(const std::string& what) {
  LogInfo("fault: ", what);
  ++counts_[what];
}

HostId ClusterFaults::Random(MachineKind kind) {
  std::vector<HostId> up;
  for (const HostId host : world_.Hosts(kind)) {
    if (world_.machine(host).up()) up.push_back(host);
  }
  return up.empty() ? 0 : up[random_.Below(up.size())];
}

// Nodes hold the data and are many: they are hit more often.
HostId ClusterFaults::RandomServer() {
  return Random(random_.Chance(0.7) ? MachineKind::kNode : MachineKind::kCoordinator);
}

// 0: none runs. The last client administers and stays.
HostId ClusterFaults::RandomClient() {
  std::vector<HostId> up;
  for (const HostId host : world_.Hosts(MachineKind::kClient)) {
    const auto number = static_cast<int>(world_.machine(host).number);
    if (number <= world_.options().clients && world_.machine(host).up()) up.push_back(host);
  }
  return up.empty() ? 0 : up[random_.Below(up.size())];
}

HostId ClusterFaults::RandomAny() {
  const HostId client = random_.Chance(0.3) ? RandomClient() : 0;
  return client != 0 ? client : RandomServer();
}

void ClusterFaults::Inject(Kind kind) {
  const HostId host = RandomServer();
  if (host == 0) return;
  switch (kind) {
    case Kind::kKill:
      return Down(host, /*power=*/false);
    case Kind::kPower:
      return Down(host, /*power=*/true);
    case Kind::kPowerAll:
      return PowerAll();
    case Kind::kPause:
      return PauseOne();
    case Kind::kPartition:
      return Partition();
    case Kind::kIsolateLeader:
      return IsolateLeader();
    case Kind::kWeather:
      return Weather();
    case Kind::kDiskError:
      return DiskError(host);
    case Kind::kDiskFull:
      return FillDisk(host);
    case Kind::kSlowDisk:
      return SlowDisk(host);
    case Kind::kPowerInOperation:
      return PowerInOperation(host);
    case Kind::kDamage:
      return Damage();
    case Kind::kLoseFile:
      return LoseFile();
    case Kind::kMisdirect:
      return Misdirect();
    case Kind::kWipe:
      return WipeOne();
    case Kind::kClock:
      return JumpClock(host);
    case Kind::kClockStep:
      return StepClock();
    case Kind::kClientKill:
      return KillClient();
    case Kind::kTransfer:
      return TransferLeader();
    case Kind::kMove:
      return MovePartition();
    case Kind::kDrain:
      return DrainOne();
    case Kind::kRemove:
      return RemoveOne();
    case Kind::kJoin:
      return Join();
    case Kind::kFlush:
      return FlushOne();
    case Kind::kLeases:
      return StrikeLeases();
    case Kind::kJam:
      return JamLanes();
    case Kind::kSlowLink:
      return SlowOneLink();
    case Kind::kStopLeader:
      return StopLeader(RandomPartition());
    case Kind::kTable:
      return passing_.Change();
    case Kind::kSplit:
      return SplitPartition();
    case Kind::kKinds:
      break;
  }
  CHECK(false) << "no kind of fault";
}

// --- Processes and clocks -----------------------------------------------------------------------

void ClusterFaults::PauseOne() {
  const HostId host = RandomAny();
  if (host == 0) return;
  Count(world_.machine(host).kind == MachineKind::kClient ? "pause of a client" : "pause");
  world_.Pause(host);
  world_.simulation().At(Some(pace_.lasts_max), [this, host] { world_.Resume(host); });
}

void ClusterFaults::KillClient() {
  const HostId client = RandomClient();
  if (client == 0) return;
  Count("kill of a client");
  world_.Kill(client);
  world_.StartLater(client, Some(pace_.lasts_max));
}

void ClusterFaults::JumpClock(HostId host) {
  Count("clock jump");
  SimulatedClock& clock = *world_.machine(host).clock;
  clock.JumpWall(Duration(random_.Between(-3'600'000'000'000, 3'600'000'000'000)));
  clock.JumpBoot(Some(pace_.lasts_max));
}

void ClusterFaults::StepClock() {
  const bool is_beyond_bound = world_.options().clock_steps_apart == Duration(0);
  if (is_beyond_bound && random_.Chance(0.5)) return StepLeaderPastLeases();
  const HostId host = RandomAny();
  if (host != 0 && world_.StepClock(host)) Count("step of both clocks");
}

void ClusterFaults::Down(HostId host, bool power) {
  Count(power ? "power cut" : "kill");
  power ? world_.CutPower(host) : world_.Kill(host);
  if (power && random_.Chance(kCutAgain)) {
    world_.machine(host).cut_start_after = static_cast<uint64_t>(DrawScale(random_, 1, 2000));
  }
  world_.StartLater(host, Some(pace_.lasts_max));
}

void ClusterFaults::PowerAll() {
  Count("power cut of all");
  for (const MachineKind kind : {MachineKind::kCoordinator, MachineKind::kNode}) {
    for (const HostId host : world_.Hosts(kind)) {
      if (world_.machine(host).up()) Down(host, /*power=*/true);
    }
  }
}

// --- Network ------------------------------------------------------------------------------------

void ClusterFaults::Block(const std::vector<std::pair<HostId, HostId>>& links, Duration span) {
  for (const auto& [from, to] : links) world_.network().Block(from, to);
  world_.simulation().At(span, [this, links] {
    for (const auto& [from, to] : links) world_.network().Unblock(from, to);
  });
}

void ClusterFaults::Partition() {
  std::vector<HostId> all = world_.Hosts(MachineKind::kCoordinator);
  for (const HostId node : world_.Hosts(MachineKind::kNode)) all.push_back(node);
  const bool with_clients = random_.Chance(0.3);
  if (with_clients) {
    for (const HostId host : world_.Hosts(MachineKind::kClient)) all.push_back(host);
  }
  const HostId victim = all[random_.Below(all.size())];
  const uint64_t shape = random_.Below(5);
  std::map<HostId, bool> side;
  for (const HostId host : all) side[host] = random_.Chance(0.5);
  std::vector<std::pair<HostId, HostId>> links;
  for (size_t i = 0; i < all.size(); ++i) {
    for (size_t j = 0; j < all.size(); ++j) {
      if (i == j) continue;
      const HostId from = all[i], to = all[j];
      const size_t apart = i > j ? i - j : j - i;
      const bool neighbours = apart == 1 || apart == all.size() - 1;
      const bool cut = shape == 0   ? (from == victim) != (to == victim)
                       : shape == 1 ? from == victim
                       : shape == 2 ? to == victim
                       : shape == 3 ? side[from] != side[to]
                                    : !neighbours;
      if (cut) links.push_back({from, to});
    }
  }
  const char* const names[] = {"around one", "from one", "to one", "in two parts", "to a ring"};
  Count(absl::StrCat("partition ", names[shape]));
  Block(links, Some(pace_.lasts_max));
}

// Whoever leads something is cut off from its peers, or what it says, or what it hears. Its clients
// are not.
void ClusterFaults::IsolateLeader() {
  const auto partitions = world_.Partitions();
  HostId leader = world_.MetadataLeader();
  if (!partitions.empty() && random_.Chance(0.7)) {
    leader = world_.LeaderOf(RandomPartition());
  }
  if (leader == 0) return;
  const bool is_waited_for = world_.machine(leader).kind == MachineKind::kNode &&
                             world_.options().attempt_timeout > kStepsDownWithin;
  if (is_waited_for && random_.Chance(0.5)) return OrphanWrites(leader);
  const uint64_t shape = random_.Below(4);
  const bool says_nothing = shape != 0, hears_nothing = shape != 1;
  Count(!says_nothing ? "deaf leader" : !hears_nothing ? "mute leader" : "isolated leader");
  std::vector<std::pair<HostId, HostId>> links;
  for (const HostId peer : world_.Hosts(world_.machine(leader).kind)) {
    if (peer == leader) continue;
    if (says_nothing) links.push_back({leader, peer});
    if (hears_nothing) links.push_back({peer, leader});
  }
  if (random_.Chance(0.4)) ShutIn(leader, links);
  Block(links, Some(pace_.lasts_max));
}

// Writes reach the followers, and their leader steps down without hearing of that. Nobody leads
// until their caller has given up, who so has only this leader's word. Then they are committed.
void ClusterFaults::OrphanWrites(HostId leader) {
  Count("deaf leader without a successor");
  const std::vector<HostId> nodes = world_.Hosts(MachineKind::kNode);
  std::vector<std::pair<HostId, HostId>> links;
  for (const HostId from : nodes) {
    for (const HostId to : nodes) {
      if (from != leader && from != to) links.push_back({from, to});
    }
  }
  const auto timeout = kStepsDownWithin + std::chrono::seconds(1);
  Block(links, timeout);
  workload_.AddHastily(timeout);
}

// Some clients reach no other server than this one.
void ClusterFaults::ShutIn(HostId server, std::vector<std::pair<HostId, HostId>>& links) {
  for (const HostId client : world_.Hosts(MachineKind::kClient)) {
    const bool administers =
        static_cast<int>(world_.machine(client).number) > world_.options().clients;
    if (administers || !random_.Chance(0.5)) continue;
    Count("client shut in with a leader");
    for (const MachineKind kind : {MachineKind::kCoordinator, MachineKind::kNode}) {
      for (const HostId other : world_.Hosts(kind)) {
        if (other == server) continue;
        links.push_back({client, other});
        links.push_back({other, client});
      }
    }
  }
}

// Requests, orders and answers that arrive when nobody waits for them any more.
void ClusterFaults::SlowOneLink() {
  const HostId from = RandomAny(), to = RandomAny();
  if (from == 0 || to == 0 || from == to) return;
  Count("slow link");
  world_.network().SlowLink(
      from, to, DrawDuration(random_, std::chrono::milliseconds(20), std::chrono::seconds(4)));
  After(Some(pace_.lasts_max),
        [this, from, to] { world_.network().SlowLink(from, to, Duration(0)); });
}

void ClusterFaults::Weather() {
  Count("network weather");
  world_.network().SetFaults(DrawWeather(random_));
}

// --- Administration -----------------------------------------------------------------------------

void ClusterFaults::TransferLeader() {
  const auto partitions = world_.Partitions();
  if (partitions.empty()) return;
  auto chosen = partitions.begin();
  std::advance(chosen, static_cast<int64_t>(random_.Below(partitions.size())));
  const auto& replicas = chosen->second.partition().replicas();
  if (replicas.empty()) return;
  meta::TransferRequest request;
  request.set_partition(chosen->first);
  const uint64_t to =
      replicas[static_cast<int>(random_.Below(static_cast<uint64_t>(replicas.size())))].node();
  request.set_to_node(to);
  Ask("transfer", "TransferPartition", request);
  const HostId host = world_.HostOf(to);
  if (host == 0 || !world_.machine(host).up() || !random_.Chance(0.2)) return;
  Count("successor can't take over");
  world_.Pause(host);
  world_.simulation().At(kTransferWithin + Some(pace_.lasts_max),
                         [this, host] { world_.Resume(host); });
}

void ClusterFaults::MovePartition() {
  const auto partitions = world_.Partitions();
  if (partitions.empty()) return;
  auto chosen = partitions.begin();
  std::advance(chosen, static_cast<int64_t>(random_.Below(partitions.size())));
  const auto& wish = chosen->second.wish();
  const HostId to = Random(MachineKind::kNode);
  if (wish.empty() || to == 0 || world_.machine(to).runtime() == nullptr) return;
  const uint64_t node = world_.machine(to).number;
  const bool is_there = std::any_of(wish.begin(), wish.end(), [node](const meta::Replica& replica) {
    return replica.node() == node;
  });
  const bool gives_up = !is_there && random_.Chance(0.5);
  if (gives_up) SlowOrders(chosen->first);
  meta::MovePartitionRequest request;
  request.set_partition(chosen->first);
  request.set_from_node(
      wish[static_cast<int>(random_.Below(static_cast<uint64_t>(wish.size())))].node());
  request.set_to_node(node);
  Ask("move ordered", "MovePartition", request);
  if (!gives_up) return;
  world_.simulation().RunFor(Some(kOrderSentWithin));
  Drain(node, /*back=*/false);
  if (random_.Chance(0.3)) return;
  world_.simulation().RunFor(Some(pace_.every_max) + kOrderSentWithin);
  Drain(node, /*back=*/true);
}

// What a partition's leader is ordered to do comes late: perhaps when nobody wants it any more.
void ClusterFaults::SlowOrders(uint64_t partition) {
  const HostId from = world_.MetadataLeader(), to = world_.LeaderOf(partition);
  if (from == 0 || to == 0) return;
  Count("slow link to who is given orders");
  world_.network().SlowLink(from, to, Duration(random_.Between(1, kOrderLateMax.count())));
  After(2 * kOrderSentWithin,
        [this, from, to] { world_.network().SlowLink(from, to, Duration(0)); });
}

void ClusterFaults::DrainOne() {
  const uint64_t node = 1 + random_.Below(static_cast<uint64_t>(world_.options().nodes));
  Drain(node, /*back=*/random_.Chance(0.5));
}

void ClusterFaults::Drain(uint64_t node, bool back) {
  meta::NodeRequest request;
  request.set_node(node);
  Ask(back ? "node undrained" : "node drained", back ? "UndrainNode" : "DrainNode", request);
}

// One that is empty or silent leaves for ever, and mostly its machine comes back as another node.
void ClusterFaults::RemoveOne() {
  for (const uint64_t node : world_.NodesIn(meta::NODE_STATE_DRAINING)) {
    const HostId host = world_.HostOf(node);
    meta::NodeRequest request;
    request.set_node(node);
    const bool was_replaced = world_.IsReplaced(node);
    if (host == 0 || !Ask("node removed", "RemoveNode", request)) continue;
    if (was_replaced || world_.IsReplaced(node)) return;  // the machine is another node already
    if (random_.Chance(0.3)) return Count("removed node left running");
    replaced_.insert(node);
    world_.Wipe(host);
    return world_.StartLater(host, Some(pace_.lasts_max));
  }
}

// Counts what was carried out; false: it was not, or nobody can tell.
bool ClusterFaults::Ask(const std::string& what, absl::string_view method,
                        const google::protobuf::MessageLite& request) {
  const auto answer = world_.administration().Administer<meta::AdminResponse>(method, request);
  Count(answer.ok() ? what : absl::StrCat(what, ": refused, or not known"));
  return answer.ok();
}

void ClusterFaults::Join() {
  for (const HostId host : world_.Hosts(MachineKind::kNode)) {
    if (world_.machine(host).starts > 0) continue;
    Count("node joined");
    return world_.StartLater(host, Duration(1));
  }
}

void ClusterFaults::Heal() {
  is_healed_ = true;
  LogInfo("faults are over");
  world_.network().UnblockAll();
  world_.network().MendLinks();
  world_.network().SetFaults({});
  for (const MachineKind kind :
       {MachineKind::kCoordinator, MachineKind::kNode, MachineKind::kClient}) {
    for (const HostId host : world_.Hosts(kind)) {
      ClusterMachine& machine = world_.machine(host);
      machine.disk->CrashNoMore();
      machine.cut_start_after = 0;
      machine.disk->MisdirectNoWrite();
      machine.disk->SetCapacity(UINT64_MAX);
      machine.disk->InjectError(SimulatedFileSystem::Operation::kSync, "", 0, 0,
                                absl::InternalError("none any more"));
      world_.SlowDisk(host, world_.options().sync_time_max);
      if (machine.starts == 0) continue;  // has not joined
      if (machine.leaving) world_.Kill(host);
      if (!machine.up()) world_.StartLater(host, Duration(1));
      world_.Resume(host);
    }
  }
}

void ClusterFaults::UndrainAll() {
  // Ids are never reused: those of wiped disks are among them, and nobody minds.
  for (uint64_t node = 1; node <= static_cast<uint64_t>(world_.options().nodes_max) + 8; ++node) {
    if (!Undrain(node)) break;
  }
}

void ClusterFaults::UndrainLate() {
  for (const uint64_t node : world_.NodesIn(meta::NODE_STATE_DRAINING)) Undrain(node);
}

void ClusterFaults::ReplaceRemovedNodes() {
  std::vector<uint64_t> removed = world_.NodesIn(meta::NODE_STATE_REMOVED);
  std::erase_if(removed,
                [&](uint64_t node) { return replaced_.contains(node) || world_.IsReplaced(node); });
  size_t machines = 0;
  for (const HostId host : world_.Hosts(MachineKind::kNode)) {
    machines += world_.machine(host).starts > 0;
  }
  if (machines >= removed.size() + world_.options().replicas) return;
  for (const uint64_t node : removed) {
    const HostId host = world_.HostOf(node);
    if (host == 0 || !world_.OthersAreWhole(host)) continue;
    Count("removed node replaced for want of nodes");
    replaced_.insert(node);
    world_.Wipe(host);
    return world_.StartLater(host, Duration(1));
  }
}

void ClusterFaults::EmptyLostCoordinators() {
  for (const HostId host : world_.Hosts(MachineKind::kCoordinator)) {
    const ClusterMachine& machine = world_.machine(host);
    if (!machine.MayBeEmptied() || machine.runtime() == nullptr) continue;
    const auto damaged = machine.runtime()->damaged();
    const auto is_lost = [](const auto& group) { return absl::IsDataLoss(group.second); };
    if (std::none_of(damaged.begin(), damaged.end(), is_lost)) continue;
    Count("lost coordinator emptied");
    world_.Wipe(host);
    world_.StartLater(host, Duration(1));
  }
}

// False: there is no such node. Coordinators that start just now are asked again.
bool ClusterFaults::Undrain(uint64_t node) {
  meta::NodeRequest request;
  request.set_node(node);
  absl::Status undrained;
  for (int tries = 0; tries < 20; ++tries) {
    undrained =
        world_.administration().Administer<meta::AdminResponse>("UndrainNode", request).status();
    const ErrorKind kind = KindOf(undrained);
    if (kind == ErrorKind::kNotFound) return false;
    // Any other answer: it was not draining.
    if (kind != ErrorKind::kUnavailable && kind != ErrorKind::kDeadline &&
        kind != ErrorKind::kUnknownOutcome) {
      return true;
    }
    world_.simulation().RunFor(std::chrono::seconds(1));
  }
  world_.Violation(absl::StrCat("node ", node, " can't be undrained: ", undrained.ToString()));
  return false;
}

}  // namespace ringleader::simulation

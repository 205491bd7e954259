#include "tests/simulation/sick/sick_faults.h"

#include <array>

#include "tests/simulation/cluster/cluster_pressure.h"

namespace ringleader::simulation {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using HostList = std::vector<HostId>;

constexpr LinkSickness kSevered = {.is_severed = true};
constexpr LinkSickness kDropsLarge = {.drops_large_packets = true};

// Calls `begin` and, `length` later, `end`. It repeats both in every `period`.
void Alternate(Simulation& simulation, Duration length, Duration period,
               const std::function<void()>& begin, const std::function<void()>& end) {
  begin();
  simulation.At(length, end);
  simulation.At(period, [=, &simulation] { Alternate(simulation, length, period, begin, end); });
}

class SickPlanner {
 public:
  SickPlanner(ClusterWorld& world, const GatewayHosts& gateways, Random& random, Duration delay)
      : world_(world), random_(random), delay_(delay) {
    for (size_t number = 0; number < gateways.size(); ++number)
      gateways_.push_back(GatewayHosts::HostOf(number));
    for (const HostList& hosts : {nodes_, coordinators_, gateways_, clients_})
      everyone_.insert(everyone_.end(), hosts.begin(), hosts.end());
  }

  SickCase NodeDropsLargePackets() {
    Later(Sickener(node_, nodes_, kDropsLarge, /*is_both_ways=*/random_.Chance(0.5)));
    return {.name = "a node's large packets to its peers are dropped",
            .named = {node_},
            .has_large_items = true};
  }
  SickCase MachineDropsLargePackets() {
    Later(Sickener(node_, everyone_, kDropsLarge));
    return {.name = "all large packets of a node are dropped",
            .item_gap_max = seconds(15),
            .gap_max = seconds(15),
            .named = {node_},
            .has_large_items = true};
  }
  SickCase LinkDropsLargePackets() {
    const HostId other = AnyOf(nodes_, node_);
    Later(Sickener(node_, {other}, kDropsLarge));
    return {.name = "large packets between two nodes are dropped",
            .gap_max = seconds(15),
            .named = {node_, other},
            .has_large_items = true};
  }
  SickCase CoordinatorDropsLargePackets() {
    const HostId coordinator = random_.Chance(0.5) ? leader_ : Watched();
    Later(Sickener(coordinator, everyone_, kDropsLarge));
    return {.name = "all large packets of a coordinator are dropped",
            .gap_max = seconds(20),
            .named = {coordinator},
            .has_large_items = true};
  }
  SickCase GatewayLosesNode() {
    const HostId gateway = AnyOf(gateways_);
    const bool is_severed = random_.Chance(0.7);
    Later(Sickener(gateway, {node_}, is_severed ? kSevered : kDropsLarge));
    return {.name = is_severed ? "a gateway is cut off from a node"
                               : "large packets between a gateway and a node are dropped",
            .item_gap_max = seconds(is_severed ? 4 : 10),
            .named = {gateway},
            .has_large_items = !is_severed};
  }
  SickCase GatewayLosesCoordinator() {
    const HostId gateway = AnyOf(gateways_);
    Later(Sickener(gateway, {Watched()}, kSevered));
    return {.name = "a gateway is cut off from a coordinator",
            .item_gap_max = seconds(2),
            .gap_max = seconds(15),
            .named = {gateway}};
  }
  SickCase ClientLosesNode() {
    Later(Sickener(node_, clients_, kSevered));
    return {.name = "a client is cut off from a node"};
  }
  SickCase NodeLosesNode() {
    const HostId other = AnyOf(nodes_, node_);
    Later(Sickener(node_, {other}, kSevered, /*is_both_ways=*/random_.Chance(0.7)));
    return {.name = "the link between two nodes is cut", .named = {node_, other}};
  }
  SickCase NodeLosesMetadataLeader() {
    Later(Sickener(node_, {leader_}, kSevered));
    return {.name = "a node is cut off from the metadata leader", .named = {node_}};
  }
  SickCase NodeLosesCoordinators() {
    Later(Sickener(node_, coordinators_, kSevered));
    return {.name = "a node is cut off from all coordinators",
            .gap_max = seconds(15),
            .named = {node_}};
  }
  SickCase MetadataLeaderLosesNodes() {
    Later(Sickener(leader_, nodes_, kSevered));
    return {.name = "the metadata leader is cut off from all nodes",
            .named = {leader_},
            .yielding_leader = leader_};
  }
  SickCase CoordinatorLosesMetadataLeader() {
    const HostId follower = Watched() != leader_ ? Watched() : AnyOf(coordinators_, leader_);
    Later(Sickener(follower, {leader_}, kSevered));
    return {.name = "a coordinator is cut off from the metadata leader",
            .item_gap_max = seconds(2),
            .gap_max = seconds(15),
            .named = {follower},
            .stalled_coordinator = follower};
  }
  SickCase CoordinatorDiskHangs() {
    Later([&world = world_, host = Watched()] { world.machine(host).threads->Hang("log"); });
    return {.name = "the disk of the watched coordinator hangs",
            .named = {Watched()},
            .stalled_coordinator = Watched()};
  }
  SickCase NodeDiskHangs() {
    Later([&world = world_, host = node_] { world.machine(host).threads->Hang("log"); });
    return {.name = "a node's disk hangs", .named = {node_}};
  }
  SickCase NodeIsSlow() {
    const uint64_t way = random_.Below(3);
    if (way == 0) Later(Sickener(node_, everyone_, {.delay = milliseconds(100)}));
    if (way == 1)
      Later(Sickener(node_, everyone_, {.retransmissions = 0.05 + random_.Fraction() / 20}));
    if (way == 2) {
      Later([&world = world_, host = node_] {
        Alternate(
            world.simulation(), milliseconds(200), seconds(1),
            [&world, host] { world.Pause(host); }, [&world, host] { world.Resume(host); });
      });
    }
    return {.name = std::array{"a node has a delay", "a node loses packets", "a node pauses"}[way],
            .named = {node_},
            .ends_slowness = true};
  }
  SickCase NodeFlaps() {
    constexpr Duration kPeriod = seconds(20);
    Later([&simulation = world_.simulation(), kPeriod, down = Sickener(node_, everyone_, kSevered),
           up = Sickener(node_, everyone_, {})] {
      Alternate(simulation, seconds(3), kPeriod, down, up);
    });
    return {.name = "a node's link flaps", .named = {node_}, .flap_period = kPeriod};
  }
  SickCase MachineVanishes() {
    if (random_.Chance(0.3)) {
      Later([&world = world_, host = node_] { world.Pause(host); });
      return {.name = "a node freezes",
              .gap_max = seconds(15),
              .named = {node_},
              .vanished_node = node_};
    }
    const HostId host = random_.Chance(0.7) ? node_ : AnyOf(coordinators_);
    Later(Sickener(host, everyone_, kSevered));
    return {.name = "a machine vanishes",
            .gap_max = seconds(15),
            .named = {host},
            .vanished_node = host == node_ ? host : 0};
  }

 private:
  HostId AnyOf(HostList hosts, HostId except = 0) {
    std::erase(hosts, except);
    return hosts[random_.Below(hosts.size())];
  }
  // Returns the coordinator that has the most watchers, apart from the nodes.
  HostId Watched() {
    return *std::ranges::max_element(coordinators_, {}, [this](HostId host) {
      return world_.machine(host).coordinator->watchers() - (host == leader_ ? nodes_.size() : 0);
    });
  }
  std::function<void()> Sickener(HostId host, const HostList& others, LinkSickness sickness,
                                 bool is_both_ways = true) {
    return [=, &network = world_.network()] {
      for (const HostId other : others) {
        if (other == host) continue;
        network.Sicken(host, other, sickness);
        if (is_both_ways) network.Sicken(other, host, sickness);
      }
    };
  }
  void Later(Task begin) { world_.simulation().At(delay_, std::move(begin)); }

  ClusterWorld& world_;
  Random& random_;
  const Duration delay_;
  const HostList nodes_ = world_.Hosts(MachineKind::kNode);
  const HostList coordinators_ = world_.Hosts(MachineKind::kCoordinator);
  const HostList clients_ = {world_.Hosts(MachineKind::kClient)[0],
                             world_.Hosts(MachineKind::kClient)[1]};
  const HostId node_ = AnyOf(nodes_);
  const HostId leader_ = world_.MetadataLeader();
  HostList gateways_;
  HostList everyone_;  // but the administration's client, which stands for an operator
};

constexpr std::array kSickPlans = {&SickPlanner::NodeDropsLargePackets,
                                   &SickPlanner::MachineDropsLargePackets,
                                   &SickPlanner::LinkDropsLargePackets,
                                   &SickPlanner::CoordinatorDropsLargePackets,
                                   &SickPlanner::GatewayLosesNode,
                                   &SickPlanner::GatewayLosesCoordinator,
                                   &SickPlanner::ClientLosesNode,
                                   &SickPlanner::NodeLosesNode,
                                   &SickPlanner::NodeLosesMetadataLeader,
                                   &SickPlanner::NodeLosesCoordinators,
                                   &SickPlanner::MetadataLeaderLosesNodes,
                                   &SickPlanner::CoordinatorLosesMetadataLeader,
                                   &SickPlanner::CoordinatorDiskHangs,
                                   &SickPlanner::NodeDiskHangs,
                                   &SickPlanner::NodeIsSlow,
                                   &SickPlanner::NodeFlaps,
                                   &SickPlanner::MachineVanishes};

// SitePlanner draws the faults of whole sites. The links inside a site stay healthy.
class SitePlanner {
 public:
  SitePlanner(ClusterWorld& world, const SiteMap& sites, Random& random, Duration delay)
      : world_(world), sites_(sites), random_(random), delay_(delay) {}

  SickCase HasDelay() {
    Later(Isolator({.delay = milliseconds(200)}));
    return OfVictim(
        {.name = "a site has a delay", .ends_slowness = true, .yielding_leader = coordinator_});
  }
  SickCase LosesPackets() {
    Later(Isolator({.retransmissions = 0.05 + random_.Fraction() / 20}));
    return OfVictim({.name = "a site loses packets", .ends_slowness = true});
  }
  SickCase Pauses() {
    Later([&simulation = world_.simulation(), pause = ForStores(&ClusterWorld::Pause),
           resume = ForStores(&ClusterWorld::Resume)] {
      Alternate(simulation, milliseconds(200), seconds(1), pause, resume);
    });
    return OfVictim({.name = "a site pauses", .ends_slowness = true});
  }
  SickCase DropsLargePackets() {
    Later(Isolator(kDropsLarge));
    return OfVictim({.name = "all large packets of a site are dropped",
                     .item_gap_max = seconds(15),
                     .has_large_items = true,
                     .isolated_coordinator = coordinator_});
  }
  SickCase Flaps() {
    constexpr Duration kPeriod = seconds(20);
    Later([&simulation = world_.simulation(), kPeriod, down = Isolator(kSevered),
           up = Isolator({})] { Alternate(simulation, seconds(3), kPeriod, down, up); });
    return OfVictim({.name = "a site's link flaps", .flap_period = kPeriod});
  }
  SickCase Vanishes() {
    Later(Isolator(kSevered));
    return OfVictim({.name = "a site vanishes",
                     .isolated_coordinator = coordinator_,
                     .end = world_.options().zones > 1 ? Isolator({}) : nullptr});
  }
  SickCase DisksHang() {
    Later(ForStores(
        [](ClusterWorld& world, HostId host) { world.machine(host).threads->Hang("log"); }));
    return OfVictim({.name = "the disks of a site hang", .yielding_leader = coordinator_});
  }
  SickCase MetadataDiskIsSlow() {
    const HostId leader = world_.MetadataLeader();
    Later([&world = world_, leader] { world.SlowDisk(leader, seconds(1)); });
    for (const HostId host : world_.Hosts(MachineKind::kCoordinator)) {
      Pressure::TimeSyncs(world_.machine(host));
      world_.SlowDisk(host, milliseconds(2));
    }
    return {.name = "the metadata leader's disk is slow",
            .item_gap_max = seconds(2),
            .gap_max = seconds(20),
            .metadata_sync_max = seconds(1),
            .named = {leader},
            .yielding_leader = leader};
  }
  SickCase NodesLosePeers() {
    Later([&network = world_.network(), own = sites_.NodesAt(victim_),
           all = world_.Hosts(MachineKind::kNode)] {
      SickenBetween(network, own, Without(all, own), kSevered);
    });
    return OfVictim({.name = "the nodes of a site reach no other node"});
  }
  SickCase LinkIsCut() { return OfLink({.name = "the link between two sites is cut"}, kSevered); }
  SickCase LinkDropsLargePackets() {
    return OfLink({.name = "large packets between two sites are dropped", .has_large_items = true},
                  kDropsLarge);
  }

 private:
  static HostList Without(HostList hosts, const HostList& some) {
    for (const HostId host : some) std::erase(hosts, host);
    return hosts;
  }
  SickCase OfVictim(SickCase sick) const {
    sick.gap_max = seconds(20);
    sick.named = sites_.ServersAt(victim_);
    sick.sick_nodes = sites_.NodesAt(victim_);
    return sick;
  }
  SickCase OfLink(SickCase sick, LinkSickness sickness) {
    const size_t site = random_.Below(SiteMap::kSites);
    const HostList one = sites_.ServersAt(site);
    const HostList other = sites_.ServersAt(site + 1);
    Later([=, &network = world_.network()] { SickenBetween(network, one, other, sickness); });
    sick.gap_max = seconds(20);
    sick.named = one;
    sick.named.insert(sick.named.end(), other.begin(), other.end());
    sick.sick_nodes = sites_.NodesAt(site + random_.Below(2));
    sick.is_one_link = true;
    return sick;
  }
  // Spares the administration's client, which stands for an operator.
  std::function<void()> Isolator(LinkSickness sickness) {
    HostList all = world_.Hosts(MachineKind::kNode);
    for (size_t site = 0; site < SiteMap::kSites; ++site)
      all.insert(all.end(), {SiteMap::CoordinatorAt(site), GatewayHosts::HostOf(site)});
    all.insert(all.end(), {kClientHosts + 1, kClientHosts + 2});
    return [&network = world_.network(), own = sites_.ServersAt(victim_), all, sickness] {
      SickenBetween(network, own, Without(all, own), sickness);
    };
  }
  std::function<void()> ForStores(const std::function<void(ClusterWorld&, HostId)>& act) {
    return [&world = world_, hosts = sites_.StoresAt(victim_), act] {
      for (const HostId host : hosts) act(world, host);
    };
  }
  void Later(Task begin) { world_.simulation().At(delay_, std::move(begin)); }

  ClusterWorld& world_;
  const SiteMap& sites_;
  Random& random_;
  const Duration delay_;
  const size_t victim_ = sites_.victim();
  const HostId coordinator_ = SiteMap::CoordinatorAt(victim_);
};

constexpr std::array kSitePlans = {&SitePlanner::HasDelay,
                                   &SitePlanner::LosesPackets,
                                   &SitePlanner::Pauses,
                                   &SitePlanner::DropsLargePackets,
                                   &SitePlanner::Flaps,
                                   &SitePlanner::Vanishes,
                                   &SitePlanner::DisksHang,
                                   &SitePlanner::MetadataDiskIsSlow,
                                   &SitePlanner::NodesLosePeers,
                                   &SitePlanner::LinkIsCut,
                                   &SitePlanner::LinkDropsLargePackets};

}  // namespace

void SickenBetween(SimulatedNetwork& network, const std::vector<HostId>& some,
                   const std::vector<HostId>& others, LinkSickness sickness) {
  for (const HostId one : some) {
    for (const HostId other : others) {
      network.Sicken(one, other, sickness);
      network.Sicken(other, one, sickness);
    }
  }
}

size_t CountSiteCases() { return kSitePlans.size(); }

SickCase PlanSiteCase(size_t kind, ClusterWorld& world, const SiteMap& sites, Random& random,
                      Duration delay) {
  SitePlanner planner(world, sites, random, delay);
  return (planner.*kSitePlans.at(kind))();
}

size_t CountSickCases() { return kSickPlans.size(); }

SickCase PlanSickCase(size_t kind, ClusterWorld& world, const GatewayHosts& gateways,
                      Random& random, Duration delay) {
  SickPlanner planner(world, gateways, random, delay);
  return (planner.*kSickPlans.at(kind))();
}

}  // namespace ringleader::simulation

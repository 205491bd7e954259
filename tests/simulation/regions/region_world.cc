#include "tests/simulation/regions/region_world.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "coordinator/control/job_port.h"
#include "jobs/regions/replica_plan.h"
#include "jobs/runner/record_keys.h"
#include "tests/simulation/cluster/cluster_pressure.h"
#include "tests/simulation/run/run_draws.h"

namespace ringleader::simulation {
namespace {

namespace meta = coordinator::v1;

constexpr Duration kRegionsSettleWithin = std::chrono::seconds(120);

HostId GuestHost(size_t site, HostId coordinator) { return 600 + 10 * site + coordinator; }

void ProposeAt(ClusterMachine& machine, const meta::ChangeJobs& change) {
  coordinator::Coordinator& leader = *machine.coordinator;
  coordinator::NewJobPort(leader.control(), leader.cluster_service().director(), *machine.clock)
      ->Change(coordinator::CurrentFence(leader.store()), change, [](const auto&) {});
}

// A host has one endpoint in a network, but a replaced connection lives until its calls end.
class SharedEndpoint : public Network {
 public:
  explicit SharedEndpoint(std::shared_ptr<Network> endpoint) : endpoint_(std::move(endpoint)) {}

  std::shared_ptr<Call> Start(absl::string_view address, absl::string_view method,
                              const CallOptions& options,
                              std::unique_ptr<CallHandler> handler) override {
    return endpoint_->Start(address, method, options, std::move(handler));
  }
  absl::StatusOr<std::unique_ptr<Listener>> Listen(absl::string_view address,
                                                   Service* service) override {
    return endpoint_->Listen(address, service);
  }

 private:
  const std::shared_ptr<Network> endpoint_;
};

class NoTargets : public triggers::TriggerTargets {
 public:
  absl::StatusOr<std::string> UrlOf(const meta::TriggerDefinition& /*trigger*/) const override {
    return absl::InvalidArgumentError("no targets");
  }
  void Call(const meta::TriggerDefinition& /*trigger*/, std::string /*event*/, Done done) override {
    done(absl::InvalidArgumentError("no targets"));
  }
};

}  // namespace

RegionWorld::RegionWorld(Simulation& simulation, Random& random)
    : simulation_(simulation), random_(random) {
  limits_.checkpoint_period = std::chrono::milliseconds(random.Between(100, 1500));
  limits_.exchange_period = std::chrono::milliseconds(random.Between(300, 2000));
  limits_.forget_period = std::chrono::milliseconds(random.Between(1000, 4000));
  limits_.batch_records = static_cast<uint32_t>(DrawScale(random, 2, 64));
  if (limits_.batch_records % 4 != 0) limits_.busy_records_per_s = 1;
  limits_.clock_tolerance = std::chrono::minutes(1);
  if (random.Chance(0.5)) skew_max_ = std::chrono::seconds(random.Between(1, 20));
  retention_ = std::chrono::seconds(random.Chance(0.5) ? random.Between(1, 4) : 3600);
  for (const char* const name : {"east", "west", "north"}) AddSite(name);
}

// Time passes while a client ends, and a coordinator has endpoints in the other regions' networks.
// So all processes end before any cluster does.
RegionWorld::~RegionWorld() {
  for (const Site& site : sites_) {
    for (const HostId host : site.world->Hosts(MachineKind::kClient)) site.world->Kill(host);
  }
  for (size_t number = 0; number < sites_.size(); ++number) Destroy(number);
}

regions::RegionOptions RegionWorld::OptionsOf(size_t number, HostId host) {
  const auto endpoints = std::make_shared<std::map<const ClusterWorld*, std::weak_ptr<Network>>>();
  const auto dial = [this, number, host, endpoints](const meta::RegionPeer& peer) {
    const auto target = std::find_if(sites_.rbegin(), sites_.rend(),
                                     [&](const Site& each) { return each.name == peer.name(); });
    SimulatedThreads* const threads = sites_[number].world->machine(host).threads.get();
    std::weak_ptr<Network>& known = (*endpoints)[target->world.get()];
    std::shared_ptr<Network> endpoint = known.lock();
    if (endpoint == nullptr) {
      known = endpoint = target->world->network().NewEndpoint(
          GuestHost(number, host), [threads] { return threads->paused(); });
    }
    return absl::StatusOr<std::unique_ptr<Network>>(std::make_unique<SharedEndpoint>(endpoint));
  };
  return {sites_[number].name, dial, limits_};
}

ClusterOptions RegionWorld::DrawCluster(size_t number) {
  ClusterOptions cluster;
  const bool is_small = random_.Chance(0.7);
  cluster.coordinators = random_.Chance(0.3) ? 3 : 1;
  cluster.nodes = cluster.nodes_max = is_small ? 1 : 3;
  cluster.replicas = is_small ? 1 : 3;
  cluster.clients = 1;
  cluster.partitions = 1U << random_.Below(2);
  cluster.routes = {RoutePolicy::kAuto};
  cluster.cache_bytes = {0, 1 << 20};
  cluster.lease_terms = {std::chrono::milliseconds(random_.Between(200, 1000))};
  cluster.node.block_cache_bytes = cluster.node.memtable_bytes = 1 << 20;
  cluster.node.free_bytes_min = 64 << 10;
  cluster.node.partition.stream_retention = retention_;
  cluster.watch_period = std::chrono::milliseconds(100);
  cluster.jobs.emplace();
  cluster.trigger_targets = std::make_shared<NoTargets>();
  cluster.region = [this, number](HostId host) { return OptionsOf(number, host); };
  Pressure::DrawMisses(random_, cluster);
  return cluster;
}

size_t RegionWorld::AddSite(const std::string& name) {
  const size_t number = sites_.size();
  Site& site = sites_.emplace_back(
      Site{name, Duration(random_.Between(-skew_max_.count(), skew_max_.count()))});
  site.world = std::make_unique<ClusterWorld>(simulation_, DrawCluster(number));
  for (const MachineKind kind : {MachineKind::kCoordinator, MachineKind::kNode}) {
    for (const HostId host : site.world->Hosts(kind))
      site.world->machine(host).clock->JumpWall(site.skew);
  }
  site.world->Create();
  site.client = std::make_unique<NativeClient>(*site.world);
  return number;
}

void RegionWorld::Destroy(size_t site) {
  ClusterWorld& world = *sites_[site].world;
  sites_[site].is_destroyed = true;
  for (const MachineKind kind : {MachineKind::kCoordinator, MachineKind::kNode}) {
    for (const HostId host : world.Hosts(kind)) {
      if (world.machine(host).up()) world.Kill(host);
    }
  }
}

void RegionWorld::Introduce() {
  for (size_t from = 0; from < sites_.size(); ++from) {
    for (size_t to = 0; to < sites_.size(); ++to) {
      if (from == to || sites_[from].is_destroyed || sites_[to].is_destroyed) continue;
      Await("adding a region", [&] { return Call(from, "AddRegion", sites_[to].name).status(); });
    }
  }
}

void RegionWorld::DropHistory(size_t site, bool forgets_peers) {
  ClusterWorld& cluster = *sites_[site].world;
  const HostId host = cluster.MetadataLeader();
  if (host == 0) return;
  ClusterMachine& machine = cluster.machine(host);
  const auto& records = machine.coordinator->store().metadata().jobs().records();
  const auto links = records.find(absl::StrCat(jobs::kLinksKeyPrefix, kGlobalTable));
  meta::ReplicaLinks earlier;
  if (links == records.end() || !earlier.ParseFromString(links->second.value())) return;
  earlier.clear_history();
  if (forgets_peers) earlier.clear_seen();
  meta::ChangeJobs change;
  jobs::AddRecord(links->first, links->second.revision(), earlier.SerializeAsString(), change);
  ProposeAt(machine, change);
  simulation_.RunFor(std::chrono::milliseconds(200));
  if (!machine.up()) return;
  cluster.Kill(host);
  cluster.Start(host);
}

void RegionWorld::RaiseCompleteTime(size_t site, int64_t through_us) {
  ClusterWorld& cluster = *sites_[site].world;
  Await("raising the complete time", [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const meta::Table table, Describe(site));
    meta::Replication replication = regions::ReplicationOf(table);
    if (replication.complete_through_us() >= through_us) return absl::OkStatus();
    replication.set_complete_through_us(through_us);
    if (const HostId host = cluster.MetadataLeader(); host != 0)
      ProposeAt(cluster.machine(host), regions::ReplicationChange(table, std::move(replication)));
    return absl::UnavailableError("it is not recorded");
  });
}

void RegionWorld::SetCut(size_t from, size_t to, bool is_cut) {
  ClusterWorld& target = *sites_[to].world;
  for (const HostId caller : sites_[from].world->Hosts(MachineKind::kCoordinator)) {
    for (const HostId host : target.Hosts(MachineKind::kCoordinator)) {
      is_cut ? target.network().Block(GuestHost(from, caller), host)
             : target.network().Unblock(GuestHost(from, caller), host);
    }
  }
}

absl::StatusOr<meta::RegionResponse> RegionWorld::Call(size_t site, absl::string_view method,
                                                       const std::string& region, bool force) {
  meta::RegionRequest request;
  request.set_table(kGlobalTable);
  request.set_region(region);
  request.set_force(force);
  request.set_request_id(random_.Next() | 1);
  for (const Site& other : sites_) {
    if (other.name != region || other.is_destroyed) continue;
    for (const HostId host : other.world->Hosts(MachineKind::kCoordinator))
      request.mutable_peer()->add_addresses(other.world->machine(host).address);
  }
  return sites_[site].world->administration().Administer<meta::RegionResponse>(
      absl::StrCat("/ringleader.coordinator.v1.Regions/", method), request);
}

absl::StatusOr<meta::Table> RegionWorld::Describe(size_t site) {
  meta::TableRequest request;
  request.set_name(kGlobalTable);
  const auto response = sites_[site].world->administration().Administer<meta::TableResponse>(
      "DescribeTable", request);
  if (response.ok()) return response->table();
  if (KindOf(response.status()) == ErrorKind::kNotFound) return meta::Table();
  return response.status();
}

void RegionWorld::Await(absl::string_view what, absl::FunctionRef<absl::Status()> attempt) {
  const Duration deadline = simulation_.now() + kRegionsSettleWithin;
  while (violation().empty()) {
    const absl::Status status = attempt();
    if (status.ok()) return;
    if (simulation_.now() > deadline) return Violation(absl::StrCat(what, ": ", status.message()));
    simulation_.RunFor(std::chrono::milliseconds(400));
  }
}

Duration RegionWorld::ClockSpread() const {
  const auto [slowest, fastest] = std::ranges::minmax_element(sites_, {}, &Site::skew);
  const double drift = 2 * sites_.front().world->options().clock_rate_spread;
  return fastest->skew - slowest->skew +
         std::chrono::duration_cast<Duration>(drift * simulation_.now());
}

std::string RegionWorld::violation() const {
  for (const Site& site : sites_) {
    if (!site.world->violation().empty()) return site.world->violation();
  }
  return "";
}

std::map<std::string, uint64_t> RegionWorld::Happened() {
  std::map<std::string, uint64_t> counts = counts_;
  for (Site& site : sites_) {
    for (const auto& [what, times] : site.world->Happened()) counts[what] += times;
  }
  return counts;
}

}  // namespace ringleader::simulation

#include "tests/simulation/regions/region_run.h"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/calls/errors.h"
#include "common/base/status.h"
#include "tests/simulation/regions/backdated_reset.h"
#include "tests/simulation/regions/region_workload.h"
#include "tests/simulation/run/run_draws.h"

namespace ringleader::simulation {
namespace {

namespace meta = coordinator::v1;
using meta::ReplicaMember;

constexpr uint64_t kRegionWritesMin = 50;
constexpr size_t kRegionPartitionsMax = 4;
constexpr std::chrono::seconds kLongLife(12);

// RegionFaults injects faults as events, and undoes each after a while.
class RegionFaults {
 public:
  RegionFaults(RegionWorld& world, Random random) : world_(world), random_(random) {}

  void Start() {
    world_.simulation().At(std::chrono::milliseconds(random_.Between(200, 4000)), [this] {
      if (is_stopped_) return;
      Inject();
      Start();
    });
  }

  // Returns when every fault has been undone. Waits.
  void Stop() {
    is_stopped_ = true;
    while (pending_ > 0) world_.simulation().RunFor(std::chrono::milliseconds(100));
  }

  void Cut(size_t from, size_t to, Duration span) {
    world_.SetCut(from, to, true);
    UndoAfter("link cut", span, [this, from, to] { world_.SetCut(from, to, false); });
  }

 private:
  void UndoAfter(const char* what, Duration span, Task undo) {
    ++world_.count(what);
    ++pending_;
    world_.simulation().At(span, [this, task = std::move(undo)]() mutable {
      task();
      --pending_;
    });
  }

  void Inject() {
    const size_t number = random_.Below(world_.size());
    Site& site = world_.site(number);
    if (site.is_destroyed) return;
    const Duration span = std::chrono::milliseconds(random_.Between(300, 5000));
    const std::vector<HostId> hosts =
        site.world->Hosts(random_.Chance(0.5) ? MachineKind::kNode : MachineKind::kCoordinator);
    const HostId host = hosts[random_.Below(hosts.size())];
    const uint64_t kind = random_.Below(6);
    if (kind < 3) {
      const size_t other = (number + 1 + random_.Below(world_.size() - 1)) % world_.size();
      Cut(number, other, 3 * span);
      if (kind != 0) Cut(other, number, 3 * span);
    } else if (kind == 3) {
      site.world->network().SetFaults(DrawWeather(random_));
      UndoAfter("bad network", span, [&site] { site.world->network().SetFaults({}); });
    } else if (kind == 4) {
      site.world->Pause(host);
      UndoAfter("server paused", span, [&site, host] { site.world->Resume(host); });
    } else if (site.world->machine(host).up()) {
      site.world->Kill(host);
      UndoAfter("server killed", span, [&site, host] {
        if (!site.is_destroyed) site.world->Start(host);
      });
    }
  }

  RegionWorld& world_;
  Random random_;
  int pending_ = 0;
  bool is_stopped_ = false;
};

// RegionRun is the operator. Its methods wait.
class RegionRun {
 public:
  RegionRun(Simulation& simulation, Random& random)
      : random_(random),
        world_(std::make_unique<RegionWorld>(simulation, random)),
        workload_(*world_, random.Fork()),
        faults_(*world_, random.Fork()) {}
  // Time passes while the clusters end, so they end while the workload still exists.
  ~RegionRun() { world_ = nullptr; }
  RegionRun(const RegionRun&) = delete;
  RegionRun& operator=(const RegionRun&) = delete;

  RunResult Run(uint64_t seed) {
    world_->Introduce();
    workload_.CreateTable();
    workload_.Start();
    Join(1);
    faults_.Start();
    Pass();
    Join(2);
    ChangeDefinition();
    Pass();
    if (world_->ClockSpread() > kLongLife) CheckLongLife();
    if (random_.Chance(0.4)) ForgetHistory();
    const uint64_t ending = random_.Below(4);
    if (ending == 0) Leave();
    if (ending == 1 || ending == 2) Lose(/*is_replaced=*/ending == 2);
    Pass();
    workload_.Stop();
    faults_.Stop();
    world_->Await("after healing", [this] { return CheckSettled(); });
    if (world_->violation().empty() && random_.Chance(0.5))
      CheckBackdatedReset(*world_, workload_.members(), AnyMember(), random_);
    if (workload_.acknowledged() < kRegionWritesMin)
      world_->Violation("too few writes were served");
    RunResult result =
        ResultOf(seed, world_->simulation(), world_->site(0).world->network().counts());
    result.violation = world_->violation();
    result.operations = workload_.acknowledged();
    for (const auto& [what, times] : world_->Happened()) result.counts[what] += times;
    return result;
  }

 private:
  size_t AnyMember() {
    const std::set<size_t>& members = workload_.members();
    return *std::next(members.begin(), static_cast<int64_t>(random_.Below(members.size())));
  }

  void Pass() {
    world_->simulation().RunFor(std::chrono::milliseconds(random_.Between(500, 4000)));
    ClusterWorld& cluster = *world_->site(AnyMember()).world;
    const auto partitions = cluster.Partitions();
    if (!partitions.empty() && partitions.size() < kRegionPartitionsMax) {
      meta::SplitPartitionRequest request;
      const meta::Partition& partition = partitions.rbegin()->second.partition();
      request.set_partition(partition.id());
      request.set_token(partition.first_token() / 2 + partition.last_token() / 2);
      world_->count("split ordered") +=
          cluster.administration().Administer<meta::AdminResponse>("SplitPartition", request).ok()
              ? 1
              : 0;
    }
    world_->simulation().RunFor(std::chrono::milliseconds(random_.Between(500, 4000)));
  }

  // Returns STATE_LEFT for a region without a live member.
  absl::StatusOr<ReplicaMember::State> StateAt(size_t site, const std::string& region) {
    ASSIGN_OR_RETURN(const meta::Table table, world_->Describe(site));
    const ReplicaMember member = regions::FindLive(table.schema().replication(), region);
    return member.id() == 0 ? ReplicaMember::STATE_LEFT : member.state();
  }

  // Repeats a change of the members until the region has recorded it.
  void Order(size_t site, const char* method, const std::string& region, bool force,
             ReplicaMember::State lowest, ReplicaMember::State highest) {
    world_->Await(method, [&]() -> absl::Status {
      const absl::Status called = world_->Call(site, method, region, force).status();
      ASSIGN_OR_RETURN(const ReplicaMember::State state, StateAt(site, region));
      if (lowest <= state && state <= highest) return absl::OkStatus();
      return called.ok() ? absl::UnavailableError("it is not recorded") : called;
    });
  }

  void AwaitState(const std::string& region, ReplicaMember::State wanted) {
    world_->Await("a change of the members", [&]() -> absl::Status {
      for (const size_t site : workload_.members()) {
        ASSIGN_OR_RETURN(const ReplicaMember::State state, StateAt(site, region));
        if (state != wanted)
          return absl::UnavailableError(absl::StrCat(region, " is ", state, " in region ", site));
      }
      return absl::OkStatus();
    });
  }

  void Join(size_t site) {
    const std::string& name = world_->site(site).name;
    Order(AnyMember(), "AddReplica", name, false, ReplicaMember::STATE_JOINING,
          ReplicaMember::STATE_ACTIVE);
    workload_.SetMember(site, true);
    AwaitState(name, ReplicaMember::STATE_ACTIVE);
    ++world_->count("replica added");
  }

  // Two regions change different settings while they cannot reach each other.
  void ChangeDefinition() {
    const size_t site = AnyMember();
    const size_t other = (site + 1) % 3;
    for (size_t to = 0; to < 3; ++to) {
      if (to == site) continue;
      faults_.Cut(site, to, std::chrono::seconds(2));
      faults_.Cut(to, site, std::chrono::seconds(2));
    }
    meta::UpdateTableRequest expiry;
    expiry.set_expiry_attribute("until");
    Update(other, expiry);
    meta::UpdateTableRequest update;
    update.add_delete_indexes("by-balance");
    meta::Index& index = *update.add_create_indexes();
    index.set_name("by-id");
    index.set_global(true);
    index.add_partition_key()->set_name("id");
    Update(site, update);
  }

  // The region with the fastest clock must not expire an item that is alive by the slowest.
  void CheckLongLife() {
    Site& slowest = world_->site(std::ranges::min(
        workload_.members(), {}, [this](size_t site) { return world_->site(site).skew; }));
    const auto now_s = [&slowest] {
      return slowest.world->machine(kNodeHosts + 1).clock->WallMicros() / 1'000'000;
    };
    const int64_t until_s = now_s() + kLongLife.count();
    const std::string item = absl::StrCat(R"({"id": "long-lived", "until": )", until_s, "}");
    if (slowest.client->Execute(PutJson(kGlobalTable, item)).error() != data::v1::ERROR_NONE)
      return;
    world_->simulation().RunFor(kLongLife / 2);
    const data::v1::Response read = slowest.client->Execute(GetById(kGlobalTable, "long-lived"));
    if (read.error() == data::v1::ERROR_NONE && !read.found() && now_s() < until_s - 1)
      world_->Violation("a region with a fast clock has expired a living item");
    ++world_->count("long life checked");
  }

  // Drops a replica's checkpoints, as a reset to a snapshot does. It must notice that, and its
  // repair must neither lose nor revive an item.
  void ForgetHistory() {
    const size_t site = AnyMember();
    world_->Await("noticing a reset", [&]() -> absl::Status {
      ASSIGN_OR_RETURN(const meta::Table table, world_->Describe(site));
      if (table.schema().replication().repair() != 0) return absl::OkStatus();
      if (const std::string& cause = table.schema().replication().detached(); !cause.empty())
        world_->Violation("a reset replica is detached instead of repaired: " + cause);
      world_->DropHistory(site, /*forgets_peers=*/random_.Chance(0.5));
      world_->simulation().RunFor(std::chrono::seconds(8));
      return absl::UnavailableError("no repair has begun");
    });
    ++world_->count("region reset");
  }

  void Update(size_t site, meta::UpdateTableRequest update) {
    update.set_name(kGlobalTable);
    update.set_request_id(random_.Next() | 1);
    world_->Await("changing the table", [&] {
      return world_->site(site)
          .world->administration()
          .Administer<meta::TableResponse>("UpdateTable", update)
          .status();
    });
  }

  absl::Status CheckDefinitions() {
    for (const size_t site : workload_.members()) {
      ASSIGN_OR_RETURN(const meta::Table table, world_->Describe(site));
      const meta::TableSchema& schema = table.schema();
      if (schema.expiry_attribute() != "until" || schema.indexes_size() != 1 ||
          schema.indexes(0).name() != "by-id") {
        return absl::UnavailableError(
            absl::StrCat("region ", site, ": ", schema.ShortDebugString()));
      }
    }
    return absl::OkStatus();
  }

  // Every acknowledged write of the region must reach the others.
  void Leave() {
    world_->Await("following the definition", [this] { return CheckDefinitions(); });
    const size_t site = AnyMember();
    const std::string& name = world_->site(site).name;
    if (random_.Chance(0.5)) faults_.Cut(site, (site + 1) % 3, std::chrono::seconds(4));
    Pass();
    Order(AnyMember(), "RemoveReplica", name, false, ReplicaMember::STATE_LEAVING,
          ReplicaMember::STATE_LEFT);
    world_->Await("deleting the replica", [&]() -> absl::Status {
      ASSIGN_OR_RETURN(const meta::Table table, world_->Describe(site));
      return table.id() == 0 ? absl::OkStatus() : absl::UnavailableError(table.ShortDebugString());
    });
    workload_.SetMember(site, false);
    AwaitState(name, ReplicaMember::STATE_LEFT);
    ++world_->count("replica left");
    if (random_.Chance(0.5)) Join(site);
  }

  // Its last writes reach only one of the others.
  void Lose(bool is_replaced) {
    world_->Await("following the definition", [this] { return CheckDefinitions(); });
    const size_t site = AnyMember();
    const std::string name = world_->site(site).name;
    world_->SetCut(site, (site + 1) % 3, true);
    Pass();
    workload_.SetMember(site, false);
    workload_.MayLoseWritesOf(site);
    world_->Destroy(site);
    ++world_->count("region destroyed");
    const size_t successor = is_replaced ? world_->AddSite(name) : 0;
    if (is_replaced) OfferNamesake(successor);
    Order(AnyMember(), "RemoveReplica", name, true, ReplicaMember::STATE_LEFT,
          ReplicaMember::STATE_LEFT);
    if (!is_replaced) return;
    AwaitState(name, ReplicaMember::STATE_LEFT);
    Join(successor);
  }

  // A new cluster with the region's name and a table of the same name gets no writes, and raises an
  // alarm.
  void OfferNamesake(size_t number) {
    Site& site = world_->site(number);
    world_->Await("creating the namesake", [&] {
      return site.client->CreateTable(kGlobalTable, meta::STREAM_VIEW_NONE).status();
    });
    world_->Introduce();
    world_->Await("the alarm about the missing replica", [&]() -> absl::Status {
      ASSIGN_OR_RETURN(const std::string warnings, WarningsOf(AnyMember()));
      if (absl::StrContains(warnings, "no longer has its replica")) return absl::OkStatus();
      return absl::UnavailableError("the warnings are: " + warnings);
    });
    data::v1::Request scan;
    scan.set_table_name(kGlobalTable);
    scan.mutable_scan();
    if (site.client->Execute(scan).page().items_size() > 0)
      world_->Violation("a table of the same name has got the replica's items");
    world_->Await("deleting the namesake", [&]() -> absl::Status {
      site.world->administration().DeleteTable(kGlobalTable).IgnoreError();
      ASSIGN_OR_RETURN(const meta::Table table, world_->Describe(number));
      return table.id() == 0 ? absl::OkStatus() : absl::UnavailableError("it exists");
    });
  }

  absl::StatusOr<std::string> WarningsOf(size_t site) {
    ASSIGN_OR_RETURN(const meta::StatusResponse status,
                     world_->site(site).world->administration().Administer<meta::StatusResponse>(
                         "Status", meta::StatusRequest()));
    return absl::StrJoin(status.warnings(), "; ");
  }

  // The replicas could be equal by chance while a write is still on its way.
  absl::Status CheckSettled() {
    for (const size_t site : workload_.members()) {
      ASSIGN_OR_RETURN(const meta::RegionResponse listed, world_->Call(site, "ListRegions"));
      const auto is_current = [](const meta::ReplicaInfo& info) {
        return info.has_lag_ms() && info.lag_ms() < 1000 && !info.is_scanning() &&
               info.error().empty() && info.alarm().empty();
      };
      if (std::ranges::count_if(listed.replicas(), is_current) + 1 !=
          std::ssize(workload_.members()))
        return absl::UnavailableError(listed.ShortDebugString());
    }
    RETURN_IF_ERROR(CheckDefinitions());
    return workload_.Check();
  }

  Random& random_;
  std::unique_ptr<RegionWorld> world_;
  RegionWorkload workload_;
  RegionFaults faults_;
};

}  // namespace

RunResult RunRegions(uint64_t seed) {
  Simulation simulation(seed);
  Random random = simulation.random().Fork();
  return RegionRun(simulation, random).Run(seed);
}

}  // namespace ringleader::simulation

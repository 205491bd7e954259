#include "tests/simulation/cluster/runs/copies_run.h"

#include <array>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/calls/errors.h"
#include "common/base/status.h"
#include "ringleader/bucket.h"
#include "tests/simulation/cluster/cluster_copy.h"
#include "tests/simulation/cluster/native_requests.h"

namespace ringleader::simulation {
namespace {

ClusterOptions DrawCopiedCluster(Random& random) {
  ClusterOptions options;
  options.coordinators = random.Chance(0.5) ? 1 : 3;
  options.nodes = options.nodes_max = 3;
  options.clients = 1;
  options.partitions = random.Chance(0.5) ? 1 : 2;
  options.routes = {RoutePolicy::kDirect};
  options.cache_bytes = {1 << 20};
  options.node.partition.walk_step_bytes = 0;  // as in a partition that is too large for a pass
  options.request_timeout = std::chrono::seconds(10);
  options.node.partition.receipts.memory_bytes_max = 200;
  options.node.memtable_bytes = 16 << 20;
  options.watch_period = std::chrono::milliseconds(100);
  return options;
}

// CopiesRun is the user, the operator and the faults. Its methods wait.
class CopiesRun {
 public:
  explicit CopiesRun(Simulation& simulation)
      : simulation_(simulation), world_(simulation, DrawCopiedCluster(random_)) {}

  RunResult Run(uint64_t seed) {
    world_.Create();
    if (const absl::Status status = RunScenes(); !status.ok())
      world_.Violation(absl::StrCat("copies: ", status.message()));
    RunResult result = ResultOf(seed, simulation_, world_.network().counts());
    result.violation = world_.violation();
    result.operations = operations_;
    result.elections = world_.elections();
    for (const auto& [what, times] : world_.Happened()) result.counts[what] += times;
    return result;
  }

 private:
  using Scene = absl::Status (CopiesRun::*)();
  static constexpr int kCopiedItems = 8;
  static constexpr const char* kCopiedTable = "items";
  static constexpr int64_t kValueOfCopy = -1;

  absl::Status RunScenes() {
    RETURN_IF_ERROR(Await([this] {
      return NativeClient(world_)
          .CreateTable(kCopiedTable, coordinator::v1::STREAM_VIEW_NONE)
          .status();
    }));
    std::vector<Scene> scenes = {&CopiesRun::StartOldDirectory, &CopiesRun::DisturbOneByOne,
                                 &CopiesRun::SuspendAll,        &CopiesRun::StartCopy,
                                 &CopiesRun::PauseCoordinator,  &CopiesRun::PauseReader,
                                 &CopiesRun::RestartWithKeptKey};
    Shuffle(scenes);
    for (const Scene scene : scenes) {
      RETURN_IF_ERROR(PutAll());
      RETURN_IF_ERROR(AwaitHealth());
      RETURN_IF_ERROR((this->*scene)());
      RETURN_IF_ERROR(CheckAll());
      RETURN_IF_ERROR(AwaitHealth());
    }
    return OverflowReceipts();
  }

  absl::Status OverflowReceipts() {
    return Await([this]() -> absl::Status {
      data::v1::Request put = PutOf(0, ++values_[0]);
      put.mutable_call()->set_attempt(2);
      for (int call = 0; call < 10; ++call) {
        put.mutable_call()->set_id_high(random_.Next());
        NativeClient(world_).Execute(put);
      }
      ASSIGN_OR_RETURN(const auto status,
                       world_.administration().Administer<coordinator::v1::StatusResponse>(
                           "Status", coordinator::v1::StatusRequest()));
      return absl::StrContains(status.DebugString(), "Receipts end early")
                 ? absl::OkStatus()
                 : absl::UnavailableError("health does not warn of receipts that end early");
    });
  }

  // The old directory and the node that was away form a majority without the later writes.
  absl::Status StartOldDirectory() {
    std::vector<HostId> nodes = world_.Hosts(MachineKind::kNode);
    Shuffle(nodes);
    const HostId old = nodes[0], away = nodes[1], current = nodes[2];
    world_.Kill(old);
    std::unique_ptr<SimulatedFileSystem> earlier =
        CopyDisk(*world_.machine(old).disk, random_.Next());
    world_.Start(old);
    RETURN_IF_ERROR(AwaitHealth());
    world_.Kill(away);
    RETURN_IF_ERROR(PutAll());
    Idle(3, 6);  // the coordinators record the progress
    KillAll(MachineKind::kCoordinator);
    KillAll(MachineKind::kNode);
    world_.machine(old).disk = std::move(earlier);
    world_.machine(old).damaged = true;
    for (const HostId host : {old, away}) world_.StartLater(host, Seconds(0, 3));
    world_.StartLater(current, Seconds(8, 40));
    for (const HostId host : world_.Hosts(MachineKind::kCoordinator))
      world_.StartLater(host, Seconds(8, 40));
    return absl::OkStatus();
  }

  // Only the leaders can confirm the nodes.
  absl::Status DisturbOneByOne() {
    KillAll(MachineKind::kCoordinator);
    for (const HostId host : world_.Hosts(MachineKind::kNode)) {
      const bool restarts = random_.Chance(0.5);
      restarts ? world_.Kill(host) : world_.Pause(host);
      RETURN_IF_ERROR(PutAll());
      Idle(0, 10);
      restarts ? world_.Start(host) : world_.Resume(host);
      Idle(12, 15);
      RETURN_IF_ERROR(CheckAll());
    }
    StartAll(MachineKind::kCoordinator);
    return absl::OkStatus();
  }

  // Each machine may have been restored from an image of its memory.
  absl::Status SuspendAll() {
    KillAll(MachineKind::kCoordinator);
    const std::vector<HostId> nodes = world_.Hosts(MachineKind::kNode);
    if (random_.Chance(0.5)) {
      for (const HostId host : nodes) world_.machine(host).clock->JumpBoot(Seconds(6, 600));
    } else {
      for (const HostId host : nodes) world_.Pause(host);
      Idle(6, 20);
      for (const HostId host : nodes) world_.Resume(host);
    }
    Idle(1, 20);
    const data::v1::Response read = NativeClient(world_).Execute(GetById(kCopiedTable, "0"));
    if (!absl::StrContains(read.message(), "waits for a coordinator"))
      return absl::InternalError("unchecked nodes have answered: " + read.ShortDebugString());
    StartAll(MachineKind::kCoordinator);
    return absl::OkStatus();
  }

  absl::Status PauseCoordinator() {
    if (world_.options().coordinators > 1) return absl::OkStatus();
    // Reports that wait for the coordinator would hide the silence, so the nodes pause too.
    const std::vector<HostId> nodes = world_.Hosts(MachineKind::kNode);
    for (const HostId host : nodes) world_.Pause(host);
    Idle(0, 1);
    world_.Pause(1);
    Idle(9, 20);
    world_.Resume(1);
    simulation_.RunFor(std::chrono::milliseconds(500));
    for (const HostId host : nodes) world_.Resume(host);
    for (int look = 0; look < 100; ++look) {
      simulation_.RunFor(std::chrono::milliseconds(20));
      const auto& metadata = world_.machine(1).coordinator->store().metadata();
      for (const auto& [id, record] : metadata.nodes()) {
        if (!record.node().alive())
          return absl::InternalError("a coordinator takes its own pause for the death of a node");
      }
    }
    return absl::OkStatus();
  }

  // Only the time of day shows the pause of the reader's machine.
  absl::Status PauseReader() {
    Item key;
    key.Set("id", AttributeValue::String("0"));
    for (int read = 0; read < 20; ++read) world_.connection(0).Get(kCopiedTable, key).IgnoreError();
    const Duration began = simulation_.now();
    world_.Pause(kClientHosts + 1);
    RETURN_IF_ERROR(PutAll());
    Idle(1, 5);
    world_.machine(kClientHosts + 1).clock->JumpBoth((began - simulation_.now()) * 99 / 100);
    world_.Resume(kClientHosts + 1);
    const absl::StatusOr<ReadResult> read = world_.connection(0).Get(kCopiedTable, key);
    if (read.ok() && read->item.Find("n")->number() != Decimal(values_[0]))
      return absl::DataLossError("a hit has survived a jump of the time of day");
    return absl::OkStatus();
  }

  // The key's owner is dead, and most coordinators are too once the nodes have restarted.
  absl::Status RestartWithKeptKey() {
    ASSIGN_OR_RETURN(const BucketHandle bucket, world_.connection(0).OpenBucket("kept"));
    const data::v1::Request put =
        PutJson("kept", R"({"key":"dead","ringleader:kept":{"owner":1,"term_ms":6000}})");
    RETURN_IF_ERROR(
        Await([&] { return client::StatusOfResponse(NativeClient(world_).Execute(put)); }));
    // The children of a split do not apply the put again.
    for (const auto& [id, partition] : world_.Partitions()) {
      coordinator::v1::SplitPartitionRequest request;
      request.set_partition(id);
      world_.administration()
          .Administer<coordinator::v1::AdminResponse>("SplitPartition", request)
          .IgnoreError();
    }
    Idle(2, 4);
    KillAll(MachineKind::kNode);
    StartAll(MachineKind::kNode);
    RETURN_IF_ERROR(AwaitHealth());
    const bool loses_leader = world_.options().coordinators > 1 && random_.Chance(0.5);
    for (HostId host = 2; loses_leader && host <= 3; ++host) world_.Kill(host);
    simulation_.RunFor(std::chrono::seconds(loses_leader ? 14 : 8));
    const BucketHandle::Found found = bucket.Get("dead");
    for (HostId host = 2; loses_leader && host <= 3; ++host) world_.Start(host);
    RETURN_IF_ERROR(found.status());
    return found->has_value() ? absl::InternalError("the kept key of a dead owner stays")
                              : absl::OkStatus();
  }

  // The original starts as a whole at a random place among the copy's servers. A user writes to
  // both after each start.
  absl::Status StartCopy() {
    KillAll(MachineKind::kCoordinator);
    KillAll(MachineKind::kNode);
    ClusterCopy copy(world_, random_.Fork());
    const auto copied = values_;
    std::vector<size_t> order(copy.size() + 1);
    for (size_t i = 0; i < order.size(); ++i) order[i] = i;
    Shuffle(order);
    for (const size_t server : order) {
      if (server == copy.size()) {
        StartAll(MachineKind::kCoordinator);
        StartAll(MachineKind::kNode);
        RETURN_IF_ERROR(PutAll());
      } else {
        copy.Start(server);
      }
      Idle(0, 6);
      const auto id = static_cast<int>(random_.Below(kCopiedItems));
      RETURN_IF_ERROR(UseCopy(copy, id, copied[id]));
    }
    for (const std::string& refusal : copy.Refusals()) {
      if (!absl::StrContains(refusal, "is a copy")) return absl::InternalError(refusal);
    }
    if (!copy.Refusals().empty()) return absl::OkStatus();
    return Await([&] { return client::StatusOfResponse(copy.Execute(PutOf(0, kValueOfCopy))); });
  }

  absl::Status UseCopy(ClusterCopy& copy, int id, int64_t copied) {
    operations_ += 2;
    const data::v1::Response read = copy.Execute(GetById(kCopiedTable, absl::StrCat(id)));
    const int64_t found = read.found() ? NumberIn(read.item(), "n") : copied;
    if (found != copied && found != kValueOfCopy)
      return absl::InternalError(absl::StrCat("the copy has read item ", id, " of the original"));
    copy.Execute(PutOf(id, kValueOfCopy));
    return absl::OkStatus();
  }

  static data::v1::Request PutOf(int id, int64_t value) {
    return PutJson(kCopiedTable, absl::StrCat(R"({"id":")", id, R"(","n":)", value, "}"));
  }

  absl::Status PutAll() {
    for (int id = 0; id < kCopiedItems; ++id, ++operations_) {
      const data::v1::Request put = PutOf(id, ++values_[id]);
      RETURN_IF_ERROR(
          Await([&] { return client::StatusOfResponse(NativeClient(world_).Execute(put)); }));
    }
    return absl::OkStatus();
  }

  absl::Status CheckAll() {
    for (int id = 0; id < kCopiedItems; ++id, ++operations_) {
      data::v1::Response response;
      RETURN_IF_ERROR(Await([&] {
        response = NativeClient(world_).Execute(GetById(kCopiedTable, absl::StrCat(id)));
        return client::StatusOfResponse(response);
      }));
      const int64_t found = NumberIn(response.item(), "n");
      if (found != values_[id])
        return absl::DataLossError(absl::StrCat("item ", id, " is ", found, ", not ", values_[id]));
    }
    return absl::OkStatus();
  }

  absl::Status AwaitHealth() {
    return Await([this] {
      std::string why_not;
      return world_.Healthy(&why_not) && world_.ReplicasAgree(kCopiedTable, &why_not)
                 ? absl::OkStatus()
                 : absl::UnavailableError(why_not);
    });
  }

  absl::Status Await(absl::FunctionRef<absl::Status()> attempt) {
    return AwaitSuccess(simulation_, std::chrono::minutes(3), attempt);
  }

  void KillAll(MachineKind kind) {
    for (const HostId host : world_.Hosts(kind)) world_.Kill(host);
  }

  void StartAll(MachineKind kind) {
    for (const HostId host : world_.Hosts(kind)) world_.Start(host);
  }

  Duration Seconds(int64_t least, int64_t most) {
    return std::chrono::milliseconds(random_.Between(least * 1000 + 1, most * 1000));
  }

  void Idle(int64_t least_s, int64_t most_s) { simulation_.RunFor(Seconds(least_s, most_s)); }

  template <typename T>
  void Shuffle(std::vector<T>& all) {
    for (size_t i = all.size(); i > 1; --i) std::swap(all[i - 1], all[random_.Below(i)]);
  }

  Simulation& simulation_;
  Random random_ = simulation_.random().Fork();
  ClusterWorld world_;
  std::array<int64_t, kCopiedItems> values_{};
  uint64_t operations_ = 0;
};

}  // namespace

RunResult RunCopies(uint64_t seed) {
  Simulation simulation(seed);
  return CopiesRun(simulation).Run(seed);
}

}  // namespace ringleader::simulation

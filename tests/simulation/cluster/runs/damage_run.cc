#include "tests/simulation/cluster/runs/damage_run.h"

#include <array>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/calls/errors.h"
#include "common/base/status.h"
#include "tests/simulation/cluster/cluster_pressure.h"
#include "tests/simulation/cluster/native_requests.h"

namespace ringleader::simulation {
namespace {

ClusterOptions DrawDamagedCluster(Random& random) {
  ClusterOptions options;
  options.nodes = options.nodes_max = 3;
  options.clients = 1;
  options.partitions = 1;
  options.routes = {RoutePolicy::kDirect};
  options.cache_bytes = {0};
  options.node.memtable_bytes = 16 << 20;
  options.node.scrub.period = options.node.scrub.first_pass_after =
      std::chrono::seconds(random.Between(1, 30));
  options.node.partition.hash_pass = std::chrono::seconds(20);
  options.watch_period = std::chrono::milliseconds(100);
  Pressure::DrawMisses(random, options);
  return options;
}

// DamageRun is the user, the operator and the faults. Its methods wait.
class DamageRun {
 public:
  explicit DamageRun(Simulation& simulation)
      : simulation_(simulation), world_(simulation, DrawDamagedCluster(random_)) {}

  RunResult Run(uint64_t seed) {
    world_.Create();
    if (const absl::Status status = RunSteps(); !status.ok())
      world_.Violation(absl::StrCat("damage: ", status.message()));
    RunResult result = ResultOf(seed, simulation_, world_.network().counts());
    result.violation = world_.violation();
    result.operations = operations_;
    result.elections = world_.elections();
    for (const auto& [what, times] : world_.Happened()) result.counts[what] += times;
    return result;
  }

 private:
  static constexpr int kDamagedItems = 120;
  static constexpr char kDamagedTable[] = "items";

  absl::Status RunSteps() {
    RETURN_IF_ERROR(Await([this] {
      return NativeClient(world_)
          .CreateTable(kDamagedTable, coordinator::v1::STREAM_VIEW_NEW_IMAGE)
          .status();
    }));
    for (int id = 0; id < kDamagedItems; ++id) RETURN_IF_ERROR(Put(id));
    RETURN_IF_ERROR(DamageAll());
    for (int step = 0; step < 80; ++step) {
      const auto id = static_cast<int>(random_.Below(kDamagedItems));
      RETURN_IF_ERROR(random_.Chance(0.5) ? Put(id) : Check(id));
      simulation_.RunFor(std::chrono::milliseconds(random_.Between(0, 600)));
      if (random_.Chance(0.04)) RestartOne();
    }
    RETURN_IF_ERROR(AwaitRepair());
    RETURN_IF_ERROR(ShortenLog());
    RETURN_IF_ERROR(AwaitRepair());
    return DiscardStream();
  }

  absl::Status AwaitRepair() {
    RETURN_IF_ERROR(Await([this] {
      std::string why_not;
      return world_.ReplicasAgree(kDamagedTable, &why_not) && world_.Healthy(&why_not)
                 ? absl::OkStatus()
                 : absl::UnavailableError(why_not);
    }));
    for (int id = 0; id < kDamagedItems; ++id) RETURN_IF_ERROR(Check(id));
    return absl::OkStatus();
  }

  // Two nodes acknowledge a write. One of them loses it, and starts first with the third node.
  absl::Status ShortenLog() {
    std::vector<HostId> hosts = world_.Hosts(MachineKind::kNode);
    std::swap(hosts[0], hosts[random_.Below(hosts.size())]);
    SimulatedFileSystem& disk = *world_.machine(hosts[0]).disk;
    std::string segment;
    for (const std::string& path : disk.Files()) {
      if (absl::EndsWith(path, ".segment")) segment = path;
    }
    const std::string earlier = disk.Content(segment);
    world_.Kill(hosts[1]);
    RETURN_IF_ERROR(Put(0));
    world_.Kill(hosts[0]);
    world_.Kill(hosts[2]);
    RETURN_IF_ERROR(ReplaceFile(disk, segment, earlier));
    for (const HostId host : hosts)
      world_.StartLater(host, std::chrono::seconds(host == hosts[2] ? 10 : 1));
    return Check(0);
  }

  absl::Status Await(absl::FunctionRef<absl::Status()> attempt) {
    return AwaitSuccess(simulation_, std::chrono::minutes(5), attempt);
  }

  // Each item fills a block of its own.
  absl::Status Put(int id) {
    std::string filling;
    while (filling.size() < 5000) absl::StrAppend(&filling, absl::Hex(random_.Next()));
    const auto put = PutJson(
        kDamagedTable,
        absl::StrCat(R"({"id":")", id, R"(","n":)", ++values_[id], R"(,"f":")", filling, "\"}"));
    ++operations_;
    return Await([&] { return client::StatusOfResponse(NativeClient(world_).Execute(put)); });
  }

  absl::Status Check(int id) {
    data::v1::Response response;
    ++operations_;
    RETURN_IF_ERROR(Await([&] {
      return client::StatusOfResponse(
          response = NativeClient(world_).Execute(GetById(kDamagedTable, absl::StrCat(id))));
    }));
    const int64_t found = NumberIn(response.item(), "n");
    if (found == values_[id]) return absl::OkStatus();
    return absl::DataLossError(absl::StrCat("item ", id, " is ", found, ", not ", values_[id]));
  }

  // The items follow the partition's own records, and the stream takes the second half of the file.
  absl::Status DamageAll() {
    simulation_.RunFor(std::chrono::seconds(2));
    for (const HostId host : world_.Hosts(MachineKind::kNode))
      world_.machine(host).runtime()->Replicas().at(0)->FlushAndCompact();
    simulation_.RunFor(std::chrono::seconds(2));
    for (const HostId host : world_.Hosts(MachineKind::kNode)) {
      ClusterMachine& machine = world_.machine(host);
      std::pair<uint64_t, std::string> largest;
      for (const std::string& path : machine.disk->Files()) {
        if (absl::EndsWith(path, ".ldb"))
          largest = std::max(largest, {*machine.disk->FileSize(path), path});
      }
      if (largest.first == 0) return absl::InternalError("nothing was flushed");
      const uint64_t at = largest.first * (12 * machine.number + random_.Below(8)) / 100;
      machine.damaged = true;
      machine.disk->DamageBlock(largest.second, at / SimulatedFileSystem::kBlockBytes,
                                static_cast<SimulatedFileSystem::BadBlock>(random_.Below(3)));
    }
    return absl::OkStatus();
  }

  void RestartOne() {
    const std::vector<HostId> hosts =
        world_.Hosts(random_.Chance(0.7) ? MachineKind::kNode : MachineKind::kCoordinator);
    const HostId host = hosts[random_.Below(hosts.size())];
    if (!world_.machine(host).up()) return;
    random_.Chance(0.5) ? world_.Kill(host) : world_.CutPower(host);
    world_.StartLater(host, std::chrono::milliseconds(random_.Between(1, 5000)));
  }

  template <typename Response>
  absl::StatusOr<Response> Ask(absl::string_view method,
                               const google::protobuf::MessageLite& request) {
    absl::StatusOr<Response> response;
    RETURN_IF_ERROR(Await([&] {
      return (response = world_.administration().Administer<Response>(method, request)).status();
    }));
    return response;
  }

  absl::Status DiscardStream() {
    coordinator::v1::UpdateTableRequest disable;
    disable.set_name(kDamagedTable);
    disable.set_request_id(1);
    disable.set_stream_view(coordinator::v1::STREAM_VIEW_NONE);
    ASSIGN_OR_RETURN(const auto updated,
                     Ask<coordinator::v1::TableResponse>("UpdateTable", disable));
    coordinator::v1::DiscardStreamRequest discard;
    discard.set_stream(updated.table().schema().stream().id());
    RETURN_IF_ERROR(Ask<coordinator::v1::AdminResponse>("DiscardStream", discard).status());
    RestartOne();
    data::v1::Request read;
    read.mutable_read_changes()->set_table(updated.table().id());
    read.mutable_read_changes()->set_stream(discard.stream());
    read.mutable_read_changes()->set_start(data::v1::ReadChanges::START_AT);
    read.mutable_read_changes()->set_sequence(1);
    return Await([&] {
      const data::v1::Response response = NativeClient(world_).Execute(read);
      return response.error() == data::v1::ERROR_TRIMMED
                 ? absl::OkStatus()
                 : absl::UnavailableError("the stream is not trimmed: " + response.message());
    });
  }

  Simulation& simulation_;
  Random random_ = simulation_.random().Fork();
  ClusterWorld world_;
  std::array<int64_t, kDamagedItems> values_{};
  uint64_t operations_ = 0;
};

}  // namespace

RunResult RunDamagedReplicas(uint64_t seed) {
  Simulation simulation(seed);
  return DamageRun(simulation).Run(seed);
}

}  // namespace ringleader::simulation

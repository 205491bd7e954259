#include "tests/simulation/cluster/runs/disk_run.h"

#include <array>
#include <string>

#include "absl/strings/str_cat.h"
#include "client/calls/errors.h"
#include "common/base/status.h"
#include "tests/simulation/cluster/native_requests.h"
#include "tests/simulation/run/run_draws.h"

namespace ringleader::simulation {
namespace {

// DiskRun is the user and the faults. Its methods wait.
class DiskRun {
 public:
  explicit DiskRun(Simulation& simulation) : simulation_(simulation) {}

  RunResult Run(uint64_t seed) {
    world_.Create();
    if (const absl::Status status = RunSteps(); !status.ok()) Fail(status.message());
    RunResult result = ResultOf(seed, simulation_, world_.network().counts());
    result.violation = world_.violation();
    result.operations = operations_;
    result.elections = world_.elections();
    return result;
  }

 private:
  static constexpr size_t kItems = 12;
  static constexpr char kTable[] = "items";

  ClusterOptions DrawCluster() {
    ClusterOptions options;
    options.nodes = options.nodes_max = 3;
    options.coordinators = options.clients = 1;
    options.partitions = 1;
    options.routes = {RoutePolicy::kDirect};
    options.cache_bytes = {0};
    options.encrypts = random_.Chance(0.5);
    options.node.block_cache_bytes = 1;  // a loaded block is evicted before it is used
    if (random_.Chance(0.5)) options.node.recent_items_bytes = 0;
    options.node.reads.modelled_wait = [this] {
      return std::chrono::microseconds(random_.Chance(0.6) ? DrawScale(random_, 1000, 100'000) : 0);
    };
    return options;
  }

  absl::Status RunSteps() {
    RETURN_IF_ERROR(AwaitSuccess(simulation_, std::chrono::minutes(1), [this] {
      return NativeClient(world_).CreateTable(kTable, coordinator::v1::STREAM_VIEW_NONE).status();
    }));
    NativeClient client(world_);
    for (int step = 0; step < 60 && world_.violation().empty(); ++step) {
      const size_t item = random_.Below(kItems);
      RETURN_IF_ERROR(Check(client, item));
      SendBurst(client, item, /*changes_leader=*/random_.Chance(0.1));
      RETURN_IF_ERROR(Check(client, item));
      if (random_.Chance(0.15)) {
        for (const auto& replica : Replicas()) replica->FlushAndCompact();
      }
    }
    return absl::OkStatus();
  }

  // A new leader gets the writes again in any order, so they must then commute.
  void SendBurst(NativeClient& client, size_t item, bool changes_leader) {
    const std::string id = absl::StrCat(item);
    int unanswered = 0;
    for (int64_t left = random_.Between(2, 6); left > 0; --left, ++unanswered, ++operations_) {
      data::v1::Request request = GetById(kTable, id);
      const int64_t number = random_.Between(1, 1000);
      if (random_.Chance(0.4)) {
        request = AddById(kTable, id, "n", number);
        values_[item] += number;
      } else if (!changes_leader && random_.Chance(0.5)) {
        request = PutJson(kTable, absl::StrCat(R"({"id":")", id, R"(","n":)", number, "}"));
        values_[item] = number;
      }
      client.Send(std::move(request), [&](const data::v1::Response& response) {
        if (response.error() != data::v1::ERROR_NONE) Fail(response.message());
        --unanswered;
      });
    }
    simulation_.RunFor(std::chrono::milliseconds(3));
    if (changes_leader) TransferLeadership();
    while (unanswered > 0) simulation_.RunFor(std::chrono::milliseconds(10));
  }

  void TransferLeadership() {
    const auto replicas = Replicas();
    for (size_t i = 0; i < replicas.size(); ++i) {
      if (!replicas[i]->view().serving) continue;
      replicas[i]->Transfer(replicas[(i + 1) % replicas.size()]->id(), [](const absl::Status&) {});
    }
    simulation_.RunFor(std::chrono::seconds(1));
  }

  std::vector<std::shared_ptr<replication::Replica>> Replicas() {
    std::vector<std::shared_ptr<replication::Replica>> all;
    for (const HostId host : world_.Hosts(MachineKind::kNode)) {
      for (const auto& replica : world_.machine(host).runtime()->Replicas()) all.push_back(replica);
    }
    return all;
  }

  absl::Status Check(NativeClient& client, size_t item) {
    const data::v1::Response response = client.Execute(GetById(kTable, absl::StrCat(item)));
    RETURN_IF_ERROR(client::StatusOfResponse(response));
    if (std::string why_not; !world_.Healthy(&why_not)) return absl::InternalError(why_not);
    const int64_t found = NumberIn(response.item(), "n");
    if (found == values_[item]) return absl::OkStatus();
    return absl::DataLossError(absl::StrCat("item ", item, " is ", found, ", not ", values_[item]));
  }

  void Fail(absl::string_view what) { world_.Violation(absl::StrCat("disk: ", what)); }

  Simulation& simulation_;
  Random random_ = simulation_.random().Fork();
  ClusterWorld world_{simulation_, DrawCluster()};
  std::array<int64_t, kItems> values_{};
  uint64_t operations_ = 0;
};

}  // namespace

RunResult RunParkedRequests(uint64_t seed) {
  Simulation simulation(seed);
  return DiskRun(simulation).Run(seed);
}

}  // namespace ringleader::simulation

#include "tests/simulation/cluster/runs/transactions_run.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/calls/errors.h"
#include "client/protocol/transactions.h"
#include "common/base/status.h"
#include "tests/simulation/cluster/native_requests.h"
#include "tests/simulation/cluster/runs/full_disks.h"

namespace ringleader::simulation {
namespace {

using std::chrono::milliseconds;

// StruckTransfer is one transaction, which adds 1 to each of its own items.
struct StruckTransfer {
  std::vector<std::string> ids;
  std::optional<data::v1::Error> error = std::nullopt;  // empty without a response
};

class StruckTransferHandler : public CallHandler {
 public:
  explicit StruckTransferHandler(std::shared_ptr<StruckTransfer> transfer)
      : transfer_(std::move(transfer)) {}
  void OnMessage(std::string message) override {
    data::v1::Response response;
    if (response.ParseFromString(message)) transfer_->error = response.error();
  }
  void OnEnd(const absl::Status& /*status*/) override {}

 private:
  const std::shared_ptr<StruckTransfer> transfer_;
};

ClusterOptions StruckCluster() {
  ClusterOptions options;
  options.coordinators = 1;
  options.nodes = options.nodes_max = 4;
  options.clients = 1;
  options.partitions = 4;
  options.routes = {RoutePolicy::kDirect};
  options.cache_bytes = {0};
  options.node.memtable_bytes = 16 << 20;
  options.watch_period = milliseconds(100);
  return options;
}

// Its methods wait.
class TransactionsRun {
 public:
  explicit TransactionsRun(Simulation& simulation) : simulation_(simulation) {}

  RunResult Run(uint64_t seed) {
    world_.Create();
    if (const absl::Status status = Play(); !status.ok())
      world_.Violation(absl::StrCat("transactions: ", status.message()));
    RunResult result = ResultOf(seed, simulation_, world_.network().counts());
    result.violation = world_.violation();
    result.operations = transfers_.size();
    result.elections = world_.elections();
    for (const auto& [what, times] : world_.Happened()) result.counts[what] += times;
    return result;
  }

 private:
  using Strikes = std::multimap<Duration, Task>;  // by the time since the transaction was sent
  static constexpr const char* kTable = "struck";
  static constexpr const char* kRaft = "/ringleader.replication.";
  static constexpr const char* kData = "/ringleader.data.v1.Data/";
  static constexpr int kRounds = 10;
  static constexpr Duration kHop = milliseconds(10);

  absl::Status Play() {
    RETURN_IF_ERROR(Await([this] {
      client_.emplace(world_);
      return client_->CreateTable(kTable, coordinator::v1::STREAM_VIEW_NONE, /*has_index=*/false)
          .status();
    }));
    for (int round = 0; round < kRounds; ++round) {
      RETURN_IF_ERROR(PlayRound(round));
      RETURN_IF_ERROR(Check(*transfers_.back()));
    }
    for (const auto& transfer : transfers_) RETURN_IF_ERROR(Check(*transfer));
    return CheckFullDisks(world_, random_.Fork());
  }

  // The first transaction succeeds, so the home stages the second.
  absl::Status PlayRound(int round) {
    const auto transfer = transfers_.emplace_back(std::make_shared<StruckTransfer>());
    std::vector<data::v1::Request> actions;
    std::vector<data::v1::Request> empty_actions;
    for (int64_t left = random_.Between(2, 3); left > 0; --left) {
      const std::string& id = transfer->ids.emplace_back(absl::StrCat(round, "-", left));
      actions.push_back(AddById(kTable, id, "n", 1, random_.Chance(0.1) ? "n > :n" : ""));
      empty_actions.push_back(AddById(kTable, id, "n", 0));
    }
    RETURN_IF_ERROR(Await([&] {
      return client::StatusOfResponse(client_->Execute(WriteTransaction(empty_actions)));
    }));
    simulation_.RunFor(milliseconds(700));
    data::v1::Request request =
        WriteTransaction(actions, random_.Chance(0.4) ? absl::StrCat("token-", round) : "");
    const uint64_t partition =
        PartitionOf(client::HomeToken(request.transact_write(), TokenOf(transfer->ids[0])));
    const HostId home = world_.LeaderOf(partition);
    if (home == 0) {
      transfer->error = data::v1::ERROR_UNAVAILABLE;
      return absl::OkStatus();
    }
    for (const HostId from : nodes_) {
      for (const HostId to : nodes_) world_.network().SlowLink(from, to, kHop);
    }
    Strikes strikes =
        DrawStrikes(home, world_.LeaderOf(PartitionOf(TokenOf(transfer->ids.back()))));
    if (random_.Chance(0.1)) Split(partition);
    Send(std::move(request), partition, home, transfer);
    const Duration began = simulation_.now();
    for (auto& [after, strike] : strikes) {
      simulation_.RunFor(std::max(Duration(0), began + after - simulation_.now()));
      strike();
    }
    return Heal();
  }

  // A router repeats its request at a new leader, which hides what the old one has answered.
  void Send(data::v1::Request request, uint64_t partition, HostId home,
            const std::shared_ptr<StruckTransfer>& transfer) {
    if (random_.Chance(0.3)) {
      return client_->Send(std::move(request), [transfer](const data::v1::Response& response) {
        transfer->error = response.error();
      });
    }
    request.mutable_route()->set_partition(partition);
    const auto call = endpoint_->Start(world_.machine(home).address, absl::StrCat(kData, "Execute"),
                                       {.timeout = std::chrono::seconds(15)},
                                       std::make_unique<StruckTransferHandler>(transfer));
    call->Send(request.SerializeAsString());
    call->Finish(absl::OkStatus());
  }

  Strikes DrawStrikes(HostId home, HostId participant) {
    Strikes strikes;
    const auto soon = [this] { return Duration(random_.Between(0, (6 * kHop).count())); };
    const auto between = [this](int64_t least_ms, int64_t most_ms) {
      return milliseconds(random_.Between(least_ms, most_ms));
    };
    if (random_.Chance(0.6)) strikes.emplace(soon(), [=, this] { CutOff(home, kRaft); });
    if (random_.Chance(0.3)) strikes.emplace(soon(), [=, this] { CutOff(participant, kData); });
    if (random_.Chance(0.3)) world_.network().SlowLink(home, participant, between(1500, 3500));
    const Duration struck = soon() + (random_.Chance(0.3) ? between(0, 6000) : Duration(0));
    if (random_.Chance(0.5)) {
      strikes.emplace(struck, [=, this] { world_.Pause(home); });
      strikes.emplace(struck + between(2000, 5000), [=, this] { world_.Resume(home); });
    } else if (random_.Chance(0.7)) {
      strikes.emplace(struck, [=, this] {
        if (world_.machine(home).up()) world_.Kill(home);
      });
    }
    strikes.emplace(between(4000, 9000), [] {});
    return strikes;
  }

  void CutOff(HostId host, absl::string_view method) {
    for (const HostId other : nodes_) {
      if (other == host) continue;
      world_.network().Cut(host, other, method);
      world_.network().Cut(other, host, method);
    }
  }

  void Split(uint64_t partition) {
    coordinator::v1::SplitPartitionRequest split;
    split.set_partition(partition);
    world_.administration()
        .Administer<coordinator::v1::AdminResponse>("SplitPartition", split)
        .IgnoreError();
    simulation_.RunFor(milliseconds(random_.Below(100)));
  }

  absl::Status Heal() {
    world_.network().MendLinks();
    for (const HostId host : nodes_) {
      if (!world_.machine(host).up()) world_.Start(host);
    }
    simulation_.RunFor(std::chrono::seconds(3));
    return Await([this] {
      std::string why_not;
      return world_.Healthy(&why_not) ? absl::OkStatus() : absl::UnavailableError(why_not);
    });
  }

  // A response that arrives during the read may be newer than it, so only an earlier one counts.
  absl::Status Check(const StruckTransfer& transfer) {
    const data::v1::Error error = transfer.error.value_or(data::v1::ERROR_UNKNOWN_OUTCOME);
    data::v1::Response read;
    RETURN_IF_ERROR(Await([&] {
      return client::StatusOfResponse(
          read = client_->Execute(ReadTransactionOf(kTable, transfer.ids)));
    }));
    const int64_t first = NumberIn(read.results(0).item(), "n");
    for (const data::v1::Response& item : read.results()) {
      if (NumberIn(item.item(), "n") != first || first > 1)
        return absl::DataLossError(absl::StrCat(transfer.ids[0], " is applied in part or twice"));
    }
    if (error == data::v1::ERROR_UNKNOWN_OUTCOME || (first == 1) == (error == data::v1::ERROR_NONE))
      return absl::OkStatus();
    return absl::DataLossError(absl::StrCat(
        transfer.ids[0],
        first == 1 ? " was refused and is applied: " : " is lost: ", data::v1::Error_Name(error)));
  }

  model::Token TokenOf(const std::string& id) const {
    return model::TokenOfKey(client_->map().FindTable(kTable)->schema.id,
                             AttributeValue::String(id));
  }
  uint64_t PartitionOf(model::Token token) const { return client_->map().FindByToken(token)->id(); }
  absl::Status Await(absl::FunctionRef<absl::Status()> attempt) {
    return AwaitSuccess(simulation_, std::chrono::minutes(2), attempt);
  }

  Simulation& simulation_;
  Random random_ = simulation_.random().Fork();
  ClusterWorld world_{simulation_, StruckCluster()};
  const std::vector<HostId> nodes_ = world_.Hosts(MachineKind::kNode);
  const std::unique_ptr<Network> endpoint_ =
      world_.network().NewEndpoint(kClientHosts + 50, nullptr);
  std::optional<NativeClient> client_;
  std::vector<std::shared_ptr<StruckTransfer>> transfers_;
};

}  // namespace

RunResult RunStruckTransactions(uint64_t seed) {
  Simulation simulation(seed);
  return TransactionsRun(simulation).Run(seed);
}

}  // namespace ringleader::simulation

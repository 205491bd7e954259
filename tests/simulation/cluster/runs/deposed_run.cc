#include "tests/simulation/cluster/runs/deposed_run.h"

#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/calls/errors.h"
#include "common/base/status.h"
#include "tests/simulation/cluster/cluster_pressure.h"
#include "tests/simulation/cluster/late_writes.h"
#include "tests/simulation/cluster/native_requests.h"
#include "tests/simulation/cluster/workloads/cluster_triggers.h"

namespace ringleader::simulation {
namespace {

ClusterOptions DrawDeposedCluster(Simulation& simulation) {
  Random& random = simulation.random();
  ClusterOptions options;
  options.nodes = options.nodes_max = 3;
  options.clients = 1;
  options.partitions = 1U << random.Below(2);
  options.routes = {RoutePolicy::kDirect};
  options.cache_bytes = {0, 1 << 20};  // the administration has no cache
  options.node.memtable_bytes = 1 << 20;
  options.watch_period = std::chrono::milliseconds(100);
  options.trigger_targets = Triggers::NewTarget(simulation);
  backup::JobLimits& limits = options.jobs.emplace();
  limits.scan_segments_max = limits.file_bytes = limits.page_items = 1;
  if (random.Chance(0.5)) limits.checkpoint_period = Duration(0);
  limits.archive_period = limits.verify_period = std::chrono::seconds(5);
  limits.rescan_after = std::chrono::seconds(30);
  Pressure::DrawMisses(random, options);
  return options;
}

// DeposedRun is the operator and the user. Its methods wait.
class DeposedRun {
 public:
  explicit DeposedRun(Simulation& simulation)
      : simulation_(simulation), world_(simulation, DrawDeposedCluster(simulation)) {}
  ~DeposedRun() { executor_->Stop(); }

  RunResult Run(uint64_t seed) {
    world_.Create();
    if (const absl::Status status = InjectFaults(); !status.ok())
      world_.Violation(std::string(status.message()));
    RunResult result = ResultOf(seed, simulation_, world_.network().counts());
    result.violation = world_.violation();
    result.operations = operations_;
    result.elections = world_.elections();
    for (const auto& [what, times] : world_.Happened()) result.counts[what] += times;
    return result;
  }

 private:
  using Request = coordinator::v1::BackupRequest;
  using Response = coordinator::v1::BackupResponse;
  static constexpr int kRounds = 3;
  static constexpr int kRestoredItems = 24;
  static constexpr HostId kAskingHost = 990;

  absl::Status InjectFaults() {
    RETURN_IF_ERROR(BackUp());
    for (int round = 0; round < kRounds; ++round)
      RETURN_IF_ERROR(Restore(absl::StrCat("restored-", round)));
    if (world_.options().partitions == 1) {
      RETURN_IF_ERROR(CheckCopyAfterFailedCondition(world_, source_.table()));
      RETURN_IF_ERROR(CheckWriteAfterBlock(world_, source_.table()));
      return CheckConditionAtDeposedLeader(world_, source_.table());
    }
    Request request;
    request.set_table(source_.table());
    request.set_enable(true);
    RETURN_IF_ERROR(Ask("UpdateContinuousBackups", request).status());
    ASSIGN_OR_RETURN(const int64_t first_us, AwaitRestorableTime());
    RETURN_IF_ERROR(DelayManifest());
    SetLeaderAhead();
    return RestoreTime(first_us, 1);
  }

  // Repeats an attempt for up to a minute, until it succeeds.
  absl::Status Await(absl::FunctionRef<absl::Status()> attempt) {
    return AwaitSuccess(simulation_, std::chrono::minutes(1), attempt);
  }

  absl::StatusOr<Response> Ask(absl::string_view method, Request request) {
    request.set_request_id(random_.Next() | 1);
    absl::StatusOr<Response> response;
    RETURN_IF_ERROR(Await([&] {
      response = world_.administration().Administer<Response>(method, request);
      return response.status();
    }));
    return response;
  }

  static absl::Status CheckSucceeded(const Response& described) {
    if (described.jobs(0).state() == coordinator::v1::JobInfo::STATE_SUCCEEDED)
      return absl::OkStatus();
    return absl::UnavailableError("a job has not succeeded: " + described.ShortDebugString());
  }

  absl::Status AwaitJob(const std::string& id) {
    Request request;
    request.set_job(id);
    return Await([&]() -> absl::Status {
      ASSIGN_OR_RETURN(const Response described, Ask("DescribeJob", request));
      return CheckSucceeded(described);
    });
  }

  // Checks that every item has the value, and then gives it the next one.
  absl::Status Raise(const std::string& table, int64_t value) {
    NativeClient user(world_);
    data::v1::Response response;
    const auto execute = [&](const data::v1::Request& request) {
      ++operations_;
      return Await([&] { return client::StatusOfResponse(response = user.Execute(request)); });
    };
    for (int id = 0; id < kRestoredItems; ++id) {
      RETURN_IF_ERROR(execute(GetById(table, absl::StrCat(id))));
      if (const int64_t found = NumberIn(response.item(), "n"); found != value)
        return absl::DataLossError(
            absl::StrCat("item ", id, " of ", table, " is ", found, ", not ", value));
      RETURN_IF_ERROR(
          execute(PutJson(table, absl::StrCat(R"({"id":")", id, R"(","n":)", value + 1, "}"))));
    }
    return absl::OkStatus();
  }

  absl::Status BackUp() {
    source_.set_table("source");
    source_.set_name("backup");
    RETURN_IF_ERROR(Await([this] {
      return NativeClient(world_)
          .CreateTable(source_.table(), coordinator::v1::STREAM_VIEW_NONE)
          .status();
    }));
    RETURN_IF_ERROR(Raise(source_.table(), 0));
    ASSIGN_OR_RETURN(const Response created, Ask("CreateBackup", source_));
    source_.set_backup(created.backups(0).id());
    return AwaitJob(source_.backup());
  }

  absl::Status Restore(const std::string& table) {
    Request request = source_;
    request.set_target_table(table);
    ASSIGN_OR_RETURN(const Response started, Ask("RestoreTable", request));
    const HostId leader = world_.MetadataLeader();
    if (leader == 0) return absl::OkStatus();
    simulation_.RunFor(std::chrono::microseconds(random_.Between(0, 120'000)));
    // A stalled location holds the loader between the check of its leadership and its next writes.
    if (random_.Chance(0.7)) {
      world_.backup_location().Stall(std::chrono::seconds(1));
      simulation_.RunFor(std::chrono::milliseconds(500));
    }
    Depose(leader);
    RETURN_IF_ERROR(AwaitJob(started.jobs(0).id()));
    RETURN_IF_ERROR(Raise(table, 1));
    ResumeAndAsk(leader, started.jobs(0).id());
    simulation_.RunFor(std::chrono::seconds(5));
    world_.network().UnblockAll();
    simulation_.RunFor(std::chrono::seconds(3));
    return Raise(table, 2);
  }

  // Returns a time that the source's history can restore, and that follows all earlier writes.
  absl::StatusOr<int64_t> AwaitRestorableTime() {
    // The second covers the differences between the clocks.
    const int64_t wanted_us = world_.machine(1).clock->WallMicros() + 1'000'000;
    Request request;
    request.set_table(source_.table());
    int64_t latest_us = 0;
    RETURN_IF_ERROR(Await([&]() -> absl::Status {
      ASSIGN_OR_RETURN(const Response described, Ask("DescribeContinuousBackups", request));
      if (!described.backups().empty()) latest_us = described.backups(0).latest_us();
      return latest_us >= wanted_us ? absl::OkStatus()
                                    : absl::UnavailableError("the history does not advance");
    }));
    return latest_us;
  }

  absl::Status RestoreTime(int64_t time_us, int64_t value) {
    Request request;
    request.set_table(source_.table());
    request.set_time_us(time_us);
    request.set_target_table(absl::StrCat("value-", value));
    ASSIGN_OR_RETURN(const Response started, Ask("RestoreTable", request));
    RETURN_IF_ERROR(AwaitJob(started.jobs(0).id()));
    return Raise(request.target_table(), value);
  }

  // A deposed leader's manifest arrives after its successor has closed that backup and begun a new
  // scan, so no later pass could repair it.
  absl::Status DelayManifest() {
    const Duration deadline = simulation_.now() + std::chrono::minutes(1);
    while (!absl::StrContains(world_.backup_location().pending_write(), "manifest")) {
      if (!simulation_.Step() || simulation_.now() > deadline)
        return absl::UnavailableError("the history writes no manifest");
    }
    const HostId leader = world_.MetadataLeader();
    if (leader == 0) return absl::OkStatus();
    Depose(leader);
    RETURN_IF_ERROR(Raise(source_.table(), 1));
    ASSIGN_OR_RETURN(const int64_t time_us, AwaitRestorableTime());
    simulation_.RunFor(world_.options().jobs->rescan_after + std::chrono::seconds(5));
    world_.Resume(leader);
    world_.network().UnblockAll();
    simulation_.RunFor(std::chrono::seconds(1));
    return RestoreTime(time_us, 2);
  }

  // Sets the leader's clock beyond the retention of the closed backup.
  void SetLeaderAhead() {
    constexpr Duration kClockStep = std::chrono::days(40);
    const HostId leader = world_.MetadataLeader();
    if (leader == 0) return;
    world_.machine(leader).clock->JumpWall(kClockStep);
    simulation_.RunFor(2 * world_.options().jobs->verify_period);
    world_.machine(leader).clock->JumpWall(-kClockStep);
  }

  // A leader that is also cut off does not learn of its successor when it resumes.
  void Depose(HostId leader) {
    world_.Pause(leader);
    if (random_.Chance(0.3)) return;
    for (const HostId other : world_.Hosts(MachineKind::kCoordinator)) {
      if (other == leader) continue;
      world_.network().Block(leader, other);
      world_.network().Block(other, leader);
    }
  }

  void ResumeAndAsk(HostId leader, const std::string& job) {
    Request request;
    request.set_job(job);
    const auto check = [this](const absl::StatusOr<std::string>& answer) {
      Response described;
      if (answer.ok() && described.ParseFromString(*answer) && !described.jobs().empty() &&
          !CheckSucceeded(described).ok()) {
        world_.Violation("jobs: a deposed leader reports a finished job as running");
      }
    };
    executor_->Post([this, leader, request, check] {
      calls_.Call(world_.machine(leader).address, "/ringleader.coordinator.v1.Cluster/DescribeJob",
                  request.SerializeAsString(), {.timeout = std::chrono::seconds(5)}, check);
    });
    simulation_.RunFor(std::chrono::microseconds(random_.Between(0, 4000)));
    world_.Resume(leader);
  }

  Simulation& simulation_;
  Random random_ = simulation_.random().Fork();
  SimulatedThreads threads_{simulation_, Duration(0), "operator"};
  const std::unique_ptr<Executor> executor_ = threads_.Start("operator");
  ClusterWorld world_;
  const std::unique_ptr<Network> network_ = world_.network().NewEndpoint(kAskingHost, nullptr);
  UnaryClient calls_{*network_, *executor_};
  Request source_;
  uint64_t operations_ = 0;
};

}  // namespace

RunResult RunDeposedLeaders(uint64_t seed) {
  Simulation simulation(seed);
  return DeposedRun(simulation).Run(seed);
}

}  // namespace ringleader::simulation

#include "tests/simulation/cluster/runs/clones_run.h"

#include <optional>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/calls/errors.h"
#include "common/base/status.h"
#include "tests/simulation/cluster/cluster_copy.h"
#include "tests/simulation/cluster/native_requests.h"

namespace ringleader::simulation {
namespace {

// The clone's way to the location, which remembers a change.
class WatchedLocation : public ObjectStore {
 public:
  explicit WatchedLocation(ObjectStore& store) : store_(store) {}

  absl::Status Put(const std::string& name, absl::string_view content) override {
    changed_ = name;
    return store_.Put(name, content);
  }
  absl::StatusOr<std::string> Get(const std::string& name, uint64_t bytes_max) override {
    return store_.Get(name, bytes_max);
  }
  absl::StatusOr<std::vector<std::string>> List(const std::string& folder) override {
    return store_.List(folder);
  }
  absl::Status Delete(const std::string& name) override {
    changed_ = name;
    return store_.Delete(name);
  }
  absl::Status CheckUnchanged() const {
    return changed_.empty() ? absl::OkStatus()
                            : absl::DataLossError("the clone has changed " + changed_);
  }

 private:
  ObjectStore& store_;
  std::string changed_;
};

ClusterOptions ClonedCluster(int coordinators) {
  ClusterOptions options;
  options.coordinators = coordinators;
  options.nodes = options.nodes_max = 3;
  options.clients = 1;
  options.partitions = 1;
  options.routes = {RoutePolicy::kDirect};
  options.cache_bytes = {0};
  options.node.memtable_bytes = 16 << 20;
  options.watch_period = std::chrono::milliseconds(100);
  options.jobs = backup::JobLimits{.archive_period = std::chrono::seconds(3)};
  return options;
}

// ClonesRun is the user and the operator. Its methods wait.
class ClonesRun {
 public:
  explicit ClonesRun(Simulation& simulation) : simulation_(simulation) {}
  // A client's end takes time, in which the timers of a destroyed clone would run.
  ~ClonesRun() {
    for (const HostId host : original_.Hosts(MachineKind::kClient)) original_.Kill(host);
  }

  RunResult Run(uint64_t seed) {
    original_.Create();
    if (const absl::Status status = Play(); !status.ok())
      original_.Violation(absl::StrCat("clones: ", status.message()));
    RunResult result = ResultOf(seed, simulation_, original_.network().counts());
    result.violation = original_.violation();
    result.operations = operations_;
    result.elections = original_.elections();
    for (const auto& [what, times] : original_.Happened()) result.counts[what] += times;
    return result;
  }

 private:
  enum class Scene { kImage, kEarlyImage, kMovedImage, kCopiedDirectories, kOldMajority };
  static constexpr const char* kTable = "items";

  absl::Status Play() {
    RETURN_IF_ERROR(Await([this] {
      return NativeClient(original_)
          .CreateTable(kTable, coordinator::v1::STREAM_VIEW_NONE)
          .status();
    }));
    RETURN_IF_ERROR(Put(original_, 1));
    if (scene_ != Scene::kOldMajority)
      RETURN_IF_ERROR(Await([this] { return Ask(original_, "UpdateContinuousBackups", true); }));
    if (random_.Chance(0.4)) original_.backup_location().RefuseOverwrites();
    Idle(3, 25);
    ClusterOptions options = original_.options();
    options.backup_location = &location_;
    if (scene_ == Scene::kCopiedDirectories) options.directory_id = "another inode";
    clone_.emplace(simulation_, options);
    CloneDisks(/*first_number=*/1);
    if (scene_ == Scene::kImage || scene_ == Scene::kEarlyImage)
      return StartBesideOriginal(*clone_);
    if (scene_ == Scene::kMovedImage) {
      clone_->Create();
      return AwaitBackup(*clone_);
    }
    return scene_ == Scene::kOldMajority ? StartOldMajority(*clone_) : StartFirst(*clone_);
  }

  // Only the location's token can show this clone. An early one starts while the token is still the
  // one that it knows.
  absl::Status StartBesideOriginal(ClusterWorld& clone) {
    if (scene_ == Scene::kImage) {
      for (const HostId host : Servers()) original_.Start(host);
      RETURN_IF_ERROR(Put(original_, 2));
      Idle(10, 30);
    }
    clone.Create();
    RETURN_IF_ERROR(UseBarredClone(clone, "accept-location"));
    if (Ask(clone, "AcceptBackupLocation").ok())
      return absl::InternalError("the clone has taken the location of a running original");
    RETURN_IF_ERROR(location_.CheckUnchanged());
    RETURN_IF_ERROR(AwaitBackup(original_));
    for (const HostId host : Servers()) original_.Kill(host);
    RETURN_IF_ERROR(Await([&] { return Ask(clone, "AcceptBackupLocation"); }));
    return AwaitBackup(clone);
  }

  // The token is still the one that this clone knows.
  absl::Status StartFirst(ClusterWorld& clone) {
    clone.Create();
    RETURN_IF_ERROR(UseBarredClone(clone, "confirm-move"));
    RETURN_IF_ERROR(location_.CheckUnchanged());
    RETURN_IF_ERROR(Await([&] {
      return clone.administration()
          .Administer<coordinator::v1::AdminResponse>("ConfirmMove",
                                                      coordinator::v1::ConfirmMoveRequest())
          .status();
    }));
    return AwaitBackup(clone);
  }

  // The old hosts confirm each other, and only the last one can show that they are old.
  absl::Status StartOldMajority(ClusterWorld& clone) {
    for (const HostId host : Servers()) original_.Start(host);
    RETURN_IF_ERROR(Put(original_, 2));
    Idle(5, 10);
    CloneDisks(/*first_number=*/3);
    clone.Create();
    for (const HostId host : {HostId{3}, kNodeHosts + 3}) clone.Kill(host);
    Idle(15, 25);
    clone.Start(kNodeHosts + 3);
    RETURN_IF_ERROR(AwaitAlarm(clone, "old copy"));
    Idle(3, 20);
    const data::v1::Response read = NativeClient(clone).Execute(GetById(kTable, "0"));
    if (read.error() != data::v1::ERROR_NONE || NumberIn(read.item(), "n") == 2)
      return absl::OkStatus();
    return absl::DataLossError("a cluster that knows itself to be old has served a stale read");
  }

  absl::Status UseBarredClone(ClusterWorld& clone, absl::string_view cure) {
    RETURN_IF_ERROR(Put(clone, -1));
    RETURN_IF_ERROR(AwaitAlarm(clone, cure));
    if (Ask(clone, "CreateBackup").ok()) return absl::InternalError("the clone makes a backup");
    const auto triggers = clone.administration().Administer<coordinator::v1::TriggerResponse>(
        "/ringleader.coordinator.v1.Triggers/ListTriggers", coordinator::v1::TriggerRequest());
    if (triggers.ok()) return absl::InternalError("the clone's triggers run");
    Ask(clone, "UpdateContinuousBackups", /*enable=*/false).IgnoreError();
    Idle(10, 60);
    return absl::OkStatus();
  }

  absl::Status AwaitAlarm(ClusterWorld& world, absl::string_view text) {
    return Await([&] {
      std::string why_not;
      if (!world.Healthy(&why_not) && absl::StrContains(why_not, text)) return absl::OkStatus();
      const absl::Status status = world.administration()
                                      .Administer<coordinator::v1::StatusResponse>(
                                          "Status", coordinator::v1::StatusRequest())
                                      .status();
      if (absl::StrContains(status.message(), text)) return absl::OkStatus();
      return absl::UnavailableError(absl::StrCat("no alarm names ", text, ": ", why_not));
    });
  }

  absl::Status AwaitBackup(ClusterWorld& world) {
    return Await([&] {
      std::string why_not;
      return world.Healthy(&why_not) ? Ask(world, "CreateBackup") : absl::UnavailableError(why_not);
    });
  }

  // Copies the disks of the original's hosts from this number on. Only an early image leaves the
  // original running.
  void CloneDisks(uint64_t first_number) {
    for (const HostId host : Servers()) {
      if (scene_ != Scene::kEarlyImage) original_.Kill(host);
    }
    for (const HostId host : Servers()) {
      const ClusterMachine& machine = original_.machine(host);
      if (machine.number >= first_number && clone_.has_value())
        clone_->machine(host).disk = CopyDisk(*machine.disk, random_.Next());
    }
  }

  std::vector<HostId> Servers() const {
    std::vector<HostId> hosts = original_.Hosts(MachineKind::kCoordinator);
    for (const HostId host : original_.Hosts(MachineKind::kNode)) hosts.push_back(host);
    return hosts;
  }

  absl::Status Ask(ClusterWorld& world, absl::string_view method, bool enable = false) {
    coordinator::v1::BackupRequest request;
    request.set_table(kTable);
    request.set_name("backup");
    request.set_enable(enable);
    request.set_request_id(random_.Next());
    ++operations_;
    return world.administration()
        .Administer<coordinator::v1::BackupResponse>(method, request)
        .status();
  }

  absl::Status Put(ClusterWorld& world, int value) {
    ++operations_;
    const data::v1::Request put = PutJson(kTable, absl::StrCat(R"({"id":"0","n":)", value, "}"));
    return Await([&] { return client::StatusOfResponse(NativeClient(world).Execute(put)); });
  }

  absl::Status Await(absl::FunctionRef<absl::Status()> attempt) {
    return AwaitSuccess(simulation_, std::chrono::minutes(2), attempt);
  }

  void Idle(int64_t least_s, int64_t most_s) {
    simulation_.RunFor(std::chrono::milliseconds(random_.Between(least_s * 1000, most_s * 1000)));
  }

  Simulation& simulation_;
  Random random_ = simulation_.random().Fork();
  const Scene scene_ = static_cast<Scene>(random_.Below(5));
  ClusterWorld original_{
      simulation_, ClonedCluster(scene_ == Scene::kOldMajority || random_.Chance(0.5) ? 3 : 1)};
  WatchedLocation location_{original_.backup_location()};
  // Its own checks do not count, because they have not seen how its disks came about.
  std::optional<ClusterWorld> clone_;
  uint64_t operations_ = 0;
};

}  // namespace

RunResult RunClones(uint64_t seed) {
  Simulation simulation(seed);
  return ClonesRun(simulation).Run(seed);
}

}  // namespace ringleader::simulation

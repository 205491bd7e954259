#include "tests/simulation/cluster/cluster_job_faults.h"

#include <utility>

#include "common/base/logging.h"
#include "tests/simulation/run/run_draws.h"

namespace ringleader::simulation {
namespace {

enum JobFault : size_t {
  kPauseLeader,
  kKillLeader,
  kLateTime,
  kFailingStore,
  kStalledStore,
  kSwappedStore,
  kLeaderAhead,
  kAllAhead,
  kJobFaults
};

}  // namespace

Duration JobFaults::Some(int seconds_max) {
  return Duration(random_->Between(1, int64_t{seconds_max} * 1'000'000'000));
}

void JobFaults::Count(const std::string& what) {
  LogInfo("fault: ", what);
  ++counts_["jobs: " + what];
}

// Most runs keep their clocks, so that the times of day can be checked.
void JobFaults::Start(bool may_jump_all) {
  random_ = world_.simulation().random().Fork();
  for (size_t fault = 0; fault < kJobFaults; ++fault) weights_.push_back(1 + random_->Below(4));
  const uint64_t clocks = random_->Below(6);
  weights_[kLeaderAhead] = clocks == 0 ? 8 : 0;
  weights_[kAllAhead] = clocks == 1 && may_jump_all ? 8 : 0;
  every_max_ = std::chrono::seconds(random_->Between(2, 8));
  InjectLater();
}

void JobFaults::Stop() {
  is_stopped_ = true;
  JumpBack();
  world_.backup_location().Heal();
}

void JobFaults::InjectLater() {
  world_.simulation().At(Duration(random_->Between(1, every_max_.count())), [this] {
    if (is_stopped_) return;
    Inject();
    InjectLater();
  });
}

void JobFaults::StrikeLeader(HostId leader, bool kills) {
  Count(kills ? "the leader is killed" : "the leader is paused");
  if (kills) {
    world_.Kill(leader);
    return world_.StartLater(leader, Some(2));
  }
  world_.Pause(leader);
  world_.simulation().At(Some(6), [this, leader] { world_.Resume(leader); });
}

void JobFaults::JumpAhead(std::vector<HostId> hosts, Duration step) {
  jumped_ = std::move(hosts);
  step_ = step;
  for (const HostId host : jumped_) world_.machine(host).clock->JumpWall(step);
  world_.simulation().At(Some(8), [this] { JumpBack(); });
}

void JobFaults::JumpBack() {
  for (const HostId host : std::exchange(jumped_, {})) world_.machine(host).clock->JumpWall(-step_);
}

void JobFaults::Inject() {
  const HostId leader = world_.MetadataLeader();
  std::vector<HostId> hosts = world_.Hosts(MachineKind::kNode);
  const size_t fault = DrawKind(*random_, weights_);
  if (fault == kFailingStore) {
    Count("the location fails");
    const Duration span = Some(4);
    world_.backup_location().Fail(random_->Chance(0.5) ? 1 : 0.1, span);
  } else if (fault == kStalledStore) {
    Count("the location stalls");
    world_.backup_location().Stall(Some(4));
  } else if (fault == kSwappedStore) {
    // A cluster that has not marked its location yet takes the one that it finds.
    if (world_.backup_location().objects().size() < 2) return;
    Count("the location is swapped");
    world_.backup_location().Swap(Some(4));
  } else if (leader == 0) {
    return;
  } else if (fault == kPauseLeader || fault == kKillLeader) {
    StrikeLeader(leader, fault == kKillLeader);
  } else if (fault == kLateTime) {
    Count("time messages are late");
    const HostId node = hosts[random_->Below(hosts.size())];
    const Duration delay = Some(4);
    world_.network().SlowLink(leader, node, delay);
    critical_times_.push_back(world_.simulation().now() + delay + Some(2));
    world_.simulation().At(
        Some(8), [this, leader, node] { world_.network().SlowLink(leader, node, Duration(0)); });
  } else if (fault == kLeaderAhead && jumped_.empty()) {
    Count("the leader's clock jumps");
    JumpAhead({leader}, std::chrono::hours(40 * 24));
  } else if (fault == kAllAhead && !has_jumped_all()) {
    Count("all clocks jump");
    critical_times_.push_back(world_.simulation().now() + std::chrono::seconds(6) + Some(4));
    for (const HostId host : world_.Hosts(MachineKind::kCoordinator)) hosts.push_back(host);
    JumpAhead(std::move(hosts), std::chrono::hours(8));
  }
}

}  // namespace ringleader::simulation

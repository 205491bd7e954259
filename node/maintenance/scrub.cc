#include "node/maintenance/scrub.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "replication/raft/configuration.h"
#include "replication/runtime/number_file.h"

namespace ringleader {
namespace {

using replication::GroupId;

constexpr Duration kPauseMin = std::chrono::seconds(1);
constexpr Duration kPositionPeriod = std::chrono::seconds(10);
// A pass that had to leave something out is repeated after this at the latest.
constexpr Duration kIncompletePassPeriod = std::chrono::hours(1);
// A repair waits for a check out of turn, so that reads faster and does not yield.
constexpr uint64_t kUrgentRateFactor = 8;

Duration TimeToRead(uint64_t bytes, uint64_t bytes_per_second) {
  return std::chrono::duration_cast<Duration>(std::chrono::duration<double>(
      static_cast<double>(bytes) / static_cast<double>(bytes_per_second)));
}

}  // namespace

Scrub::Scrub(const ScrubOptions& options, const StorePlace& place, replication::Runtime& runtime,
             Registry& registry, Executor& executor)
    : options_(options),
      place_(place),
      runtime_(runtime),
      registry_(registry),
      executor_(executor),
      log_(runtime, executor, counters_, std::bind_front(&Scrub::PauseAfter, this),
           options.flush_within) {
  CHECK_GT(options_.bytes_per_second_max, 0u);
  if (options_.position_path.empty()) return;
  const auto position = replication::LoadNumbers(place_.file_system, options_.position_path);
  if (!position.ok() || position->size() != 2) return;
  group_ = position->front();
  table_ = position->back();
}

void Scrub::Start() {
  executor_.Post([this] { WatchDamage(); });
  if (options_.period > Duration(0))
    executor_.PostAfter(options_.first_pass_after, [this] { BeginPass(); });
}

Duration Scrub::PauseAfter(uint64_t bytes) const {
  const uint64_t rate = options_.bytes_per_second_max;
  return TimeToRead(bytes, options_.yields_with == nullptr
                               ? rate
                               : options_.yields_with->Scaled(Budget::kReading, rate));
}

void Scrub::BeginPass() {
  pass_began_ = position_saved_ = place_.clock.Now();
  log_.Read([this](bool is_complete) {
    is_complete_ = is_complete;
    CheckNextReplica();
  });
}

void Scrub::CheckNextReplica() {
  const std::vector<ReplicaPointer> replicas = runtime_.Replicas();
  const auto next = std::ranges::lower_bound(replicas, group_, {}, &replication::Replica::group);
  if (next == replicas.end()) return EndPass();
  if (std::exchange(group_, (*next)->group()) != (*next)->group()) table_ = 0;
  const auto is_manifest_long = std::make_shared<bool>(false);
  const auto on_file = [this, is_manifest_long](uint64_t number, uint64_t bytes) {
    counters_.table_bytes.Add(bytes);
    *is_manifest_long |= number == 0 && bytes >= options_.manifest_bytes_long;
    if (number != 0) table_ = number;
    SavePosition(kPositionPeriod);
    return PauseAfter(bytes);
  };
  const auto done = [this, is_manifest_long, id = (*next)->id()](ReplicaCheck::Outcome outcome) {
    if (outcome == ReplicaCheck::Outcome::kDamaged) counters_.bad_files.Add();
    if (outcome == ReplicaCheck::Outcome::kIncomplete && runtime_.Find(group_) != nullptr)
      is_complete_ = false;
    if (outcome == ReplicaCheck::Outcome::kIntact && *is_manifest_long)
      runtime_.ReopenReplica(
          group_, id, absl::OutOfRangeError("its MANIFEST is long, and opening starts a new one"));
    ++group_;
    table_ = 0;
    CheckNextReplica();
  };
  CheckReplica({place_, registry_, executor_, *next, table_, on_file, done});
}

void Scrub::EndPass() {
  group_ = table_ = 0;
  SavePosition(Duration(0));
  if (is_complete_) {
    ++counters_.passes;
    counters_.last_pass_us = place_.clock.WallMicros();
  }
  const Duration period =
      is_complete_ ? options_.period : std::min(options_.period, kIncompletePassPeriod);
  const Duration took = WaiterElapsed(pass_began_, place_.clock.Now());
  executor_.PostAfter(std::max(period - took, kPauseMin), [this] { BeginPass(); });
}

// If this fails, a restart only reads some files again.
void Scrub::SavePosition(Duration unless_within) {
  const Instant now = place_.clock.Now();
  if (options_.position_path.empty() || WaiterElapsed(position_saved_, now) < unless_within) return;
  position_saved_ = now;
  replication::SaveNumbers(place_.file_system, options_.position_path, {group_, table_})
      .IgnoreError();
}

void Scrub::WatchDamage() {
  for (const ReplicaPointer& replica : runtime_.Replicas()) {
    if (registry_.DamageOf(replica->group()).needs_check) CheckNow(replica, /*rebuilds=*/false);
  }
  executor_.PostAfter(kPauseMin, [this] { WatchDamage(); });
}

void Scrub::Verify(GroupId group) {
  executor_.Post([this, group] {
    const ReplicaPointer replica = runtime_.Find(group);
    if (replica != nullptr && !registry_.DamageOf(group).is_verified)
      CheckNow(replica, /*rebuilds=*/false);
  });
}

void Scrub::Rebuild(GroupId group, replication::ReplicaId id, const std::string& bad_file) {
  executor_.Post([this, group, id, bad_file] {
    const ReplicaPointer replica = runtime_.Find(group);
    if (replica != nullptr && replica->id() == id && registry_.DamageOf(group).place == bad_file)
      CheckNow(replica, /*rebuilds=*/true);
  });
}

void Scrub::CheckNow(const ReplicaPointer& replica, bool rebuilds) {
  if (!checking_.insert(replica->group()).second) return;
  const auto on_file = [this](uint64_t /*number*/, uint64_t bytes) {
    counters_.table_bytes.Add(bytes);
    return TimeToRead(bytes, kUrgentRateFactor * options_.bytes_per_second_max);
  };
  const auto done = [this, replica, rebuilds](ReplicaCheck::Outcome outcome) {
    checking_.erase(replica->group());
    if (!rebuilds || outcome != ReplicaCheck::Outcome::kDamaged ||
        replication::AllVoters(replica->view().configuration).size() < 2)
      return;
    // A failed checksum proves which copy is wrong, so only outvoted state is kept as evidence.
    const Registry::Damage damage = registry_.DamageOf(replica->group());
    runtime_.RebuildReplica(replica->group(), replica->id(),
                            absl::DataLossError(absl::StrCat(damage.place, " is damaged")),
                            damage.is_outvoted ? replication::Replica::kQuarantined
                                               : replication::Replica::kDistrusted);
  };
  CheckReplica({place_, registry_, executor_, replica, 0, on_file, done});
}

}  // namespace ringleader

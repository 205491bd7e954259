#include "coordinator/placement/shard_planner.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "coordinator/placement/balancer.h"

namespace ringleader::coordinator {
namespace {

// The age advances in steps. A change of the leader loses at most one.
constexpr int kAgeStepsMin = 8;
constexpr Duration kAgeStepMax = std::chrono::minutes(10);

// Returns the creation time of the oldest enabled stream.
std::optional<int64_t> OldestEnabledMs(const Metadata& metadata) {
  for (const auto& [id, stream] : metadata.streams().all()) {
    if (stream.disabled_ms() == 0) return stream.created_ms();
  }
  return std::nullopt;
}

bool FollowsNewestShard(const v1::PartitionRecord& record, uint64_t boundary) {
  const auto& shards = record.partition().shards();
  return !shards.empty() && !record.has_recovery() && boundary > shards.rbegin()->index();
}

}  // namespace

bool ShardPlanner::HasNewBoundary(const Metadata& metadata, const v1::ReplicaReport& report) {
  if (report.boundary() == 0) return false;
  const auto found = metadata.partitions().find(report.partition());
  return found != metadata.partitions().end() &&
         FollowsNewestShard(found->second, report.boundary());
}

// A clock that was set back ends the period too, because it could otherwise last for years.
bool ShardPlanner::IsPeriodOver(int64_t began_ms, int64_t wall_ms) const {
  return period_ != Duration(0) &&
         std::chrono::milliseconds(std::abs(wall_ms - began_ms)) >= period_;
}

Decision ShardPlanner::Decide(const Metadata& metadata, const Observations& seen,
                              const Instant& now, int64_t wall_ms) {
  Decision decision;
  // The first period of a cluster's only stream is a whole one.
  const std::optional<int64_t> enabled_ms = OldestEnabledMs(metadata);
  const bool closes = enabled_ms.has_value() && IsPeriodOver(*enabled_ms, wall_ms);
  v1::Command command;
  for (const auto& [id, record] : metadata.partitions()) {
    const auto& shards = record.partition().shards();
    uint64_t node = 0;
    const v1::ReplicaReport* report = Balancer::LeaderReport(metadata, seen, id, &node);
    if (report == nullptr || shards.empty() || record.has_recovery()) continue;
    if (FollowsNewestShard(record, report->boundary())) {
      auto& boundary = *command.mutable_record_boundaries()->add_boundaries();
      boundary.set_partition(id);
      boundary.set_expected_plan_version(record.plan_version());
      boundary.set_index(report->boundary());
    } else if (closes && shards.size() < kListedShardsMax &&
               IsPeriodOver(record.period_began_ms(), wall_ms)) {
      v1::CloseShard& order = *decision.orders[node].add_close_shards();
      order.set_partition(id);
      order.set_after(shards.rbegin()->index());
    }
  }
  // Readers wait for a boundary, but the age must advance too while boundaries keep coming.
  Age(metadata, now, decision);
  if (decision.commands.empty() && command.has_record_boundaries()) {
    command.set_time_ms(wall_ms);
    decision.commands.push_back(std::move(command));
  }
  return decision;
}

void ShardPlanner::Age(const Metadata& metadata, const Instant& now, Decision& decision) {
  constexpr Duration kSecond = std::chrono::seconds(1);
  const Duration step = std::clamp<Duration>(listed_for_ / kAgeStepsMin, kSecond, kAgeStepMax);
  if (!aged_.has_value()) aged_ = now;
  if (WaiterElapsed(*aged_, now) < step) return;
  aged_ = now;
  const auto has_closed = [](const auto& each) {
    return each.second.partition().shards_size() > 1;
  };
  if (std::ranges::none_of(metadata.partitions(), has_closed)) return;
  v1::AgeShards& command = *decision.commands.emplace_back().mutable_age_shards();
  command.set_age_s(metadata.shard_clock().age_s() + step / kSecond);
  command.set_listed_s(listed_for_ / kSecond);
}

}  // namespace ringleader::coordinator

#include "gateway/redis/background/size_meter.h"

#include <utility>

namespace ringleader::redis {
namespace {

constexpr Duration kMeterTick = std::chrono::milliseconds(20);
constexpr Duration kUnlimitedMeterTick = std::chrono::milliseconds(200);
constexpr Duration kFailedCountPause = std::chrono::milliseconds(500);
constexpr Duration kMetricEstimatePeriod = std::chrono::seconds(10);

}  // namespace

void CountDatabase(Engine& engine, int database, Callback<Usage> done) {
  DatabaseState& state = engine.store.shared().databases[database];
  auto take = [&engine, &state, ticket = state.room.BeginCount(),
               then = std::move(done)](absl::StatusOr<Usage> usage) mutable {
    if (usage.ok()) state.room.EndCount(ticket, *usage, state.limit(), engine.clock.Now());
    then(std::move(usage));
  };
  engine.store.CountKeys(database, std::move(take));
}

void SizeMeter::Tick() {
  SharedState& shared = engine_.store.shared();
  bool has_limit = false;
  for (int database = 0; database < kDatabases; ++database) {
    DatabaseState& state = shared.databases[database];
    if (!state.exists) continue;
    if (state.evicts_by_use()) shared.recency.Advance(engine_.store.RoughlyNow());
    if (state.limit() == 0) {
      state.room.Open();
      EstimateIfDue(database);
      continue;
    }
    has_limit = true;
    if (state.room.WantsCount(engine_.clock.Now())) Count(database);
  }
  engine_.executor.PostAfter(has_limit ? kMeterTick : kUnlimitedMeterTick, [this] { Tick(); });
}

void SizeMeter::Count(int database) {
  bool& is_counting = polling_[database].is_counting;
  if (std::exchange(is_counting, true)) return;
  CountDatabase(
      engine_, database, [this, database, &is_counting](const absl::StatusOr<Usage>& usage) {
        const DatabaseState& state = engine_.store.shared().databases[database];
        if (!usage.ok()) {
          engine_.executor.PostAfter(kFailedCountPause, [&is_counting] { is_counting = false; });
          return;
        }
        is_counting = false;
        if (usage->bytes > state.limit() && engine_.databases.CheckRoom(database).ok())
          exceeded_(database);
      });
}

void SizeMeter::EstimateIfDue(int database) {
  Polling& polling = polling_[database];
  const Instant now = engine_.clock.Now();
  if (polling.is_estimating || WaiterElapsed(polling.estimated, now) < kMetricEstimatePeriod)
    return;
  polling.is_estimating = true;
  polling.estimated = now;
  engine_.databases.Measure(database, [&polling](const absl::StatusOr<Databases::Size>&) {
    polling.is_estimating = false;
  });
}

}  // namespace ringleader::redis

#include "gateway/redis/background/census.h"

#include <utility>

#include "gateway/redis/execution/scans.h"

namespace ringleader::redis {
namespace {

constexpr Duration kCensusWaitMax = std::chrono::milliseconds(250);
constexpr Duration kCensusAgeMax = std::chrono::seconds(1);
constexpr int kCensusPeriodFactor = 21;

}  // namespace

void Census::Ask(std::function<void(const Counts&)> answer) {
  engine_.executor.Post([this, then = std::move(answer)]() mutable {
    waiting_.push_back(std::move(then));
    const Instant now = engine_.clock.Now();
    if (!is_counting_ && WaiterElapsed(began_, now) >= period_) {
      is_counting_ = is_awaited_ = true;
      began_ = now;
      partial_ = {};
      timer_ = engine_.executor.PostAfter(kCensusWaitMax, [this] { AnswerOrRefresh(); });
      CountFrom(0);
    }
    if (!is_awaited_) AnswerOrRefresh();
  });
}

void Census::CountFrom(int database) {
  while (database < kDatabases && !engine_.store.shared().databases[database].exists) ++database;
  if (database == kDatabases) return EndCount(/*is_complete=*/true);
  engine_.databases.Measure(database,
                            [this, database](const absl::StatusOr<Databases::Size>& size) {
                              partial_[database].is_measured = size.ok();
                              CountKeys(database);
                            });
}

void Census::CountKeys(int database) {
  const auto add = [this, database](const Store::Page& page, Done next) {
    KeyCount& count = partial_[database];
    const int64_t now_ms = engine_.store.RoughlyNow();
    count.keys += page.keys.size();
    for (const ItemSummary& key : page.keys) {
      if (key.expires_ms == 0) continue;
      ++count.expiring;
      count.time_to_live_ms += static_cast<double>(std::max<int64_t>(0, key.expires_ms - now_ms));
    }
    next(absl::OkStatus());
  };
  VisitPages(engine_.store, database, 0, add, [this, database](const absl::Status& status) {
    status.ok() ? CountFrom(database + 1) : EndCount(/*is_complete=*/false);
  });
}

// After a failure it reports no counts rather than old ones.
void Census::EndCount(bool is_complete) {
  is_counting_ = false;
  counts_ = is_complete ? Counts(partial_) : std::nullopt;
  counted_ = began_;
  period_ = (is_complete ? kCensusPeriodFactor : 2) * WaiterElapsed(began_, engine_.clock.Now());
  engine_.executor.Cancel(timer_);
  AnswerOrRefresh();
}

void Census::AnswerOrRefresh() {
  is_awaited_ = false;
  if (waiting_.empty() || !counts_.has_value() || !engine_.store.CheckVersion("").ok() ||
      WaiterElapsed(counted_, engine_.clock.Now()) <= kCensusAgeMax) {
    return AnswerAll(counts_);
  }
  if (refresh_timer_ == 0)
    refresh_timer_ =
        engine_.executor.PostAfter(kCensusWaitMax, [this] { AnswerAll(std::nullopt); });
  if (!std::exchange(is_refreshing_, true)) RefreshFrom(0, {});
}

void Census::RefreshFrom(int database, std::array<KeyCount, kDatabases> fresh) {
  while (database < kDatabases && !engine_.store.shared().databases[database].exists) ++database;
  if (database < kDatabases) {
    return engine_.databases.Measure(
        database, [=, this](const absl::StatusOr<Databases::Size>& size) mutable {
          fresh[database].is_measured = size.ok();
          engine_.store.CountKeys(
              database, [=, this](const absl::StatusOr<uint64_t>& keys) mutable {
                fresh[database].keys = keys.value_or(0);
                is_refreshing_ = keys.ok();
                keys.ok() ? RefreshFrom(database + 1, fresh) : AnswerAll(std::nullopt);
              });
        });
  }
  is_refreshing_ = false;
  counted_ = engine_.clock.Now();
  for (int number = 0; counts_.has_value() && number < kDatabases; ++number) {
    KeyCount& count = (*counts_)[number];
    count.keys = fresh[number].keys;
    count.is_measured = fresh[number].is_measured;
    if (count.expiring <= count.keys) continue;
    count.time_to_live_ms *= static_cast<double>(count.keys) / static_cast<double>(count.expiring);
    count.expiring = count.keys;
  }
  AnswerAll(counts_);
}

void Census::AnswerAll(const Counts& counts) {
  engine_.executor.Cancel(std::exchange(refresh_timer_, 0));
  for (const auto& answer : std::exchange(waiting_, {})) answer(counts);
}

}  // namespace ringleader::redis

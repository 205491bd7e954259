#include "gateway/redis/background/census.h"

#include <utility>

#include "gateway/redis/background/size_meter.h"
#include "gateway/redis/execution/scans.h"

namespace ringleader::redis {
namespace {

constexpr Duration kCensusWaitMax = std::chrono::seconds(1);
constexpr Duration kCensusAgeMax = std::chrono::seconds(2);
constexpr int kCensusRestFactor = 20;

}  // namespace

void Census::Ask(std::function<void(const Counts&)> answer) {
  engine_.executor.Post([this, then = std::move(answer)]() mutable {
    waiting_.push_back(std::move(then));
    const Instant now = engine_.clock.Now();
    if (!is_counting_ && WaiterElapsed(ended_, now) >= rest_) {
      is_counting_ = true;
      has_scanned_ = false;
      began_ = now;
      partial_ = {};
      timer_ = engine_.executor.PostAfter(kCensusWaitMax, [this] { AnswerAll(); });
      CountFrom(0);
    }
    if (timer_ == 0) AnswerAll();
  });
}

void Census::CountFrom(int database) {
  while (database < kDatabases && !engine_.store.shared().databases[database].exists) ++database;
  if (database == kDatabases) return EndCount(/*is_complete=*/true);
  CountDatabase(engine_, database, [this, database](const absl::StatusOr<Usage>& usage) {
    if (!usage.ok()) return EndCount(/*is_complete=*/false);
    if (usage->is_complete) {
      partial_[database] = {usage->keys, usage->volatile_keys, usage->time_to_live_ms,
                            usage->bytes};
      return CountFrom(database + 1);
    }
    has_scanned_ = true;
    engine_.databases.Measure(
        database, [this, database](const absl::StatusOr<Databases::Size>& size) {
          partial_[database].bytes = size.ok() ? std::optional(size->bytes) : std::nullopt;
          CountKeys(database);
        });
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
  ended_ = engine_.clock.Now();
  rest_ = (has_scanned_ && is_complete ? kCensusRestFactor : 0) * WaiterElapsed(began_, ended_);
  AnswerAll();
}

void Census::AnswerAll() {
  engine_.executor.Cancel(std::exchange(timer_, 0));
  if (WaiterElapsed(ended_, engine_.clock.Now()) > rest_ + kCensusAgeMax) counts_.reset();
  for (const auto& answer : std::exchange(waiting_, {})) answer(counts_);
}

}  // namespace ringleader::redis

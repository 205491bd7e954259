#include "gateway/redis/background/census.h"

#include <utility>

#include "gateway/redis/background/size_meter.h"

namespace ringleader::redis {
namespace {

constexpr Duration kCensusWaitMax = std::chrono::seconds(1);
constexpr Duration kCensusAgeMax = std::chrono::seconds(2);

}  // namespace

void Census::Ask(std::function<void(const Counts&)> answer) {
  engine_.executor.Post([this, then = std::move(answer)]() mutable {
    waiting_.push_back(std::move(then));
    if (!is_counting_) {
      is_counting_ = true;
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
    partial_[database] = {usage->keys, usage->volatile_keys, usage->time_to_live_ms, usage->bytes};
    CountFrom(database + 1);
  });
}

// After a failure it reports no counts rather than old ones.
void Census::EndCount(bool is_complete) {
  is_counting_ = false;
  counts_ = is_complete ? Counts(partial_) : std::nullopt;
  ended_ = engine_.clock.Now();
  AnswerAll();
}

void Census::AnswerAll() {
  engine_.executor.Cancel(std::exchange(timer_, 0));
  if (WaiterElapsed(ended_, engine_.clock.Now()) > kCensusAgeMax) counts_.reset();
  for (const auto& answer : std::exchange(waiting_, {})) answer(counts_);
}

}  // namespace ringleader::redis

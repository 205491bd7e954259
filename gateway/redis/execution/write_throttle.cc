#include "gateway/redis/execution/write_throttle.h"

#include <utility>

namespace ringleader::redis {
namespace {

constexpr Duration kRoomWaitMax = std::chrono::seconds(2);
constexpr Duration kRoomPollPeriod = std::chrono::milliseconds(10);

void AwaitRoom(Engine& engine, int database, uint64_t bytes, const Instant& began, Task submit) {
  engine.executor.PostAfter(kRoomPollPeriod, [=, &engine, then = std::move(submit)]() mutable {
    const Instant now = engine.clock.Now();
    const bool may_run = engine.store.shared().databases[database].room.Admit(bytes, now) ||
                         !engine.databases.CheckRoom(database).ok() ||
                         WaiterElapsed(began, now) >= kRoomWaitMax;
    may_run ? then() : AwaitRoom(engine, database, bytes, began, std::move(then));
  });
}

}  // namespace

void WhenRoomFor(Engine& engine, const Job& job, Task submit) {
  DatabaseState& state = engine.store.shared().databases[job.database];
  if (state.limit() == 0) return submit();
  uint64_t bytes = 0;
  for (const Request& request : job.requests) {
    if (request.command->Has(kMayGrow | kScript) && request.command->Has(kWrites))
      bytes += BytesOf(request.arguments);
  }
  const Instant now = engine.clock.Now();
  // Waiting is useless if nothing can be evicted.
  if (bytes == 0 || !engine.databases.CheckRoom(job.database).ok() || state.room.Admit(bytes, now))
    return submit();
  engine.counters.delayed_writes.Add();
  AwaitRoom(engine, job.database, bytes, now, std::move(submit));
}

}  // namespace ringleader::redis

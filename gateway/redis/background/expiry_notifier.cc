#include "gateway/redis/background/expiry_notifier.h"

#include <utility>

#include "gateway/redis/execution/own_jobs.h"
#include "redis/commands/notifications.h"

namespace ringleader::redis {
namespace {

constexpr Duration kExpiryPollPeriod = std::chrono::milliseconds(500);
constexpr uint32_t kExpiryRecordsRead = 100;

// Replies 1 if the transaction's time has passed that of the record, so that the key is decided.
absl::Status VisitExpiring(Call& call) {
  RETURN_IF_ERROR(call.Find(1).status());
  ASSIGN_OR_RETURN(const int64_t expires_ms, IntegerOf(call[2]));
  return call.ReplyInteger(IsExpired(expires_ms, call.keyspace.now_ms()) ? 1 : 0);
}

void FollowExpiriesAfter(Engine& engine, Scheduler& scheduler, Duration pause) {
  engine.executor.PostAfter(pause, [&engine, &scheduler] { FollowExpiries(engine, scheduler); });
}

void VisitDueKeys(Engine& engine, Scheduler& scheduler, const std::vector<Record>& due) {
  static constexpr Command kVisit = {"visit", 3, kReads, VisitExpiring};
  const auto left = std::make_shared<size_t>(due.size());
  const auto decided = std::make_shared<std::vector<Record>>();
  for (const Record& record : due) {
    const Key key = KeyOfExpiry(record);
    RunOwnJob(scheduler, key.database,
              {{&kVisit, {"visit", key.name, absl::StrCat(TimeOfRecord(record))}}},
              [&engine, &scheduler, record, left, decided](const absl::StatusOr<int64_t>& reply) {
                if (reply.value_or(0) == 1) decided->push_back(record);
                if (--*left > 0) return;
                if (decided->empty())
                  return FollowExpiriesAfter(engine, scheduler, kExpiryPollPeriod);
                engine.store.EraseRecords(*decided, [&engine, &scheduler](const absl::Status&) {
                  FollowExpiries(engine, scheduler);
                });
              });
  }
}

}  // namespace

void FollowExpiries(Engine& engine, Scheduler& scheduler) {
  if (!Notifies(engine.store.shared().events, 'x'))
    return FollowExpiriesAfter(engine, scheduler, kExpiryPollPeriod);
  engine.store.ReadRecords(
      {.prefix = {kMessageDatabase, kExpiryQueue}, .count = kExpiryRecordsRead},
      [&engine, &scheduler](absl::StatusOr<Store::Records> queue) {
        std::vector<Record> due = queue.ok() ? std::move(queue->records) : std::vector<Record>();
        std::erase_if(due, [now_ms = engine.store.RoughlyNow()](const Record& record) {
          return !IsExpired(TimeOfRecord(record), now_ms);
        });
        due.empty() ? FollowExpiriesAfter(engine, scheduler, kExpiryPollPeriod)
                    : VisitDueKeys(engine, scheduler, due);
      });
}

}  // namespace ringleader::redis

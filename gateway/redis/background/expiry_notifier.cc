#include "gateway/redis/background/expiry_notifier.h"

#include <utility>

#include "gateway/redis/execution/own_jobs.h"
#include "redis/commands/notifications.h"

namespace ringleader::redis {
namespace {

constexpr Duration kExpiryPollPeriod = std::chrono::milliseconds(500);
constexpr uint32_t kExpiryRecordsMin = 100;
constexpr uint32_t kExpiryRecordsMax = 4000;
constexpr size_t kVisitedKeysMax = 100;  // in one transaction

// Takes a time and keys. Replies 1 if the transaction's time has passed it, so that the keys are
// decided.
absl::Status VisitExpiring(Call& call) {
  for (size_t at = 2; at < call.size(); ++at) RETURN_IF_ERROR(call.Find(at).status());
  ASSIGN_OR_RETURN(const int64_t expires_ms, IntegerOf(call[1]));
  return call.ReplyInteger(IsExpired(expires_ms, call.keyspace.now_ms()) ? 1 : 0);
}

void FollowExpiriesAfter(Engine& engine, Scheduler& scheduler, Duration pause) {
  engine.executor.PostAfter(pause, [&engine, &scheduler] { FollowExpiries(engine, scheduler); });
}

// The progress through the records of one read.
struct ExpiryRound {
  size_t visits = 0;  // under way
  std::vector<Record> decided;
};

// The records belong to one database, and are in the order of their times.
void VisitKeysTogether(Engine& engine, Scheduler& scheduler, absl::Span<const Record> due,
                       const std::shared_ptr<ExpiryRound>& round) {
  static constexpr Command kVisit = {"visit", -3, kWrites, VisitExpiring, {2, -1}};
  static constexpr Command kVisitHeaders = {
      "visit", -3, kWrites | kIgnoresValues, VisitExpiring, {2, -1}};
  Request request{Notifies(engine.store.shared().events, 'h') ? &kVisit : &kVisitHeaders,
                  {"visit", absl::StrCat(TimeOfRecord(due.back()))}};
  for (const Record& record : due) request.arguments.push_back(KeyOfExpiry(record).name);
  auto take = [&engine, &scheduler, records = std::vector(due.begin(), due.end()),
               round](const absl::StatusOr<int64_t>& reply) {
    for (const Record& record : records) {
      if (reply.value_or(0) == 1) round->decided.push_back(record);
      // The values may be too large for one transaction.
      if (!reply.ok() && records.size() > 1) VisitKeysTogether(engine, scheduler, {record}, round);
    }
    if (--round->visits > 0) return;
    if (round->decided.empty()) return FollowExpiriesAfter(engine, scheduler, kExpiryPollPeriod);
    engine.store.EraseRecords(round->decided, [&engine, &scheduler, round](const absl::Status&) {
      FollowExpiries(engine, scheduler, round->decided.size());
    });
  };
  ++round->visits;
  RunOwnJob(scheduler, KeyOfExpiry(due.front()).database, {std::move(request)}, std::move(take));
}

void VisitDueKeys(Engine& engine, Scheduler& scheduler, const std::vector<Record>& due) {
  std::map<int, std::vector<Record>> by_database;
  for (const Record& record : due) by_database[KeyOfExpiry(record).database].push_back(record);
  const auto round = std::make_shared<ExpiryRound>();
  for (const auto& [database, records] : by_database) {
    for (size_t at = 0; at < records.size(); at += kVisitedKeysMax)
      VisitKeysTogether(engine, scheduler,
                        absl::MakeConstSpan(records).subspan(at, kVisitedKeysMax), round);
  }
}

}  // namespace

void FollowExpiries(Engine& engine, Scheduler& scheduler, size_t last_due) {
  if (const uint32_t events = engine.store.shared().events;
      !Notifies(events, 'x') && !Notifies(events, 'h'))
    return FollowExpiriesAfter(engine, scheduler, kExpiryPollPeriod);
  const auto count =
      static_cast<uint32_t>(std::clamp<size_t>(2 * last_due, kExpiryRecordsMin, kExpiryRecordsMax));
  engine.store.ReadRecords(
      {.prefix = {kMessageDatabase, kExpiryQueue}, .count = count},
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

#include "gateway/redis/background/use_exchange.h"

#include <algorithm>
#include <utility>

namespace ringleader::redis {
namespace {

constexpr Duration kExchangePeriod = std::chrono::seconds(1);
constexpr int64_t kJournalStayMs = int64_t{600} * 1000;
// Each read begins this much before the last one ended, to find journals that were under way.
constexpr int64_t kJournalOverlapMs = 1000;
constexpr uint32_t kJournalsRead = 1000;

}  // namespace

void UseExchange::Exchange() {
  SharedState& shared = engine_.store.shared();
  if (std::none_of(shared.databases.begin(), shared.databases.end(),
                   [](const DatabaseState& database) { return database.evicts_by_use(); })) {
    return ExchangeLater(/*is_current=*/false);
  }
  const int64_t now_ms = engine_.store.RoughlyNow();
  shared.recency.Advance(now_ms);
  Record journal{kMessageDatabase, kUseQueue, TimedName(now_ms), shared.recency.TakeJournal(),
                 now_ms + kJournalStayMs};
  PutFixed64(engine_.random.Next(), journal.name);
  if (!journal.data.empty()) {
    known_.insert(journal.name);
    engine_.store.Commit({}, {std::move(journal)}, [](const absl::Status&) {});
  }
  const std::string first = TimedName(
      std::max<int64_t>({0, now_ms - kJournalStayMs, read_through_ms_ - kJournalOverlapMs}));
  known_.erase(known_.begin(), known_.lower_bound(first));
  ReadJournals(first);
}

void UseExchange::ReadJournals(const std::string& after) {
  engine_.store.ReadRecords(
      {.prefix = {kMessageDatabase, kUseQueue}, .after = after, .count = kJournalsRead},
      [this](const absl::StatusOr<Store::Records>& journals) {
        if (!journals.ok()) return ExchangeLater(absl::IsNotFound(journals.status()));
        for (const Record& journal : journals->records) {
          const int64_t time_ms = TimeOfRecord(journal);
          read_through_ms_ = std::min(time_ms, engine_.store.RoughlyNow());
          if (!known_.insert(journal.name).second) continue;
          for (Decoder hashes(journal.data); hashes.remaining() > 0;)
            engine_.store.shared().recency.Merge(hashes.Fixed32(), time_ms);
        }
        journals->has_more && !journals->records.empty()
            ? ReadJournals(journals->records.back().name)
            : ExchangeLater(/*is_current=*/true);
      });
}

void UseExchange::ExchangeLater(bool is_current) {
  is_current_ = is_current;
  engine_.executor.PostAfter(kExchangePeriod, [this] { Exchange(); });
}

}  // namespace ringleader::redis

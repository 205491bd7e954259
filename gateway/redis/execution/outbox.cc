#include "gateway/redis/execution/outbox.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "redis/commands/messages.h"

namespace ringleader::redis {
namespace {

constexpr size_t kInboxRecordBytesMax = 1 << 20;  // unless it has only one message
// A message outlasts two clocks that are each wrong by an hour.
constexpr int64_t kInboxStayMs = int64_t{130} * 60 * 1000;

// After a fault, a transaction may be acknowledged while a partition still holds its locks. The
// client's next message could then reach an inbox first. Returns a callback for the commit that
// reads each record before it calls `done`, because a read waits for locks.
Done AfterArrival(Store& store, const std::vector<Record>& records, Done done) {
  struct Arrival {
    Done done;
    std::vector<Store::RecordQuery> reads;
    size_t answers = 0;
    absl::Status status;
  };
  const auto arrival = std::make_shared<Arrival>();
  arrival->done = std::move(done);
  for (const Record& record : records) {
    arrival->reads.push_back(
        {.prefix = {record.database, record.queue, record.name}, .count = 1, .wants_data = false});
  }
  const auto take = [arrival](const absl::StatusOr<Store::Records>& read) {
    if (!read.ok()) {
      arrival->status = absl::UnknownError(
          "ERR the command may or may not have been applied: a partition has not confirmed its "
          "messages");
    }
    if (++arrival->answers == arrival->reads.size()) arrival->done(arrival->status);
  };
  return [&store, arrival, take](const absl::Status& committed) {
    if (!committed.ok()) return arrival->done(committed);
    for (const Store::RecordQuery& read : arrival->reads) store.ReadRecords(read, take);
  };
}

}  // namespace

// A name orders the batches of one gateway, and roughly those of different gateways.
std::vector<Record> Outbox::RecordsOf(Keyspace& keyspace) {
  std::vector<Record> records;
  if (keyspace.publications().empty()) return records;
  const int64_t time_ms = store_.shared().NextMessageTime(store_.LatestNow());
  for (const auto& [gateway, publications] : RoutePublications(keyspace)) {
    const std::string queue = InboxQueue(gateway);
    for (const Publication* const publication : publications) {
      if (records.empty() || records.back().queue != queue ||
          records.back().data.size() + publication->payload.size() > kInboxRecordBytesMax) {
        std::string name = TimedName(time_ms);
        PutBigEndian(++store_.shared().message_batches, 8, name);
        PutFixed64(store_.shared().origin, name);
        records.push_back({kMessageDatabase, queue, std::move(name), "", time_ms + kInboxStayMs});
      }
      EncodePublication(*publication, records.back().data);
    }
  }
  return records;
}

Done Outbox::AfterCommit(const std::vector<Record>& records, const Keyspace::Slots& slots,
                         Done done) {
  const bool is_one_item = records.size() == 1 && std::ranges::none_of(slots, [](const auto& each) {
                             return each.second.is_changed || each.second.version.has_value();
                           });
  if (!is_one_item) done = AfterArrival(store_, records, std::move(done));
  std::set<std::string> gateways;
  for (const Record& record : records) gateways.insert(record.queue.substr(InboxQueue("").size()));
  gateways.erase(store_.shared().HubName());  // it learns of the commit directly
  return [this, gateways, then = std::move(done)](const absl::Status& status) mutable {
    for (const std::string& gateway : gateways) {
      if (status.ok()) Ring(gateway);
    }
    then(status);
  };
}

void Outbox::Ring(const std::string& gateway) {
  const auto [ringing, is_new] = ringing_.try_emplace(gateway);
  ringing->second = !is_new;
  if (!is_new) return;
  const Value value{std::string(), store_.RoughlyNow() + kInboxStayMs};
  store_.Commit({{BellKey(gateway), Slot{.value = value, .is_changed = true}}}, {},
                [this, gateway](const absl::Status&) {
                  if (ringing_.extract(gateway).mapped()) Ring(gateway);
                });
}

}  // namespace ringleader::redis

#include "gateway/redis/execution/working_set.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "redis/commands/messages.h"
#include "redis/commands/notifications.h"

namespace ringleader::redis {
namespace {

constexpr size_t kWorkingSetBytesMax = 48 << 20;
// One read of pages stays well below the nodes' limits.
constexpr size_t kPageReadBytesMax = 4 << 20;
constexpr size_t kPageReadCountMax = 2000;
constexpr size_t kInboxRecordBytesMax = 1 << 20;  // unless it has only one message
constexpr int64_t kInboxStayMs = int64_t{600} * 1000;

absl::Status TooManyKeys() {
  return absl::OutOfRangeError(
      absl::StrCat("ERR a command, a transaction or a script may use at most ", kTransactionKeysMax,
                   " keys; nothing was changed"));
}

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

WorkingSet::WorkingSet(Engine& engine, bool keeps_registry)
    : engine_(engine), keeps_registry_(keeps_registry) {
  ResetKeyspace(engine.store.Now().value_or(0));
}

void WorkingSet::ResetKeyspace(int64_t now_ms) {
  SharedState& shared = engine_.store.shared();
  keyspace_ = Keyspace(now_ms, engine_.store.LatestNow(), &shared.pages);
  keyspace_.events() = shared.events;
}

void WorkingSet::Follow(WorkingSet& earlier) {
  earlier_pages_ = needed_pages_ = std::move(earlier.needed_pages_);
  needed_bytes_ = earlier.needed_bytes_;
}

void WorkingSet::Load(std::vector<Key> keys, bool sets_time, Done done) {
  std::erase_if(keys, [this](const Key& key) { return keyspace_.Has(key); });
  std::sort(keys.begin(), keys.end());
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  if (keys.empty()) return done(absl::OkStatus());
  if (keyspace_.slots().size() + keys.size() > kTransactionKeysMax) return done(TooManyKeys());
  ++loads_;
  if (!sets_time || keys.size() + earlier_pages_.size() > kTransactionKeysMax)
    earlier_pages_.clear();
  std::vector<Record> pages;
  for (const PageKey& page : earlier_pages_) pages.push_back(PageRecord(page));
  engine_.store.Load(keys, pages,
                     [this, keys, sets_time,
                      done = std::move(done)](absl::StatusOr<Store::Snapshot> snapshot) mutable {
                       if (!snapshot.ok()) return done(snapshot.status());
                       if (sets_time) ResetKeyspace(snapshot->now_ms);
                       done(TakeSnapshot(std::move(keys), *std::move(snapshot)));
                     });
}

absl::Status WorkingSet::TakeSnapshot(std::vector<Key> keys, Store::Snapshot snapshot) {
  CHECK_EQ(snapshot.slots.size(), keys.size());
  keyspace_.Charge(snapshot.bytes);
  for (size_t i = 0; i < keys.size(); ++i) {
    const std::optional<Value>& value = snapshot.slots[i].value;
    if (value.has_value() && IsExpired(value->expires_ms, keyspace_.now_ms()))
      Notify(keyspace_, 'x', "expired", keys[i]);
    keyspace_.Add(std::move(keys[i]), std::move(snapshot.slots[i]));
  }
  for (const std::optional<Record>& record : snapshot.records) {
    const PagePtr page = record.has_value() ? PageOfRecord(*record) : nullptr;
    if (page == nullptr) continue;
    keyspace_.pages().Add(page);
    engine_.store.shared().pages.Add(page->stamp, record->data);
  }
  return CheckSize();
}

// Missing pages are noted again when the command runs again, so keys go first.
void WorkingSet::LoadMissing(Done done) {
  std::vector<Key> keys = keyspace_.TakeMissing();
  PageSource::Missing pages = keyspace_.pages().TakeMissing();
  if (keys.empty()) return LoadPages(std::move(pages), std::move(done));
  if (keys.front().database == kMessageDatabase && !keeps_registry_)
    return LoadRegistry(std::move(keys), std::move(done));
  Load(std::move(keys), /*sets_time=*/false, std::move(done));
}

void WorkingSet::LoadRegistry(std::vector<Key> keys, Done done) {
  struct Reads {
    size_t left = 0;
    absl::Status status;
    Done done;
  };
  const auto reads = std::make_shared<Reads>(Reads{keys.size(), absl::OkStatus(), std::move(done)});
  for (const Key& key : keys) {
    engine_.store.Read(key, [this, key, reads](absl::StatusOr<Slot> slot) {
      reads->status.Update(slot.status());
      if (slot.ok()) keyspace_.Add(key, *std::move(slot));
      if (--reads->left == 0) reads->done(reads->status);
    });
  }
}

// A page with the expected stamp belongs to the root that was read, so it needs no validation.
void WorkingSet::LoadPages(PageSource::Missing pages, Done done) {
  std::vector<Record> records;
  std::vector<uint64_t> stamps;
  size_t bytes = 0;
  for (const auto& [key, wanted] : pages) {
    if (loads_ == 1 && earlier_pages_.contains(key) && key.space.database != kMessageDatabase) {
      return done(absl::DataLossError(
          "ERR a page of the collection is missing or damaged; delete the key or restore it"));
    }
    if (records.size() == kPageReadCountMax || bytes >= kPageReadBytesMax) break;
    records.push_back(PageRecord(key));
    stamps.push_back(wanted.stamp);
    bytes += wanted.bytes;
    if (needed_bytes_ + wanted.bytes <= kPageReadBytesMax &&
        needed_pages_.size() < kPageReadCountMax && needed_pages_.insert(key).second) {
      needed_bytes_ += wanted.bytes;
    }
  }
  engine_.store.Load(
      {}, records,
      [this, stamps, done = std::move(done)](absl::StatusOr<Store::Snapshot> snapshot) mutable {
        const absl::Status status =
            snapshot.ok() ? TakeSnapshot({}, *std::move(snapshot)) : snapshot.status();
        const auto has = [this](uint64_t stamp) { return keyspace_.pages().Has(stamp); };
        if (!status.ok() || std::all_of(stamps.begin(), stamps.end(), has)) return done(status);
        done(absl::AbortedError(
            "TRYAGAIN other clients keep changing these keys; nothing was changed"));
      });
}

bool WorkingSet::HoldWatches(const Watches& watches) {
  for (const auto& [key, watch] : watches) {
    std::optional<Version>& version = keyspace_.SlotOf(key).version;
    if (!version.has_value() || version->item_version != watch.version.item_version) return false;
    if (IsExpired(watch.expires_ms, keyspace_.now_ms())) return false;
    // A key that is absent again may have existed in between. The older read index reveals that.
    version = watch.version;
    has_watches_ = true;
  }
  return true;
}

absl::Status WorkingSet::CheckSize() const {
  if (keyspace_.slots().size() > kTransactionKeysMax) return TooManyKeys();
  if (keyspace_.charged_bytes() <= kWorkingSetBytesMax) return absl::OkStatus();
  return absl::OutOfRangeError(
      "ERR the transaction or script reads and writes too many bytes; nothing was changed");
}

// A name orders the batches of one gateway, and roughly those of different gateways.
std::vector<Record> WorkingSet::InboxRecords() {
  std::vector<Record> records;
  if (keyspace_.publications().empty()) return records;
  const int64_t time_ms = engine_.store.shared().NextMessageTime(engine_.store.LatestNow());
  for (const auto& [gateway, publications] : RoutePublications(keyspace_)) {
    const std::string queue = InboxQueue(gateway);
    for (const Publication* const publication : publications) {
      if (records.empty() || records.back().queue != queue ||
          records.back().data.size() + publication->payload.size() > kInboxRecordBytesMax) {
        std::string name = TimedName(time_ms);
        PutBigEndian(++engine_.store.shared().message_batches, 8, name);
        PutFixed64(engine_.store.shared().origin, name);
        records.push_back({kMessageDatabase, queue, std::move(name), "", time_ms + kInboxStayMs});
      }
      EncodePublication(*publication, records.back().data);
    }
  }
  return records;
}

void WorkingSet::Commit(Done done) {
  std::vector<Record> records = InboxRecords();
  if (keyspace_.has_missing()) {
    return LoadMissing([this, done = std::move(done)](const absl::Status& status) mutable {
      status.ok() ? Commit(std::move(done)) : done(status);
    });
  }
  const Keyspace::Slots& slots = keyspace_.slots();
  const bool writes =
      !records.empty() || std::any_of(slots.begin(), slots.end(),
                                      [](const auto& each) { return each.second.is_changed; });
  // One load is a snapshot by itself.
  if (!writes && !has_watches_ && loads_ <= 1) return done(absl::OkStatus());
  const bool is_one_item = records.size() == 1 && std::ranges::none_of(slots, [](const auto& each) {
                             return each.second.is_changed || each.second.version.has_value();
                           });
  if (!records.empty() && !is_one_item)
    done = AfterArrival(engine_.store, records, std::move(done));
  engine_.store.Commit(slots, std::move(records), std::move(done));
}

}  // namespace ringleader::redis

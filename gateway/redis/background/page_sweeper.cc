#include "gateway/redis/background/page_sweeper.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

namespace ringleader::redis {
namespace {

constexpr std::array kSweptQueues = {kStagingQueue, kGarbageQueue, kOwnerQueue};
constexpr Duration kSweepPassPause = std::chrono::seconds(3);
constexpr Duration kLiveSpacePause = std::chrono::milliseconds(15);
constexpr uint32_t kSweptRecordsMax = 100;  // in one read
constexpr uint32_t kSweptPagesMax = 500;    // in one transaction
constexpr size_t kSweepHandlers = 32;
constexpr uint64_t kChecksPerWrittenPage = 2;
constexpr uint64_t kPaidChecksMax = 100'000;
constexpr int64_t kStagingIdleMsMax = int64_t{120} * 1000;

bool UsesSpaceOf(const Slot& slot, const Record& owner) {
  return slot.value.has_value() && slot.value->space() == SpaceOfOwner(owner);
}

}  // namespace

void PageSweeper::ContinueAfter(Duration pause) {
  engine_.executor.PostAfter(pause, [this] { ReadBatch(); });
}

// The next pass repeats whatever fails.
Done PageSweeper::ThenNext() {
  return [this](const absl::Status&) { HandleNext(); };
}

void PageSweeper::ReadBatch() {
  while (database_ <= kMessageDatabase &&
         (queue_ == kSweptQueues.size() || !engine_.store.shared().databases[database_].exists)) {
    ++database_;
    queue_ = 0;
    after_.clear();
  }
  if (database_ > kMessageDatabase) {
    database_ = 0;
    return ContinueAfter(kSweepPassPause);
  }
  const Store::RecordQuery query{
      .prefix = {database_, kSweptQueues[queue_]}, .after = after_, .count = kSweptRecordsMax};
  engine_.store.ReadRecords(query, [this](absl::StatusOr<Store::Records> read) {
    const bool has_any = read.ok() && !read->records.empty();
    after_ = has_any && read->has_more ? read->records.back().name : "";
    if (after_.empty()) ++queue_;
    if (!has_any) return ReadBatch();
    if (read->records.front().queue == kOwnerQueue) return SelectSuspects(std::move(read->records));
    batch_ = std::move(read->records);
    HandleBatch();
  });
}

// One read shows that most spaces are in use. It is no snapshot, so Inspect decides about the rest.
void PageSweeper::SelectSuspects(std::vector<Record> owners) {
  std::set<Key> distinct;
  for (const Record& owner : owners) distinct.insert({owner.database, owner.data});
  const std::vector<Key> keys(distinct.begin(), distinct.end());
  batch_ = std::move(owners);
  const auto select = [this, keys](const absl::StatusOr<Store::Snapshot>& read) {
    const size_t used = std::erase_if(batch_, [&](const Record& owner) {
      const auto place =
          std::lower_bound(keys.begin(), keys.end(), Key{owner.database, owner.data});
      return read.ok() && UsesSpaceOf(read->slots[place - keys.begin()], owner);
    });
    const uint64_t pages = engine_.store.shared().written_pages.exchange(0);
    paid_checks_ = std::min(paid_checks_ + kChecksPerWrittenPage * pages, kPaidChecksMax);
    const uint64_t paid = std::min<uint64_t>(paid_checks_, used);
    paid_checks_ -= paid;
    pause_ = kLiveSpacePause * static_cast<int64_t>(read.ok() ? used - paid : batch_.size());
    HandleBatch();
  };
  engine_.store.Load(keys, {}, select, {.is_validated_later = true});
}

void PageSweeper::HandleBatch() {
  handlers_ = kSweepHandlers;
  for (size_t handler = 0; handler < kSweepHandlers; ++handler) HandleNext();
}

void PageSweeper::HandleNext() {
  if (batch_.empty()) {
    if (--handlers_ == 0) ContinueAfter(std::exchange(pause_, Duration(0)));
    return;
  }
  const Record record = std::move(batch_.back());
  batch_.pop_back();
  if (record.queue == kOwnerQueue) return Inspect(record);
  if (record.queue == kGarbageQueue) {
    // Apart from their record, the pages are in one partition and need no locks.
    return engine_.store.EraseRecords(
        PagesOfGarbage(record), [this, record](const absl::Status& status) {
          status.ok() ? engine_.store.EraseRecords({record}, ThenNext()) : HandleNext();
        });
  }
  if (engine_.store.RoughlyNow() - TimeOfStaging(record) < kStagingIdleMsMax) return HandleNext();
  engine_.store.Commit({}, RevokeStaging(SpaceOfOwner(record)), ThenNext());
}

void PageSweeper::Inspect(const Record& owner) {
  engine_.store.Load({{owner.database, owner.data}}, {owner},
                     [this, owner](const absl::StatusOr<Store::Snapshot>& snapshot) {
                       if (!snapshot.ok() || UsesSpaceOf(snapshot->slots.front(), owner))
                         return HandleNext();
                       const std::optional<Record>& current = snapshot->records.front();
                       current.has_value() && current->data == owner.data
                           ? ErasePageSpace(engine_.store, SpaceOfOwner(owner), ThenNext())
                           : HandleNext();
                     });
}

// The owner record goes last, so that another pass finishes the work after a failure.
void ErasePageSpace(Store& store, const PageSpace& space, Done done) {
  const Store::RecordQuery query{
      .prefix = PageRecord({space}), .count = kSweptPagesMax, .wants_data = false};
  store.ReadRecords(
      query, [&store, space, then = std::move(done)](absl::StatusOr<Store::Records> pages) mutable {
        if (!pages.ok()) return then(pages.status());
        Done proceed = [&store, space, has_more = pages->has_more,
                        last = std::move(then)](const absl::Status& status) mutable {
          if (!status.ok()) return last(status);
          has_more ? ErasePageSpace(store, space, std::move(last))
                   : store.EraseRecords({OwnerRecord(space, "")}, std::move(last));
        };
        store.EraseRecords(std::move(pages->records), std::move(proceed));
      });
}

}  // namespace ringleader::redis

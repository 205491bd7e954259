#include "gateway/redis/execution/working_set.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/process/resources.h"
#include "gateway/redis/execution/transaction.h"
#include "gateway/workers/buffer_limits.h"
#include "redis/commands/messages.h"
#include "redis/commands/notifications.h"

namespace ringleader::redis {
namespace {

constexpr size_t kWorkingSetKeysMax = 100'000;
// A commit has no room for more changed pages than this, of all its collections together.
constexpr size_t kChangedInPlaceBytesMax = 10 << 20;
// One read of pages stays well below the nodes' limits.
constexpr size_t kPageReadBytesMax = 4 << 20;
constexpr size_t kPageReadCountMax = 2000;

// Decoded pages take several times their size, so a gateway runs one transaction at a time that
// holds more than the first of these.
size_t OrdinarySetBytesMax() { return gateway::BufferLimit(48 << 20, 12 << 20); }
size_t WorkingSetBytesMax() { return gateway::BufferLimit(256 << 20, 64 << 20); }

// A command may take this much memory before it asks. A claim for that much fills its share, so
// only one transaction at a time takes more.
size_t OrdinaryMemoryBytesMax() { return gateway::BufferLimit(192 << 20, 24 << 20); }

// The rest is for the gateway's code, threads and caches, and for the calls of other clients.
size_t TransactionMemoryBytesMax() {
  return std::max<uint64_t>(gateway::BufferMemory(), kMemoryBytesMin) / 8 * 5 - (32 << 20);
}

absl::Status TooManyBytes(size_t bytes_max, absl::string_view unit) {
  return absl::OutOfRangeError(
      absl::StrCat("ERR the transaction or script reads and writes too many bytes: the limit is ",
                   bytes_max >> 20, " ", unit, "; nothing was changed"));
}

absl::Status TooMuchMemory() { return TooManyBytes(TransactionMemoryBytesMax(), "MiB of memory"); }

absl::Status TooManyKeys(size_t keys_max) {
  return absl::OutOfRangeError(
      absl::StrCat("ERR a command, a transaction or a script may use at most ", keys_max,
                   " keys; nothing was changed"));
}

absl::Status PageIsLost() {
  return absl::DataLossError(
      "ERR a page of the collection is missing or damaged; delete the key or restore it");
}

// Returns a callback for a commit that first removes the overdue gateways from the directory. No
// other gateway may be left to do that, and a dead one would get messages for ever.
Done AfterRemovingOverdue(Engine& engine, Done done) {
  return [&engine, then = std::move(done)](const absl::Status& status) mutable {
    if (!status.ok()) return then(status);
    const auto job = std::make_shared<Job>();
    job->requests.push_back({&RenewCommand(), {"renew", kDirectoryKey, "", "0", "0"}});
    job->database = kMessageDatabase;
    Transaction::Start(engine, {job},
                       [last = std::move(then)]() mutable { last(absl::OkStatus()); });
  };
}

}  // namespace

Key ListingKey(int database) { return {kScriptDatabase, absl::StrCat("listings/", database)}; }

WorkingSet::WorkingSet(Engine& engine, const AttemptOptions& options)
    : engine_(engine),
      options_(options),
      began_(engine.clock.Now()),
      memory_bytes_max_(OrdinaryMemoryBytesMax()) {
  ResetKeyspace(engine.store.Now().value_or(0));
}

void WorkingSet::ResetKeyspace(int64_t now_ms) {
  SharedState& shared = engine_.store.shared();
  keyspace_ = Keyspace(now_ms, engine_.store.LatestNow(), &shared.pages);
  keyspace_.events() = shared.events;
  keyspace_.LimitMemory(memory_bytes_max_);
}

void WorkingSet::Expect(Key key) {
  if (options_.is_validated_later && !is_dry_ && !HasRead(key) &&
      expected_.size() + spare_.size() < kWorkingSetKeysMax) {
    expected_.insert(std::move(key));
  }
}

void WorkingSet::Follow(WorkingSet& earlier) {
  confirms_listed_ = earlier.confirms_listed_;
  for (Key& key : earlier.needed_keys_) Expect(std::move(key));
  // An attempt that has ended in its first read has not yet shown which keys are needed.
  if (earlier.keyspace_.slots().empty()) {
    for (const Key& key : earlier.expected_) Expect(key);
    for (const auto& [key, slot] : earlier.spare_) Expect(key);
  }
  if (options_.is_validated_later) return;
  earlier_pages_ = needed_pages_ = std::move(earlier.needed_pages_);
  needed_bytes_ = earlier.needed_bytes_;
}

void WorkingSet::Load(std::vector<Key> keys, bool sets_time, Done done) {
  std::erase_if(keys, [this](const Key& key) { return keyspace_.Has(key); });
  std::sort(keys.begin(), keys.end());
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  if (keyspace_.slots().size() + keys.size() > kWorkingSetKeysMax)
    return done(TooManyKeys(kWorkingSetKeysMax));
  std::vector<Key> unread;
  for (const Key& key : keys) {
    needed_keys_.push_back(key);
    keyspace_.Charge(key.name.size());
    expected_.erase(key);
    if (!is_dry_ && !spare_.contains(key)) unread.push_back(key);
  }
  Fetch(std::move(unread), sets_time,
        [this, used = std::move(keys), then = std::move(done)](const absl::Status& status) mutable {
          if (!status.ok()) return then(status);
          for (const Key& key : used) Use(key);
          then(absl::OkStatus());
        });
}

void WorkingSet::FetchInParts(std::vector<Key> keys, bool sets_time, Done done) {
  std::vector<Key> part;
  for (; part.size() < read_keys_max_; keys.pop_back()) part.push_back(std::move(keys.back()));
  Fetch(std::move(part), sets_time,
        [this, rest = std::move(keys), then = std::move(done)](const absl::Status& status) mutable {
          if (!status.ok()) return then(status);
          // A few large values must not make all further requests small.
          read_keys_max_ += read_keys_max_ / 4 + 1;
          Fetch(std::move(rest), /*sets_time=*/false, std::move(then));
        });
}

void WorkingSet::Fetch(std::vector<Key> keys, bool sets_time, Done done) {
  if (keys.size() > read_keys_max_)
    return FetchInParts(std::move(keys), sets_time, std::move(done));
  if (is_dry_ || keyspace_.charged_bytes() > OrdinarySetBytesMax()) expected_.clear();
  const size_t needed = keys.size();
  std::copy_n(expected_.begin(), std::min(expected_.size(), expected_keys_max_),
              std::back_inserter(keys));
  if (keys.empty()) return done(absl::OkStatus());
  ++loads_;
  if (!sets_time || keys.size() + earlier_pages_.size() > kTransactionKeysMax)
    earlier_pages_.clear();
  std::vector<Record> pages;
  for (const PageKey& page : earlier_pages_) pages.push_back(PageRecord(page));
  auto take = [this, keys, needed, sets_time,
               then = std::move(done)](absl::StatusOr<Store::Snapshot> snapshot) mutable {
    // A guess must not make the transaction fail.
    if (keys.size() > needed &&
        (absl::IsOutOfRange(snapshot.status()) || absl::IsDataLoss(snapshot.status()))) {
      const size_t fewer = (keys.size() - needed) / 4;
      if (fewer > 0 && absl::IsOutOfRange(snapshot.status())) {
        expected_keys_max_ = fewer;
      } else {
        expected_.clear();
      }
      keys.resize(needed);
      return Fetch(std::move(keys), sets_time, std::move(then));
    }
    if (keys.size() > 1 && absl::IsOutOfRange(snapshot.status())) {
      read_keys_max_ = (keys.size() + 2) / 3;
      return FetchInParts(std::move(keys), sets_time, std::move(then));
    }
    if (!snapshot.ok() && snapshot.status() == LacksMemory() &&
        ClaimMemory(engine_.store.last_dropped_bytes())) {
      keys.resize(needed);
      return Fetch(std::move(keys), sets_time, std::move(then));
    }
    if (!snapshot.ok()) return then(snapshot.status());
    if (sets_time) ResetKeyspace(snapshot->now_ms);
    const absl::Status fits = TakeSnapshot(keys, *std::move(snapshot));
    fits.ok() ? Fetch({}, /*sets_time=*/false, std::move(then)) : then(fits);
  };
  LoadOptions options = ReserveIfDue(keys);
  options.valueless = &options_.valueless;
  options.may_drop = options_.claim_memory != nullptr && !has_claim_;
  options.tree_bytes_max = OrdinaryMemoryBytesMax();
  engine_.store.Load(keys, pages, std::move(take), options);
}

LoadOptions WorkingSet::ReserveIfDue(const std::vector<Key>& keys) {
  const Duration left = options_.reserves_for - WaiterElapsed(began_, engine_.clock.Now());
  if (options_.reservation == nullptr || left <= Duration(0)) return {options_.is_validated_later};
  options_.reservation->Add(keys, left);
  return {options_.is_validated_later, options_.commit.priority};
}

void WorkingSet::Use(const Key& key) {
  auto read = spare_.extract(key);
  CHECK(is_dry_ || !read.empty());
  Slot slot = read.empty() ? Slot() : std::move(read.mapped());
  if (slot.value.has_value() && IsExpired(slot.value->ends_ms(), keyspace_.now_ms()))
    NotifyOfExpiry(keyspace_, key, slot.value->ends_ms() == slot.value->expires_ms);
  spare_tree_bytes_ -= slot.value.has_value() ? slot.value->TreeMemoryBytes() : 0;
  keyspace_.Add(key, std::move(slot));
}

absl::Status WorkingSet::TakeSnapshot(const std::vector<Key>& keys, Store::Snapshot snapshot) {
  CHECK_EQ(snapshot.slots.size(), keys.size());
  keyspace_.Charge(snapshot.bytes);
  read_bytes_ += snapshot.bytes;
  for (size_t i = 0; i < keys.size(); ++i) {
    expected_.erase(keys[i]);
    const auto [read, is_new] = spare_.emplace(keys[i], std::move(snapshot.slots[i]));
    if (is_new && read->second.value.has_value())
      spare_tree_bytes_ += read->second.value->TreeMemoryBytes();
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
  if (keyspace_.is_full()) {
    // A command that has also lacked keys or pages may need less once it has them.
    const bool is_at_limit = memory_bytes_max_ == TransactionMemoryBytesMax();
    if (is_at_limit && keys.empty() && pages.empty()) return done(TooMuchMemory());
    const absl::Status claimed = ClaimDecoded(OrdinaryMemoryBytesMax() + 1);
    if (!claimed.ok()) return done(claimed);
  }
  if (keys.empty()) return LoadPages(std::move(pages), std::move(done));
  if (keys.front().database == kMessageDatabase && !options_.keeps_registry)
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
  if (pages.empty()) return done(absl::OkStatus());
  size_t all_bytes = 0;
  size_t entries = 0;
  for (const auto& [key, wanted] : pages) {
    all_bytes += wanted.bytes;
    entries += wanted.entries;
  }
  if (const absl::Status fits = CheckSize(all_bytes, entries); !fits.ok()) return done(fits);
  std::vector<Record> records;
  size_t bytes = 0;
  for (const auto& [key, wanted] : pages) {
    if (loads_ == 1 && earlier_pages_.contains(key) && key.space.database != kMessageDatabase)
      return done(PageIsLost());
    if (records.size() == kPageReadCountMax || bytes >= kPageReadBytesMax) break;
    records.push_back(PageRecord(key));
    bytes += wanted.bytes;
    if (needed_bytes_ + wanted.bytes <= kPageReadBytesMax &&
        needed_pages_.size() < kPageReadCountMax && needed_pages_.insert(key).second) {
      needed_bytes_ += wanted.bytes;
    }
  }
  auto take = [this, left = std::move(pages), count = records.size(),
               then = std::move(done)](absl::StatusOr<Store::Snapshot> snapshot) mutable {
    const absl::Status status =
        snapshot.ok() ? TakeSnapshot({}, *std::move(snapshot)) : snapshot.status();
    if (!status.ok()) return then(status);
    for (; count > 0; --count, left.erase(left.begin())) {
      if (!keyspace_.pages().Has(left.begin()->second.stamp))
        return ExplainMissingPage(left.begin()->first, std::move(then));
    }
    LoadPages(std::move(left), std::move(then));
  };
  engine_.store.Load({}, records, std::move(take), {options_.is_validated_later});
}

// The page was read after its root. If the root is still unchanged, no write explains its absence.
void WorkingSet::ExplainMissingPage(const PageKey& page, Done done) {
  if (options_.reservation == nullptr || page.space.database == kMessageDatabase)
    return done(Conflict());
  engine_.store.Validate(keyspace_.slots(),
                         [then = std::move(done)](const absl::Status& status) mutable {
                           then(status.ok() ? PageIsLost() : status);
                         });
}

void WorkingSet::BeginListing(int database, Done done) {
  has_listed_ = true;
  Load({ListingKey(database)}, /*sets_time=*/false, std::move(done));
}

void WorkingSet::ConfirmListed(std::vector<Key> keys, Done done) {
  if (!confirms_listed_) return done(absl::OkStatus());
  for (const Key& key : keys) Expect(key);
  Fetch(
      {}, /*sets_time=*/false,
      [this, absent = std::move(keys), then = std::move(done)](const absl::Status& status) mutable {
        if (!status.ok()) return then(status);
        std::erase_if(absent, [this](const Key& key) {
          const auto read = spare_.find(key);
          return read == spare_.end() || read->second.value.has_value();
        });
        Load(std::move(absent), /*sets_time=*/false, std::move(then));
      });
}

void WorkingSet::ChangeListingKeys() {
  std::set<int> databases;
  for (const auto& [key, slot] : keyspace_.slots()) {
    if (slot.is_written && key.database < kDatabases) databases.insert(key.database);
  }
  for (const int database : databases)
    keyspace_.Put(ListingKey(database), Value{absl::StrCat(engine_.random.Next())});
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

bool WorkingSet::ClaimMemory(size_t more_bytes) {
  const size_t bytes = read_bytes_ + keyspace_.cached_page_bytes() + more_bytes;
  if (bytes <= gateway::CallMemory::kSmallBytesMax || options_.claim_memory == nullptr) return true;
  has_claim_ = options_.claim_memory(bytes);
  return has_claim_;
}

absl::Status WorkingSet::ClaimDecoded(size_t memory_bytes) {
  if (memory_bytes > TransactionMemoryBytesMax()) return TooMuchMemory();
  const size_t bytes = memory_bytes / gateway::CallMemory::kCopiesOfResults;
  if (bytes > gateway::CallMemory::kSmallBytesMax && options_.claim_memory != nullptr &&
      !options_.claim_memory(bytes)) {
    return LacksMemory();
  }
  if (memory_bytes > OrdinaryMemoryBytesMax()) {
    memory_bytes_max_ = TransactionMemoryBytesMax();
    keyspace_.LimitMemory(memory_bytes_max_);
  }
  return absl::OkStatus();
}

absl::Status WorkingSet::CheckSize(size_t more_bytes, size_t more_entries) {
  if (keyspace_.slots().size() > kWorkingSetKeysMax) return TooManyKeys(kWorkingSetKeysMax);
  const size_t bytes = keyspace_.charged_bytes() + more_bytes;
  if (bytes > WorkingSetBytesMax()) return TooManyBytes(WorkingSetBytesMax(), "MiB");
  RETURN_IF_ERROR(ClaimDecoded(keyspace_.memory_bytes() + spare_tree_bytes_ + more_bytes +
                               more_entries * sizeof(Entry)));
  if (!ClaimMemory(more_bytes)) return LacksMemory();
  if (bytes <= OrdinarySetBytesMax() || large_permit_ != nullptr) return absl::OkStatus();
  std::atomic<bool>& is_taken = engine_.store.shared().has_large_transaction;
  if (is_taken.exchange(true)) {
    return absl::ResourceExhaustedError(
        "TRYAGAIN the gateway is busy with other very large commands; nothing was changed");
  }
  large_permit_ = {&is_taken, [](std::atomic<bool>* flag) { *flag = false; }};
  return absl::OkStatus();
}

// Moves collections into new spaces, which can be staged, until the other changed pages fit into
// the commit. It begins with those of which the largest share has changed.
absl::Status WorkingSet::RebuildScattered() {
  struct Changed {
    const Key* key;
    size_t bytes;
    double share;
  };
  std::vector<Changed> collections;
  size_t bytes_in_place = 0;
  for (const auto& [key, slot] : keyspace_.slots()) {
    if (!slot.is_changed || !slot.value.has_value() || slot.value->space().generation == 0)
      continue;
    size_t bytes = 0;
    for (const Tree& tree : slot.value->trees()) bytes += tree.ChangedBytes();
    bytes_in_place += bytes;
    collections.push_back(
        {&key, bytes, static_cast<double>(bytes) / static_cast<double>(slot.value->bytes() + 1)});
  }
  if (bytes_in_place <= kChangedInPlaceBytesMax) return absl::OkStatus();
  std::ranges::stable_sort(collections, std::greater(), &Changed::share);
  for (const Changed& changed : collections) {
    Value& value = *keyspace_.SlotOf(*changed.key).value;
    // Without room for a copy, the nodes decide whether the commit fits.
    if (value.bytes() > WorkingSetBytesMax() / 2 ||
        keyspace_.charged_bytes() + value.bytes() > WorkingSetBytesMax()) {
      continue;
    }
    RETURN_IF_ERROR(CheckSize(value.bytes()));
    Value copy = value.Duplicate();
    if (keyspace_.has_missing()) break;
    keyspace_.Charge(copy.bytes());
    value = std::move(copy);
    keyspace_.CountTrees(keyspace_.SlotOf(*changed.key));
    bytes_in_place -= changed.bytes;
    if (bytes_in_place <= kChangedInPlaceBytesMax) break;
  }
  return absl::OkStatus();
}

void WorkingSet::Commit(Done done, flow::Callers callers) {
  CHECK(!is_dry_);
  if (const absl::Status fits = RebuildScattered(); !fits.ok()) return done(fits);
  std::vector<Record> records = engine_.outbox.RecordsOf(keyspace_);
  if (keyspace_.has_missing()) {
    return LoadMissing([this, callers, done = std::move(done)](const absl::Status& status) mutable {
      status.ok() ? Commit(std::move(done), std::move(callers)) : done(status);
    });
  }
  if (has_listed_) ChangeListingKeys();
  const Keyspace::Slots& slots = keyspace_.slots();
  const bool writes =
      !records.empty() || std::any_of(slots.begin(), slots.end(),
                                      [](const auto& each) { return each.second.is_changed; });
  const bool is_snapshot = options_.is_validated_later ? needed_keys_.size() <= 1 : loads_ <= 1;
  if (!writes && !has_watches_ && !has_listed_ && is_snapshot) return done(absl::OkStatus());
  if (!records.empty() && HasOverdueGateway(keyspace_))
    done = AfterRemovingOverdue(engine_, std::move(done));
  if (!records.empty()) done = engine_.outbox.AfterCommit(records, slots, std::move(done));
  has_locked_ = writes || options_.commit.takes_locks;
  CommitOptions options = options_.commit;
  options.callers = std::move(callers);
  if (options_.keeps_digests) options.digests = &digests_;
  engine_.store.Commit(slots, std::move(records), std::move(done), options);
}

std::optional<uint64_t> WorkingSet::DigestOfKey(const Key& key) const {
  if (const auto put = digests_.find(key); put != digests_.end()) return put->second;
  const Slot& slot = keyspace_.slots().at(key);
  if (slot.is_changed) return DigestOf(Slot());
  if (slot.value.has_value() && options_.valueless.contains(key)) return std::nullopt;
  return DigestOf(slot);
}

}  // namespace ringleader::redis

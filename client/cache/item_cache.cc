#include "client/cache/item_cache.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <algorithm>
#include <bit>
#include <boost/intrusive/list.hpp>
#include <chrono>
#include <memory>
#include <utility>

#include "client/cache/cache_entry.h"
#include "common/base/check.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "model/codec/key_codec.h"

namespace ringleader::client {
namespace {

constexpr uint64_t kHashSeed = 0x6361636865;  // "cache"
// Entries of which the index expects one in each place.
constexpr uint64_t kExpectedEntryBytes = 256;
// More than nearly every item takes.
constexpr uint64_t kShardBytesMin = 1 << 20;
// How often an entry that is used outlives the eviction's hand.
constexpr uint8_t kUsesMax = 3;
// Of a shard: entries that left and that a reader may still look at.
constexpr size_t kRetiredMax = 4096;
// To look whether anybody still does costs as much for one of them as for many; the allocator likes
// few.
constexpr size_t kCollectedAtOnce = 8;
constexpr uint64_t kCollectedBytes = 64 << 10;
// An entry with more than this part of a shard is a large one; together they take half of it at
// most from the others.
constexpr uint64_t kLargePart = 64;
// How many entries that are used the eviction's hand passes over for one that wants to come in.
constexpr int kPassedOverMax = 8;
// The window has this part of a full shard.
constexpr uint64_t kWindowPart = 5;
// A grant and its release cost about an eighth of a read. An entry that leaves the window earns
// kWindowHitCredit if it had a hit, and costs 1 otherwise.
constexpr int kWindowHitCredit = 8;
constexpr int kWindowCreditMin = -64;
constexpr int kWindowCreditMax = 1024;
// Without credit, one in so many new keys is still admitted, to notice a change of the workload.
constexpr uint64_t kWindowSample = 16;

// Each invalidation collects the borrowers' hits from so many chains.
constexpr size_t kSampledChains = 256;

uint64_t TableOfCacheKey(absl::string_view key) {
  return key.size() < model::kKeyPrefixBytes ? 0 : model::TableInKey(key);
}

size_t TableSlotOf(absl::string_view key) { return TableOfCacheKey(key) % ItemCache::kTableSlots; }

uint64_t HashOf(absl::string_view key) {
  return XXH3_64bits_withSeed(key.data(), key.size(), kHashSeed);
}

}  // namespace

// The index is an array of chains. Readers walk it inside a section; writers hold `mutex`.
struct alignas(kCacheLineBytes) ItemCache::Shard {
  Shard(size_t places, uint64_t max, ReadSections& sections, TableHits& hits)
      : bytes_max(max), table_hits(hits), chains(places), sketch(places), retired(sections) {}
  ~Shard() {
    window.clear_and_dispose(std::default_delete<Entry>());
    queue.clear_and_dispose(std::default_delete<Entry>());
  }

  std::atomic<Entry*>& ChainOf(uint64_t hash) { return chains[hash >> 16 & (chains.size() - 1)]; }
  Entry* Find(uint64_t hash, absl::string_view key);
  void Unlink(Entry* entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  void AddBorrowedHits(Entry& entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  void SampleBorrowedHits() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  void MoveToEnd(Entry& entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  bool PassOver() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  void Dequeue(Entry& entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  bool BeatsVictim(uint64_t hash) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  void LeaveWindow(std::vector<Dropped>* dropped) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  void Evict(Entry& entry, std::vector<Dropped>* dropped) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  bool IsLarge(uint64_t entry_bytes) const { return entry_bytes > bytes_max / kLargePart; }
  void MakeRoom(uint64_t wanted, std::vector<Dropped>* dropped)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  void CollectSome() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);

  const uint64_t bytes_max;
  TableHits& table_hits;
  std::vector<std::atomic<Entry*>> chains;

  mutable Mutex mutex;
  Borrowers* borrowers ABSL_GUARDED_BY(mutex) = nullptr;
  size_t next_sampled ABSL_GUARDED_BY(mutex) = 0;
  FrequencySketch sketch ABSL_GUARDED_BY(mutex);
  // Owns them, in the order in which the eviction's hand meets them.
  using Queue = boost::intrusive::list<
      Entry,
      boost::intrusive::member_hook<Entry, boost::intrusive::list_member_hook<>, &Entry::in_queue>>;
  Queue queue ABSL_GUARDED_BY(mutex);
  Queue window ABSL_GUARDED_BY(mutex);  // holds no large entry
  uint64_t window_bytes ABSL_GUARDED_BY(mutex) = 0;
  int window_credit ABSL_GUARDED_BY(mutex) = kWindowCreditMax;
  uint64_t filtered ABSL_GUARDED_BY(mutex) = 0;
  RetiredPieces<Entry> retired ABSL_GUARDED_BY(mutex);
  uint64_t retired_bytes ABSL_GUARDED_BY(mutex) = 0;  // at most, since nothing was retired
  uint64_t bytes ABSL_GUARDED_BY(mutex) = 0;          // of both queues
  uint64_t large_bytes ABSL_GUARDED_BY(mutex) = 0;    // of the large entries among them
  uint16_t round ABSL_GUARDED_BY(mutex) = 0;          // LetGoOfUnused
  uint64_t inserted ABSL_GUARDED_BY(mutex) = 0;
  uint64_t refused ABSL_GUARDED_BY(mutex) = 0;
  uint64_t invalidated ABSL_GUARDED_BY(mutex) = 0;
  uint64_t evicted ABSL_GUARDED_BY(mutex) = 0;
};

ItemCache::Entry* ItemCache::Shard::Find(uint64_t hash, absl::string_view key) {
  Entry* entry = ChainOf(hash).load(std::memory_order_seq_cst);
  while (entry != nullptr && (entry->hash != hash || entry->key() != key)) {
    entry = entry->next.load(std::memory_order_seq_cst);
  }
  return entry;
}

// Whoever has found the entry sees `in_place` before anything that its lane does next.
void ItemCache::Shard::Unlink(Entry* entry) {
  entry->in_place.store(false, std::memory_order_release);
  if (borrowers != nullptr) borrowers->Recall(entry->hash);
  std::atomic<Entry*>* link = &ChainOf(entry->hash);
  while (link->load(std::memory_order_relaxed) != entry) {
    link = &link->load(std::memory_order_relaxed)->next;
  }
  link->store(entry->next.load(std::memory_order_relaxed), std::memory_order_seq_cst);
  bytes -= entry->bytes();
  if (IsLarge(entry->bytes())) large_bytes -= entry->bytes();
  retired_bytes += entry->bytes();
  Dequeue(*entry);
  retired.Retire(std::unique_ptr<Entry>(entry));
}

void ItemCache::Shard::AddBorrowedHits(Entry& entry) {
  const int hits = borrowers == nullptr ? 0 : borrowers->TakeHits(entry.hash);
  if (hits == 0) return;
  entry.uses = static_cast<uint8_t>(std::min<int>(entry.uses + hits, kUsesMax));
  const int before = entry.hits;
  const int counted = std::min(hits, kHitsMax - before);
  entry.hits = static_cast<uint8_t>(before + counted);
  table_hits[TableSlotOf(entry.key())] += counted;
}

// Without it, a table would be judged only by the leases that writes have ended.
void ItemCache::Shard::SampleBorrowedHits() {
  for (size_t i = 0; borrowers != nullptr && i < kSampledChains; ++i) {
    for (Entry* entry = chains[next_sampled++ & (chains.size() - 1)]; entry != nullptr;
         entry = entry->next)
      AddBorrowedHits(*entry);
  }
}

// The hand passes over what was used since it came by last (second chance), kUsesMax times. Lookups
// don't reach the sketch; this is how it hears of them.
bool ItemCache::Shard::PassOver() {
  Entry& front = queue.front();
  AddBorrowedHits(front);
  const uint8_t uses = front.uses.load(std::memory_order_relaxed);
  if (uses == 0) return false;
  front.uses.store(uses - 1, std::memory_order_relaxed);
  sketch.Add(front.hash);
  MoveToEnd(front);
  return true;
}

void ItemCache::Shard::Dequeue(Entry& entry) {
  Queue& from = entry.in_window ? window : queue;
  from.erase(from.iterator_to(entry));
  if (std::exchange(entry.in_window, false)) window_bytes -= entry.bytes();
}

void ItemCache::Shard::MoveToEnd(Entry& entry) {
  entry.round = round;
  Dequeue(entry);
  queue.push_back(entry);
}

void ItemCache::Shard::Evict(Entry& entry, std::vector<Dropped>* dropped) {
  dropped->push_back(entry.AsDropped());
  Unlink(&entry);
  ++evicted;
}

// Returns true if the key was requested more often than the entry that would make room for it.
bool ItemCache::Shard::BeatsVictim(uint64_t hash) {
  for (int i = 0; i < kPassedOverMax && !queue.empty() && PassOver(); ++i) {
  }
  const Entry& next = (queue.empty() ? window : queue).front();
  return sketch.Estimate(hash) >
         sketch.Estimate(next.hash) + next.uses.load(std::memory_order_relaxed);
}

void ItemCache::Shard::LeaveWindow(std::vector<Dropped>* dropped) {
  Entry& oldest = window.front();
  AddBorrowedHits(oldest);
  const bool had_hit = oldest.uses.load(std::memory_order_relaxed) > 0;
  window_credit = std::clamp(window_credit + (had_hit ? kWindowHitCredit : -1), kWindowCreditMin,
                             kWindowCreditMax);
  had_hit || BeatsVictim(oldest.hash) ? MoveToEnd(oldest) : Evict(oldest, dropped);
}

// A few large items would push out thousands of small ones that are in use: where they have their
// half, they make room among themselves.
void ItemCache::Shard::MakeRoom(uint64_t wanted, std::vector<Dropped>* dropped) {
  while (bytes + wanted > bytes_max) {
    const bool is_for_large_only =
        IsLarge(wanted) && large_bytes > 0 && large_bytes + wanted > bytes_max / 2;
    if (is_for_large_only && !IsLarge(queue.front().bytes())) {
      MoveToEnd(queue.front());
      continue;
    }
    if (!is_for_large_only && (queue.empty() || window_bytes > bytes_max / kWindowPart)) {
      LeaveWindow(dropped);
      continue;
    }
    if (PassOver()) continue;
    RARE_BRANCH("cache: an item makes room for another");
    Evict(queue.front(), dropped);
  }
}

void ItemCache::Shard::CollectSome() {
  if (retired.size() < kCollectedAtOnce && retired_bytes < kCollectedBytes) return;
  retired.Collect();
  if (retired.size() == 0) retired_bytes = 0;
}

ItemCache::ItemCache(Clock& clock, const ItemCacheOptions& options)
    : clock_(clock), options_(options) {
  CHECK(std::has_single_bit(options.shards));
  const size_t shards =
      std::clamp<size_t>(std::bit_floor(options.bytes_max / kShardBytesMin), 1, options.shards);
  const uint64_t shard_bytes = options.bytes_max / shards;
  const size_t places = std::bit_ceil(std::max<size_t>(shard_bytes / kExpectedEntryBytes, 16));
  for (size_t i = 0; i < shards; ++i) {
    shards_.push_back(std::make_unique<Shard>(places, shard_bytes, sections_, table_hits_));
  }
}

ItemCache::~ItemCache() = default;

ItemCache::Shard& ItemCache::ShardOf(uint64_t hash) const {
  return *shards_[hash & (shards_.size() - 1)];
}

ItemCache::Found ItemCache::Lookup(absl::string_view key, Duration stale_max, uint64_t* version,
                                   absl::FunctionRef<void(model::PackedItem item)> read) {
  ReadSections::Section section(sections_);
  return Lookup(section, key, stale_max, version, read);
}

inline const ItemCache::Entry* ItemCache::Hit(ReadSections::Section& section, absl::string_view key,
                                              Duration stale_max, Found* miss) {
  *miss = Found::kMiss;
  const uint64_t hash = HashOf(key);
  Entry* const entry = ShardOf(hash).Find(hash, key);
  if (entry == nullptr) return nullptr;
  // The order of these three is the header's.
  const GrantDeadline::Reading deadline = entry->deadline->Load();
  const bool in_place = entry->in_place.load(std::memory_order_acquire);
  const Instant now = clock_.HolderNow();
  if (!in_place) return nullptr;
  *miss = Found::kOver;
  entry->deadline->MarkUsed();
  // A check that is older than the read tells nothing of it.
  const std::chrono::milliseconds checked_before(MUTANT("deadline-checked-before") ? 100 : 0);
  const int64_t offset_ns =
      MUTANT("hit-survives-clock-jump") ? deadline.wall_offset_ns : WallOffsetNs(clock_, now);
  if (deadline.After(offset_ns).WasOver(now, stale_max + checked_before)) return nullptr;
  section.Count();
  if (const uint64_t weight = hits_by_table_.Sample()) {
    hits_by_table_.Add(TableOfCacheKey(key), weight);
    hits_by_table_.AddEntry(hash);
  }
  // A hot entry's line is written a few times only, and then stays shared between processors.
  const uint8_t uses = entry->uses.load(std::memory_order_relaxed);
  if (uses < kUsesMax) entry->uses.store(uses + 1, std::memory_order_relaxed);
  const uint8_t hits = entry->hits.load(std::memory_order_relaxed);
  if (hits < kHitsMax) {
    entry->hits.store(hits + 1, std::memory_order_relaxed);
    table_hits_[TableSlotOf(key)].fetch_add(1, std::memory_order_relaxed);
  }
  return entry;
}

ItemCache::Found ItemCache::LookupPage(absl::string_view key,
                                       absl::FunctionRef<void(absl::string_view)> read) {
  ReadSections::Section section(sections_);
  Found miss = Found::kMiss;
  const Entry* const entry = Hit(section, key, Duration(0), &miss);
  if (entry == nullptr) return miss;
  read(entry->value().substr(model::kKeyPrefixBytes));
  return Found::kItem;
}

ItemCache::Found ItemCache::Lookup(ReadSections::Section& section, absl::string_view key,
                                   Duration stale_max, uint64_t* version,
                                   absl::FunctionRef<void(model::PackedItem item)> read) {
  Found miss = Found::kMiss;
  const Entry* const entry = Hit(section, key, stale_max, &miss);
  if (entry == nullptr) return miss;
  *version = entry->version;
  if (entry->kind == Entry::Kind::kAbsent) return Found::kAbsent;
  read(entry->item());
  return Found::kItem;
}

std::optional<ItemCache::Held> ItemCache::Peek(absl::string_view key) const {
  const uint64_t hash = HashOf(key);
  const ReadSections::Section section(sections_);
  const Entry* const entry = ShardOf(hash).Find(hash, key);
  if (entry == nullptr) return std::nullopt;
  // As a lookup does.
  const GrantDeadline::Reading deadline = entry->deadline->Load();
  if (!entry->in_place.load(std::memory_order_acquire)) return std::nullopt;
  return Held{.is_absent = entry->kind == Entry::Kind::kAbsent,
              .is_over = deadline.After(WallOffsetNs(clock_, clock_.Now())).IsOver(clock_.Now()),
              .version = entry->version,
              .origin = entry->deadline->origin()};
}

std::optional<std::string> ItemCache::KeyOfItem(uint64_t hash) const {
  const ReadSections::Section section(sections_);
  const Entry* entry = ShardOf(hash).ChainOf(hash).load();
  while (entry != nullptr && entry->hash != hash) entry = entry->next.load();
  if (entry == nullptr || entry->kind == Entry::Kind::kPage) return std::nullopt;
  return std::string(entry->key());
}

void ItemCache::PeekPages(absl::FunctionRef<void(absl::string_view, const Held&)> visit) const {
  for (const std::unique_ptr<Shard>& shard : shards_) {
    MutexLock lock(shard->mutex);
    for (const Shard::Queue* queue : {&shard->window, &shard->queue}) {
      for (const Entry& entry : *queue) {
        if (entry.kind != Entry::Kind::kPage) continue;
        visit(entry.collection(), {.is_over = entry.deadline->IsOverNow(clock_),
                                   .version = entry.version,
                                   .origin = entry.deadline->origin()});
      }
    }
  }
}

void ItemCache::LendTo(Borrowers& borrowers) {
  for (const std::unique_ptr<Shard>& shard : shards_) {
    MutexLock lock(shard->mutex);
    shard->borrowers = &borrowers;
  }
}

std::optional<ItemCache::Loan> ItemCache::Lend(absl::string_view key) const {
  const uint64_t hash = HashOf(key);
  const Entry* const entry = ShardOf(hash).Find(hash, key);
  if (entry == nullptr || entry->deadline->IsOverNow(clock_)) return std::nullopt;
  Loan loan{.hash = hash, .deadline = entry->deadline, .table = TableOfCacheKey(key)};
  if (entry->kind == Entry::Kind::kItem) loan.item = entry->item().Unpack();
  if (entry->kind == Entry::Kind::kPage)
    loan.page = std::string(entry->value().substr(model::kKeyPrefixBytes));
  return loan;
}

bool ItemCache::IsWorthAGrant(absl::string_view key, size_t bytes_expected) {
  const uint64_t hash = HashOf(key);
  Shard& shard = ShardOf(hash);
  const uint64_t bytes = Entry::BytesFor(key.size(), bytes_expected);
  MutexLock lock(shard.mutex);
  shard.sketch.Add(hash);
  if (bytes > shard.bytes_max / 8) {  // it would push out too many others
    ++shard.refused;
    return false;
  }
  if (shard.window_credit >= 0 || shard.bytes <= shard.bytes_max - shard.bytes_max / kWindowPart)
    return true;
  if (++shard.filtered % kWindowSample == 0 || shard.BeatsVictim(hash)) return true;
  ++shard.refused;
  // The hand moves on, so that one good entry does not protect all others.
  if (!shard.queue.empty() && !shard.PassOver()) shard.MoveToEnd(shard.queue.front());
  return false;
}

std::vector<ItemCache::Dropped> ItemCache::Insert(absl::string_view key,
                                                  const std::optional<model::Item>& item,
                                                  uint64_t version,
                                                  std::shared_ptr<const GrantDeadline> deadline,
                                                  uint64_t fill) {
  std::unique_ptr<Entry> entry =
      item.has_value()
          ? Entry::Make(key, HashOf(key), model::PackedBytes(*item), Entry::Kind::kItem)
          : Entry::Make(key, HashOf(key), 0, Entry::Kind::kAbsent);
  if (item.has_value()) model::PackItem(*item, entry->mutable_value());
  entry->version = version;
  entry->deadline = std::move(deadline);
  entry->fill = fill;
  return Link(std::move(entry));
}

std::vector<ItemCache::Dropped> ItemCache::InsertPage(
    absl::string_view key, absl::string_view collection, absl::string_view page, uint64_t index,
    std::shared_ptr<const GrantDeadline> deadline) {
  CHECK_EQ(collection.size(), model::kKeyPrefixBytes);
  std::unique_ptr<Entry> entry =
      Entry::Make(key, HashOf(key), collection.size() + page.size(), Entry::Kind::kPage);
  std::copy(page.begin(), page.end(),
            std::copy(collection.begin(), collection.end(), entry->mutable_value()));
  entry->version = index;
  entry->deadline = std::move(deadline);
  return Link(std::move(entry));
}

std::vector<ItemCache::Dropped> ItemCache::Link(std::unique_ptr<Entry> entry) {
  CHECK(entry->deadline != nullptr);
  const uint64_t hash = entry->hash;
  const absl::string_view key = entry->key();
  Shard& shard = ShardOf(hash);
  std::vector<Dropped> dropped;
  MutexLock lock(shard.mutex);
  if (Entry* const old = shard.Find(hash, key); old != nullptr) shard.Unlink(old);
  shard.CollectSome();
  // A reader stands still inside its section, and nothing can be freed: rather cache less.
  if (shard.retired.size() >= kRetiredMax || entry->bytes() > shard.bytes_max) {
    RARE_BRANCH("cache: an item is not taken into memory");
    dropped.push_back(entry->AsDropped());
    return dropped;
  }
  shard.MakeRoom(entry->bytes(), &dropped);
  std::atomic<Entry*>& chain = shard.ChainOf(hash);
  entry->next.store(chain.load(std::memory_order_relaxed), std::memory_order_relaxed);
  shard.bytes += entry->bytes();
  if (shard.IsLarge(entry->bytes())) shard.large_bytes += entry->bytes();
  entry->round = shard.round;
  ++shard.inserted;
  Entry* const inserted = entry.get();
  entry->in_window = !shard.IsLarge(entry->bytes());
  if (entry->in_window) shard.window_bytes += entry->bytes();
  (inserted->in_window ? shard.window : shard.queue).push_back(*entry.release());
  chain.store(inserted, std::memory_order_seq_cst);
  return dropped;
}

std::optional<ItemCache::Dropped> ItemCache::Erase(absl::string_view key,
                                                   const GrantDeadline* deadline) {
  return Remove(key, deadline, /*is_invalidated=*/true);
}

std::optional<ItemCache::Dropped> ItemCache::Drop(absl::string_view key,
                                                  const GrantDeadline* deadline) {
  return Remove(key, deadline, /*is_invalidated=*/false);
}

std::optional<ItemCache::Dropped> ItemCache::Remove(absl::string_view key,
                                                    const GrantDeadline* deadline,
                                                    bool is_invalidated) {
  const uint64_t hash = HashOf(key);
  Shard& shard = ShardOf(hash);
  MutexLock lock(shard.mutex);
  Entry* const entry = shard.Find(hash, key);
  if (entry == nullptr || (deadline != nullptr && entry->deadline.get() != deadline)) {
    return std::nullopt;
  }
  shard.AddBorrowedHits(*entry);
  Dropped dropped = entry->AsDropped();
  shard.Unlink(entry);
  if (is_invalidated) shard.SampleBorrowedHits();
  ++(is_invalidated ? shard.invalidated : shard.evicted);
  shard.CollectSome();
  return dropped;
}

std::vector<ItemCache::Dropped> ItemCache::LetGoOfUnused() {
  std::vector<Dropped> dropped;
  Shard& shard = *shards_[next_look_++ % shards_.size()];
  MutexLock lock(shard.mutex);
  ++shard.round;
  const auto is_due = [round = shard.round](const Shard::Queue& queue) {
    return !queue.empty() && static_cast<uint16_t>(round - queue.front().round) > 1;
  };
  while (is_due(shard.window)) {
    Entry& oldest = shard.window.front();
    shard.AddBorrowedHits(oldest);
    oldest.uses.load(std::memory_order_relaxed) > 0 ? shard.MoveToEnd(oldest)
                                                    : shard.Evict(oldest, &dropped);
  }
  while (is_due(shard.queue)) {
    if (!shard.PassOver()) shard.Evict(shard.queue.front(), &dropped);
  }
  shard.CollectSome();
  return dropped;
}

void ItemCache::Revoke(GrantDeadline& deadline) {
  deadline.Revoke();
  has_revoked_ = true;
  Shard& any = *shards_.front();
  MutexLock lock(any.mutex);
  if (any.borrowers != nullptr) any.borrowers->RecallRevoked();
}

std::vector<ItemCache::Dropped> ItemCache::DropRevoked() {
  std::vector<Dropped> dropped;
  if (!std::exchange(has_revoked_, false)) return dropped;
  for (const std::unique_ptr<Shard>& shard : shards_) {
    MutexLock lock(shard->mutex);
    for (Shard::Queue* queue : {&shard->window, &shard->queue}) {
      for (auto next = queue->begin(); next != queue->end();) {
        Entry& entry = *next++;
        if (entry.deadline->is_revoked()) shard->Evict(entry, &dropped);
      }
    }
    shard->retired.Collect();
  }
  return dropped;
}

uint32_t ItemCache::TakeTableHits(absl::string_view key) {
  return table_hits_[TableSlotOf(key)].exchange(0, std::memory_order_relaxed);
}

std::vector<ItemCache::Dropped> ItemCache::Clear() {
  std::vector<Dropped> dropped;
  for (const std::unique_ptr<Shard>& shard : shards_) {
    MutexLock lock(shard->mutex);
    while (!shard->queue.empty() || !shard->window.empty()) {
      Entry& front = (shard->queue.empty() ? shard->window : shard->queue).front();
      dropped.push_back(front.AsDropped());
      shard->Unlink(&front);
    }
    shard->retired.Collect();
  }
  return dropped;
}

ItemCache::Statistics ItemCache::statistics() const {
  Statistics sum{.hits = sections_.counted()};
  for (const std::unique_ptr<Shard>& shard : shards_) {
    MutexLock lock(shard->mutex);
    sum.inserted += shard->inserted;
    sum.refused += shard->refused;
    sum.invalidated += shard->invalidated;
    sum.evicted += shard->evicted;
    sum.entries += shard->queue.size() + shard->window.size();
    sum.bytes += shard->bytes;
  }
  return sum;
}

}  // namespace ringleader::client

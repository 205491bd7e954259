// Items in the application's own memory, each with the grant that allows to serve it
// (docs/internals/cache-protocol.md). A lookup takes no lock and makes no system call; it answers
// an item only if at some moment between its call and its return the item was certainly current.
//
// How a lookup knows. It finds the entry, loads the entry's deadline, looks whether the entry is
// still in its place, and only then at the clock. Each step has its order:
//   - The clock last: a process may stand still between any two steps.
//   - The deadline before the second look at the entry: an invalidation takes the entry out before
//     its lane can extend the deadline, so a deadline that was extended behind an invalidation
//     comes with an entry that is gone. (Looking the deadline up last is wrong, though each of the
//     two checks holds when it is made; the model in tests/model_check found it.)
//
// It also holds the pages of queries, as bytes. PageHolds relates them to their leases.
//
// It is bounded in bytes. A new entry starts in a FIFO window, as in W-TinyLFU. From there it moves
// to the main queue if it had a hit, or if its key is requested more often than the next victim's.
// While nearly no new entry has a hit, as in a scan, only frequent keys are worth a grant.
//
// Thread-safe. Lookups run beside everything; changes of a shard take its lock.
#ifndef RINGLEADER_CLIENT_CACHE_ITEM_CACHE_H_
#define RINGLEADER_CLIENT_CACHE_ITEM_CACHE_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/string_view.h"
#include "client/cache/frequency_sketch.h"
#include "client/cache/grant_deadline.h"
#include "client/cache/hits_by_table.h"
#include "client/cache/read_sections.h"
#include "common/base/mutex.h"
#include "common/env/clock.h"
#include "common/metrics/counters.h"
#include "model/codec/packed_item.h"

namespace ringleader::client {

struct ItemCacheOptions {
  // Keys, items and what an entry costs beside them.
  uint64_t bytes_max = 64 << 20;
  // A power of two; at most: a small memory has fewer, as one shard's part must hold a whole item.
  size_t shards = 64;
};

class ItemCache {
 public:
  // kOver is a miss too: there is an entry, but its grant has run out.
  enum class Found : uint8_t { kMiss, kOver, kAbsent, kItem };
  static bool IsMiss(Found found) { return found == Found::kMiss || found == Found::kOver; }
  struct Statistics {
    uint64_t hits = 0;
    uint64_t inserted = 0;
    uint64_t refused = 0;      // not asked for often enough
    uint64_t invalidated = 0;  // taken back
    uint64_t evicted = 0;      // let go of, of this process's own accord
    uint64_t entries = 0;
    uint64_t bytes = 0;
  };

  // The clock outlives it.
  ItemCache(Clock& clock, const ItemCacheOptions& options);
  ~ItemCache();

  // `key`: the whole key, as the partition has it. With `stale_max` above 0 the answer may be old
  // by as much. An item is given to `read`, where it stays for the call only: until that returns
  // nothing that was unlinked meanwhile is freed.
  Found Lookup(absl::string_view key, Duration stale_max, uint64_t* version,
               absl::FunctionRef<void(model::PackedItem item)> read);
  // Inside a section of sections() that nothing else is counted by.
  Found Lookup(ReadSections::Section& section, absl::string_view key, Duration stale_max,
               uint64_t* version, absl::FunctionRef<void(model::PackedItem item)> read);
  Found LookupPage(absl::string_view key, absl::FunctionRef<void(absl::string_view page)> read);
  // For a reader that walks memory of its owner's too.
  ReadSections& sections() const { return sections_; }

  // After a miss: counts that the key was asked for, and says whether it is worth a grant.
  bool IsWorthAGrant(absl::string_view key, size_t bytes_expected);

  static constexpr uint8_t kHitsMax = 16;
  // What left memory though its grant was not taken back, and that no lookup that begins finds.
  struct Dropped {
    std::string key;
    std::shared_ptr<const GrantDeadline> deadline;
    uint64_t fill = 0;
    std::string collection = {};  // only a page has one
    int hits = 0;                 // at most kHitsMax
  };
  // What the lane brought, in its order. No item: it is known that there is none. An entry of the
  // key is replaced. `fill`: the lane's number, which tells this grant from others. Returns what
  // made room for it, or itself if it was not taken: none of it is held any more.
  std::vector<Dropped> Insert(absl::string_view key, const std::optional<model::Item>& item,
                              uint64_t version, std::shared_ptr<const GrantDeadline> deadline,
                              uint64_t fill);
  // Inserts a page that was read at log index `index`.
  std::vector<Dropped> InsertPage(absl::string_view key, absl::string_view collection,
                                  absl::string_view page, uint64_t index,
                                  std::shared_ptr<const GrantDeadline> deadline);
  // When it returns no lookup that begins finds the entry: the invalidation may be acknowledged.
  // Only an entry with this deadline; null: whichever. Returns the entry, if there was one.
  std::optional<Dropped> Erase(absl::string_view key, const GrantDeadline* deadline);
  // The same for what nobody took back: it can be given back.
  std::optional<Dropped> Drop(absl::string_view key, const GrantDeadline* deadline);

  // Looks through the next shard in turn, by one thread at a time, and lets go of what has not been
  // found for a whole round of such looks: somebody waits for this process whenever it is changed.
  // What was found is spared for up to kUsesMax rounds more.
  std::vector<Dropped> LetGoOfUnused();
  size_t shards() const { return shards_.size(); }

  // Ends a deadline at once, also for the borrowers. DropRevoked then frees its entries, in one
  // pass over the cache for any number of deadlines. Both by one thread at a time.
  void Revoke(GrantDeadline& deadline);
  std::vector<Dropped> DropRevoked();

  // Returns the hits in the key's table since the previous call. Only the first kHitsMax of an
  // entry count, and tables may share a count.
  static constexpr size_t kTableSlots = 256;
  uint32_t TakeTableHits(absl::string_view key);

  // When it returns no lookup that begins finds anything.
  std::vector<Dropped> Clear();

  // What memory has of a key, for who watches over it: no lookup is counted, and nothing stays
  // longer for it. None: it has nothing.
  struct Held {
    bool is_absent = false;  // it is known that there is no item
    bool is_over = false;    // no lookup answers it any more
    uint64_t version = 0;
    GrantOrigin origin;
  };
  std::optional<Held> Peek(absl::string_view key) const;
  // Returns the key of the item whose entry has this hash, if the cache has it.
  std::optional<std::string> KeyOfItem(uint64_t hash) const;
  // Calls `visit` for each page, under the lock of its shard.
  void PeekPages(absl::FunctionRef<void(absl::string_view collection, const Held&)> visit) const;

  // Borrowers are other processes that serve copies of entries (client/board/). They know an entry
  // by the hash of its key. The cache calls them under a shard's lock.
  class Borrowers {
   public:
    virtual ~Borrowers() = default;
    // Ends all copies of an entry that leaves the cache.
    virtual void Recall(uint64_t hash) = 0;
    // Ends all copies under deadlines that have been revoked.
    virtual void RecallRevoked() = 0;
    // Returns the hits of those copies since the previous call.
    virtual int TakeHits(uint64_t hash) = 0;
  };
  // `borrowers` must outlive every change of the cache.
  void LendTo(Borrowers& borrowers);
  struct Loan {
    uint64_t hash = 0;
    std::shared_ptr<const GrantDeadline> deadline;
    std::optional<model::Item> item = std::nullopt;
    std::string page = {};
    uint64_t table = 0;
  };
  // Copies an entry that may be served now, and counts no hit. No change may run concurrently.
  std::optional<Loan> Lend(absl::string_view key) const;

  Statistics statistics() const;
  HitsByTable& hits_by_table() const { return hits_by_table_; }

 private:
  struct Entry;
  struct Shard;

  Shard& ShardOf(uint64_t hash) const;
  // Returns the entry and counts a hit if it may be served. Otherwise sets `miss`.
  const Entry* Hit(ReadSections::Section& section, absl::string_view key, Duration stale_max,
                   Found* miss);
  std::vector<Dropped> Link(std::unique_ptr<Entry> entry);
  std::optional<Dropped> Remove(absl::string_view key, const GrantDeadline* deadline,
                                bool is_invalidated);

  Clock& clock_;
  const ItemCacheOptions options_;
  mutable ReadSections sections_;  // of all shards; they count the hits
  std::vector<std::unique_ptr<Shard>> shards_;
  using TableHits = std::array<std::atomic<uint32_t>, kTableSlots>;
  TableHits table_hits_{};
  mutable HitsByTable hits_by_table_;
  bool has_revoked_ = false;  // since DropRevoked
  size_t next_look_ = 0;      // LetGoOfUnused
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_CACHE_ITEM_CACHE_H_

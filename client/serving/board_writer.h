// Writer is the agent's side of the board. The hash of an entry's key selects its slot. Entries
// that share a slot end each other's tickets, which costs only a request to the agent.
//
// Invariants
//   1. A slot's generation rises when one of its entries leaves the cache, and so before the agent
//      acknowledges an invalidation or releases the lease. It never falls.
//   2. A published deadline is never later than the GrantDeadline that it copies. A revocation is
//      published before the agent acknowledges it.
//   3. A deadline's place is reused only after that object is destroyed. All its entries have then
//      left the cache, so no valid ticket names the place.
//
// Thread-safe. Several caches may share one board.
#ifndef RINGLEADER_CLIENT_SERVING_BOARD_WRITER_H_
#define RINGLEADER_CLIENT_SERVING_BOARD_WRITER_H_

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/board/format.h"
#include "client/cache/item_cache.h"
#include "common/base/mutex.h"

namespace ringleader::board {

class Writer final : public client::ItemCache::Borrowers {
 public:
  // Creates a board in anonymous memory, for a cache of this size. `id` is a random number.
  static absl::StatusOr<std::unique_ptr<Writer>> Create(uint64_t cache_bytes, uint64_t id);
  ~Writer() override;
  Writer(const Writer&) = delete;
  Writer& operator=(const Writer&) = delete;

  int descriptor() const { return descriptor_; }
  uint64_t id() const { return board_.id; }
  uint64_t bytes() const { return Board::BytesFor(board_.slots); }

  // The cache must not have changed since it made the loan. Returns nothing if all places for
  // deadlines are in use.
  std::optional<Claim> ClaimOf(const client::ItemCache::Loan& loan);
  // Does the same for a loan that has only a deadline. Its checks do not count as hits.
  std::optional<Claim> ClaimOfDeadline(const client::ItemCache::Loan& loan);
  std::string TicketOf(const std::vector<Claim>& claims, Duration expires_boot) const;
  // Copies renewed deadlines to the board, and marks them as used if there were hits. Returns false
  // if no deadline is left.
  bool PublishDeadlines();

  // Returns the present offset of the time of day, if it has jumped away from the published one.
  std::optional<int64_t> ChangedWallOffsetNs() const;
  // All tickets whose leases began under the previous offset must have ended.
  void PublishWallOffset(int64_t offset_ns);

  struct Hits {
    uint64_t all = 0;
    std::map<uint64_t, uint64_t> by_table = {};  // by id, from the readers' samples
  };
  // Returns the hits of all applications since the previous call.
  Hits TakeAllHits();
  // Passes the estimated hits of entries to `take`, by their hashes. It erases those of its cache.
  void TakeEntryHits(absl::FunctionRef<void(std::map<uint64_t, uint64_t>&)> take);

  void Recall(uint64_t hash) override;
  void RecallRevoked() override { PublishDeadlines(); }
  int TakeHits(uint64_t hash) override;

 private:
  Writer(int descriptor, Board& board)
      : descriptor_(descriptor), board_(board), hashes_(board.slots) {}

  uint32_t SlotOf(uint64_t hash) const {
    return static_cast<uint32_t>(hash % (board_.entry_slots() - kReservedSlots));
  }
  void CollectHits() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void DivideHits(uint32_t counter, uint64_t hits) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void DivideAmongEntries(uint32_t counter, uint64_t hits) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Publish(const client::GrantDeadline& deadline, uint32_t place)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const int descriptor_;
  Board& board_;
  Mutex mutex_;
  // A deadline has a place for each table, so that a sample of a place names a table. A strong
  // reference would make the cache's session renew the deadline forever.
  using Places = std::map<uint64_t, uint32_t>;
  std::map<std::weak_ptr<const client::GrantDeadline>, Places, std::owner_less<>> places_
      ABSL_GUARDED_BY(mutex_);
  std::vector<uint64_t> tables_ ABSL_GUARDED_BY(mutex_);  // of each place that was used; 0: any
  std::vector<uint32_t> free_places_ ABSL_GUARDED_BY(mutex_);
  Hits collected_ ABSL_GUARDED_BY(mutex_);
  std::vector<uint64_t> hashes_ ABSL_GUARDED_BY(mutex_);  // of the latest claim of each slot
  std::map<uint64_t, uint64_t> entry_hits_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader::board

#endif  // RINGLEADER_CLIENT_SERVING_BOARD_WRITER_H_

// Write sessions: what makes a retried write harmless (DESIGN section 6, "Exactly once"; the idea
// is RIFL's: Lee et al., SOSP 2015).
//
// Part of the replicated state. Every replica holds the same table in its store. It changes only by
// applying entries, and expires by the partition's own count of elapsed time, which leaders measure
// with clocks that nobody sets. Memory holds the age of every session, about 50 bytes each, and the
// whole records of the most recently used ones.
//
// The arithmetic. A request may be evaluated until kRequestTimeoutMax after its arrival, and is
// retried by its originator no longer than that: a copy that arrives later than twice that after
// the first is nobody's. A session outlives that span since its newest write.
//
// Not thread-safe: the partition's applier.
#ifndef RINGLEADER_NODE_PARTITION_STATE_SESSIONS_H_
#define RINGLEADER_NODE_PARTITION_STATE_SESSIONS_H_

#include <cstdint>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/node_hash_map.h"
#include "common/env/clock.h"
#include "node/partition/state/effects.h"
#include "node/storage/records.h"
#include "node/storage/store.h"

namespace ringleader {

inline constexpr Duration kRequestTimeoutDefault = std::chrono::seconds(10);
inline constexpr Duration kRequestTimeoutMax = std::chrono::minutes(5);
inline constexpr Duration kSessionLifetime = std::chrono::minutes(15);
static_assert(kSessionLifetime > 2 * kRequestTimeoutMax,
              "a session must outlive every copy of its requests");
inline constexpr int kExpiredPerEntryMax = 16;  // bounds the work of one entry

struct SessionLimits {
  size_t sessions_max = 4 << 20;       // of a partition
  size_t cached_max = 16 << 10;        // of those, the records that stay in memory
  size_t result_bytes_max = 8 << 20;   // of one session; beyond it, only its oldest write may run
  size_t cached_bytes_max = 32 << 20;  // of the results in memory
};

class SessionTable {
 public:
  enum class Known : uint8_t {
    kNew,        // to be evaluated
    kDone,       // `result` answers it
    kForgotten,  // below what the originator said is answered
    kFull,       // too many sessions, or too many results of this one that must be kept
  };
  struct Answer {
    Known known = Known::kNew;
    const StoredResult* result = nullptr;  // until the table changes
  };

  // `store` must outlive the table.
  SessionTable(Store& store, const SessionLimits& limits) : store_(store), limits_(limits) {}

  void Load(const SessionRecord& record);
  // `lowest` is what the request says of its session: once it is applied, no result below that is
  // kept, so none counts. A record holds at most kSessionResultsMax results and those of entries
  // that were under way as it was looked at.
  // An error is the store's.
  absl::StatusOr<Answer> Find(uint64_t session, uint64_t sequence, uint64_t lowest);

  // Takes a session effect of the entry at `index` in. Deterministic.
  absl::Status Apply(const Effect& effect, uint64_t index, int64_t elapsed_us);
  // Must be called when the store has all changed records. Some may then leave memory.
  void Written();
  // Removes sessions whose time is over, the longest unused first, at most kExpiredPerEntryMax.
  // Deterministic. Returns them.
  std::vector<uint64_t> Expire(int64_t elapsed_us);
  // Expire would find some.
  bool AnyExpired(int64_t elapsed_us) const;

  // Returns a record that has changed since Written, or null if it has expired.
  const SessionRecord* Record(uint64_t session) const;
  size_t size() const { return ages_.size(); }
  size_t cached() const { return records_.size(); }

 private:
  struct Cached : SessionRecord {
    size_t bytes = 0;  // of the items of its results
  };

  // Returns null if there is no such session.
  absl::StatusOr<Cached*> Fetch(uint64_t session);
  void Uncache(uint64_t session);

  Store& store_;
  const SessionLimits limits_;
  absl::node_hash_map<uint64_t, Cached> records_;
  size_t cached_bytes_ = 0;
  absl::flat_hash_map<uint64_t, int64_t> ages_;           // elapsed_us, of every session
  absl::btree_set<std::pair<int64_t, uint64_t>> by_age_;  // elapsed_us, session
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STATE_SESSIONS_H_

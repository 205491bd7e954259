// RecentKeys remembers which keys the newest entries have written in the item collections that
// clients follow, so that a watch of a large prefix reads only its changes (Query.since).
//
// It is not replicated. A collection is followed from the first query that asks, and gets a series
// that no other replica or later process uses. A position of another series, or one that has left
// the bounded memory, is unknown, and its client reads everything again.
//
// It follows a whole table in the same way, for the stamps of its scans. That series ends when one
// of its writes leaves the memory.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_EXECUTION_RECENT_KEYS_H_
#define RINGLEADER_NODE_EXECUTION_RECENT_KEYS_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/strings/string_view.h"
#include "common/env/clock.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader {

class RecentKeys {
 public:
  struct Write {
    uint64_t index = 0;
    std::string key;
  };
  struct Writes {
    std::deque<Write>::const_iterator first;
    std::deque<Write>::const_iterator limit;
    auto begin() const { return first; }
    auto end() const { return limit; }
  };

  explicit RecentKeys(const Clock& clock) : clock_(clock) {}

  // Takes each put and delete, in the order of the log.
  void Note(absl::string_view key, uint64_t index) {
    if (!collections_.empty()) Add(key, index);
  }
  // Follows the collection of `key`, and returns its position at the applied index.
  data::v1::ChangePosition Follow(absl::string_view key, uint64_t applied);
  // Returns the writes after `since`, among those of other collections, if they are known.
  std::optional<Writes> After(absl::string_view key, const data::v1::ChangePosition& since) const;
  // Follows the table of `key`, and returns its stamp. Two stamps are equal only if no key that
  // `counts` has been written between them.
  uint64_t StampOfTable(absl::string_view key, uint64_t applied,
                        absl::FunctionRef<bool(absl::string_view)> counts);

 private:
  struct Collection {
    uint64_t series = 0;
    uint64_t known_after = 0;  // all later writes are in `writes_`
    uint64_t asked_at = 0;     // the applied index at the latest query
  };

  void Add(absl::string_view key, uint64_t index);

  const Clock& clock_;
  std::map<std::string, Collection, std::less<>> collections_;  // by table and token, or table
  std::deque<Write> writes_;
  uint64_t bytes_ = 0;
  uint64_t last_series_ = 0;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_EXECUTION_RECENT_KEYS_H_

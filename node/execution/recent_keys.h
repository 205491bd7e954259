// RecentKeys remembers which keys the newest entries have written in the prefixes that clients
// follow, so that a reader of a prefix reads only its changes (Query.since).
//
// It is not replicated. A prefix is followed from the first query that asks, and gets a series that
// no other replica or later process uses. A position of another series, or one that has left the
// bounded memory, is unknown, and its client reads everything again.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_EXECUTION_RECENT_KEYS_H_
#define RINGLEADER_NODE_EXECUTION_RECENT_KEYS_H_

#include <cstdint>
#include <deque>
#include <list>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "common/env/clock.h"
#include "model/codec/key_prefix.h"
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
    if (!followed_.empty()) Add(key, index);
  }
  // Follows the prefix, and returns its position at the applied index.
  data::v1::ChangePosition Follow(const model::KeyPrefix& prefix, uint64_t applied);
  // Returns the writes of the prefix after `since`, among those of others, if they are known.
  std::optional<Writes> After(const model::KeyPrefix& prefix,
                              const data::v1::ChangePosition& since);

 private:
  struct Followed {
    uint64_t series = 0;
    uint64_t known_after = 0;  // all later writes are in `writes_`
    uint64_t written_at = 0;   // no later entry has written the prefix
    uint64_t asked_at = 0;     // the applied index at the latest query
    std::list<model::KeyPrefix>::iterator place = {};
  };

  void Add(absl::string_view key, uint64_t index);
  void DropOldestWrite();
  void Forget(std::list<model::KeyPrefix>::iterator prefix);

  const Clock& clock_;
  model::PrefixMap<Followed> followed_;
  std::list<model::KeyPrefix> by_use_;  // the one that was asked for last is at the end
  uint64_t followed_bytes_ = 0;
  std::deque<Write> writes_;
  uint64_t bytes_ = 0;
  uint64_t last_series_ = 0;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_EXECUTION_RECENT_KEYS_H_

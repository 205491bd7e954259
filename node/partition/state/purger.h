// Purger deletes the keys that no request can reach any more: those of retired tables and indexes,
// and those that a split has given to another partition. Each replica purges at its own pace,
// outside the log. It then has the store compact the ranges.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_STATE_PURGER_H_
#define RINGLEADER_NODE_PARTITION_STATE_PURGER_H_

#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "model/codec/key_codec.h"
#include "node/storage/store.h"

namespace ringleader {

class Purger {
 public:
  explicit Purger(Store& store) : store_(store) {}

  void Add(const std::vector<model::KeyRange>& ranges);
  // Like Add, but the ranges wait for EndPostponement.
  void Postpone(std::vector<model::KeyRange> ranges) { postponed_ = std::move(ranges); }
  void EndPostponement() { Add(std::exchange(postponed_, {})); }
  // Deletes up to `keys_max` keys, and stops after a key if `is_late`. Returns the work done, in
  // keys.
  absl::StatusOr<int> Step(
      int keys_max, absl::FunctionRef<bool()> is_late = [] { return false; });

  // Returns the number of calls whose ranges are not purged yet.
  size_t size() const { return jobs_.size() + (postponed_.empty() ? 0 : 1); }

 private:
  Store& store_;
  std::deque<std::vector<model::KeyRange>> jobs_;  // the last range of the first job is under way
  std::string purged_to_;                          // its key that was deleted last
  std::vector<model::KeyRange> postponed_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STATE_PURGER_H_

// The node-wide resources of the work that partition leaders do without a client's request:
// delivering index changes, backfilling indexes, expiring items, measuring tables, trimming streams
// and reaching the other partitions of a transaction. Thread-safe.
#ifndef RINGLEADER_NODE_INDEX_BACKGROUND_WORK_H_
#define RINGLEADER_NODE_INDEX_BACKGROUND_WORK_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "common/async/token_bucket.h"
#include "common/base/mutex.h"
#include "common/env/clock.h"
#include "common/metrics/counters.h"
#include "node/index/checked_time.h"
#include "node/index/progress_board.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader {

// WalkBudget limits the bytes per second that one kind of background work reads on a node.
class WalkBudget {
 public:
  // Each item counts as at least this many bytes, because small items cost time too.
  static constexpr uint64_t kItemBytesMin = 256;

  // `share_min` is the part of the rate that remains while the work yields.
  WalkBudget(const Clock& clock, uint64_t bytes_per_second, double share_min = 0.25)
      : clock_(clock),
        bytes_per_second_(static_cast<double>(bytes_per_second)),
        share_min_(share_min),
        bucket_(clock.Now()) {}

  // Returns true if a step may run. The step is charged afterwards, so the balance may become
  // negative.
  bool HasRoom();
  void Charge(uint64_t bytes);

  // Lowers the rate to a floor while more urgent work is waiting, and otherwise raises it again. It
  // is called about every 100 ms.
  void Adapt(bool yields);
  // Returns the present part of a full step or rate, at least 1.
  uint64_t Scaled(uint64_t full) const;

 private:
  const Clock& clock_;
  const double bytes_per_second_;
  const double share_min_;
  std::atomic<double> share_ = 1;
  Mutex mutex_;
  async::TokenBucket bucket_ ABSL_GUARDED_BY(mutex_);
};

struct BackgroundWork {
  // Called once, on any thread, with true if the request was acknowledged.
  // Unresponsive caches may serve pages from before the delivery for `cached_for`.
  using Delivered = absl::AnyInvocable<void(bool, Duration cached_for)>;

  using StepAnswered = absl::AnyInvocable<void(std::vector<data::v1::Response>)>;

  static constexpr uint64_t kPurgedKeysPerSecond = 200'000;
  static constexpr uint64_t kExpiredItemsPerSecond = 16'000;
  // Work that writes costs much more than a pass that only reads, so its floor is lower.
  static constexpr double kWritingShareMin = 1.0 / 16;

  BackgroundWork(const Clock& clock, uint64_t walk_bytes_per_second)
      : time(clock),
        budget(clock, walk_bytes_per_second),
        backfill_budget(clock, walk_bytes_per_second, kWritingShareMin),
        trim_budget(clock, walk_bytes_per_second, kWritingShareMin),
        expiry_budget(clock, kExpiredItemsPerSecond, kWritingShareMin),
        purge_budget(clock, kPurgedKeysPerSecond, kWritingShareMin) {}

  // Sends a DeliverIndex request to the partition that owns its keys.
  std::function<void(data::v1::Request, Delivered)> deliver;
  // Returns the first token of every partition, or null without a cluster map.
  std::function<std::shared_ptr<const std::vector<uint64_t>>()> destinations;
  // Sends a serialized TransactionStep to the partitions that own its keys, or to its home if it
  // has none, and calls back on any thread with one response for each of them.
  std::function<void(std::string step, Duration timeout, StepAnswered)> send_step;
  // Makes the node report to the metadata leader before the next period. Any thread may call it.
  std::function<void()> report_soon = [] {};
  CheckedTime time;
  WalkBudget budget;
  WalkBudget backfill_budget;
  WalkBudget trim_budget;
  WalkBudget expiry_budget;  // counts deletes
  WalkBudget purge_budget;   // counts keys
  ProgressBoard board;
  StripedCounter expired_items;
  StripedCounter evicted_items;
  StripedCounter delivered_changes;
  StripedCounter transactions_committed;
  StripedCounter transactions_canceled;  // for another reason than a conflict
  StripedCounter transactions_conflicted;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_INDEX_BACKGROUND_WORK_H_

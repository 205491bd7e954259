// The node-wide resources of the work that partition leaders do without a client's request:
// delivering index changes, backfilling indexes, expiring items, measuring tables, trimming streams
// and reaching the other partitions of a transaction. Thread-safe.
#ifndef RINGLEADER_NODE_BACKGROUND_BACKGROUND_WORK_H_
#define RINGLEADER_NODE_BACKGROUND_BACKGROUND_WORK_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "common/env/clock.h"
#include "common/metrics/counters.h"
#include "node/background/checked_time.h"
#include "node/background/leader_statistics.h"
#include "node/background/receipt_totals.h"
#include "node/background/scheduler.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader {

struct BackgroundWork {
  // Called once, on any thread, with true if the request was acknowledged.
  // Unresponsive caches may serve pages from before the delivery for `cached_for`.
  using Delivered = absl::AnyInvocable<void(bool, Duration cached_for)>;

  using StepAnswered = absl::AnyInvocable<void(std::vector<data::v1::Response>)>;

  BackgroundWork(const Clock& clock, uint64_t walk_bytes_per_second)
      : time(clock), scheduler(clock, walk_bytes_per_second) {}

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
  BackgroundScheduler scheduler;
  LeaderStatistics statistics;
  ReceiptTotals receipts;
  StripedCounter expired_items;
  StripedCounter evicted_items;
  StripedCounter delivered_changes;
  StripedCounter transactions_committed;
  StripedCounter transactions_canceled;  // for another reason than a conflict
  StripedCounter transactions_conflicted;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_BACKGROUND_BACKGROUND_WORK_H_

// TableQueues has the FairQueue of each applier of a node, and sums up their load: the requests and
// the time of each table, the pressure on background work, and the table that causes an overload.
//
// Thread-safe. It outlives the appliers, and the responses to the requests that it tracks.
#ifndef RINGLEADER_NODE_PARTITION_QUEUE_TABLE_QUEUES_H_
#define RINGLEADER_NODE_PARTITION_QUEUE_TABLE_QUEUES_H_

#include <atomic>
#include <cstdint>
#include <map>

#include "common/base/mutex.h"
#include "node/partition/queue/fair_queue.h"

namespace ringleader {

struct TableQueueOptions {
  // Background work yields if tasks wait for the appliers longer than this on average.
  Duration delay_target = std::chrono::microseconds(500);
  FairQueueOptions fair;
};

// Returns the table in whose queue a request waits. Returns 0 for one that others may wait for: a
// request between nodes, or a step of a Redis transaction that has reserved keys.
uint64_t QueuedTableOf(const data::v1::Request& request, const Registry& registry);

class TableQueues {
 public:
  struct Counts {
    uint64_t reads = 0;
    uint64_t writes = 0;
    uint64_t throttled = 0;
    Duration time{0};
  };
  struct Load {
    std::map<uint64_t, Counts> tables;
    uint64_t overloaded_by = 0;  // the table with the most time, if requests have waited throughout
  };

  TableQueues(const TableQueueOptions& options, const Clock& clock)
      : options_(options), clock_(clock) {}

  FairQueue& Of(Executor& applier);

  // Counts a client's request when it is answered.
  void Track(uint64_t table, PendingRequest& pending);
  void CountRead(uint64_t table);
  // Records how long a task has waited for an applier.
  void NoteDelay(Duration delay);
  // Returns true if clients are using the node, and tasks have waited for its appliers since the
  // last call. `elapsed` is that time, about 100 ms.
  bool Maintain(Duration elapsed);
  // Takes how far the node's flushes and compactions lag, from 0 to 1.
  void set_write_debt(double debt) { write_debt_ = debt; }
  // Returns how far bulk work should yield, from 0 to 1. It rises quickly while Maintain returns
  // true, and falls slowly otherwise.
  double pressure() const { return pressure_; }
  // Returns the load since the last call.
  Load TakeLoad();

 private:
  Counts& CountsOf(uint64_t table) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const TableQueueOptions options_;
  const Clock& clock_;
  std::atomic<double> pressure_ = 0;
  std::atomic<double> write_debt_ = 0;
  std::atomic<uint64_t> overloaded_by_ = 0;
  Mutex mutex_;
  std::map<Executor*, FairQueue> queues_ ABSL_GUARDED_BY(mutex_);
  std::map<uint64_t, Counts> counts_ ABSL_GUARDED_BY(mutex_);
  Duration in_use_for_ ABSL_GUARDED_BY(mutex_){0};
  Duration delay_sum_ ABSL_GUARDED_BY(mutex_){0};
  int64_t delays_ ABSL_GUARDED_BY(mutex_) = 0;
  bool is_overloaded_ ABSL_GUARDED_BY(mutex_) = false;  // since Maintain
  // The periods of Maintain with an overload, minus those without, since TakeLoad.
  int overload_balance_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_QUEUE_TABLE_QUEUES_H_

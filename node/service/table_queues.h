// TableQueues keeps one busy table from delaying the others on a node (docs/operations/scaling.md).
//
// Each table has a window: the number of its requests that may be with the partitions at once.
// Further requests wait here, where they cost nothing and delay nobody else. The window is normally
// unlimited. It shrinks while tasks wait for the appliers and a much quieter table is in use. A
// table's requests are refused, with a retry hint, once they would wait longer than `wait_max`.
//
// Thread-safe. It outlives the responses to the requests that it has passed on.
#ifndef RINGLEADER_NODE_SERVICE_TABLE_QUEUES_H_
#define RINGLEADER_NODE_SERVICE_TABLE_QUEUES_H_

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "common/base/mutex.h"
#include "common/env/executor.h"
#include "node/partition/state/partition_place.h"

namespace ringleader {

struct TableQueueOptions {
  // The appliers are overloaded if tasks wait for them longer than this on average.
  Duration delay_target = std::chrono::microseconds(500);
  // Writes stay in the window while the log is synced, so a small one leaves the appliers idle.
  uint64_t window_min = 128;
  Duration wait_max = std::chrono::seconds(1);
  // With an unlimited window, a table may have this many unanswered requests at any rate.
  uint64_t unanswered_min = 8192;
};

inline bool IsClientWrite(const data::v1::Request& request) {
  return request.has_put() || request.has_update() || request.has_delete_() ||
         request.has_transact_write();
}

class TableQueues {
 public:
  using PassOn = std::function<void(std::vector<PendingRequest>)>;
  struct Counts {
    uint64_t reads = 0;
    uint64_t writes = 0;
    uint64_t throttled = 0;
  };

  // `pass_on` receives the requests that have waited, as a task of `executor`.
  TableQueues(const TableQueueOptions& options, Executor& executor, PassOn pass_on)
      : options_(options), executor_(executor), pass_on_(std::move(pass_on)) {}

  // Returns true if the request may go to its partition now. Otherwise it is taken or answered.
  bool Enter(uint64_t table, PendingRequest& pending);
  // Counts a read that did not enter a queue.
  void CountRead(uint64_t table);
  // Records how long a task has waited for an applier.
  void NoteDelay(Duration delay);
  // Adapts the windows. `elapsed` is the time since the last call, about 100 ms. Returns true if
  // clients are using the node and its appliers were overloaded in that time.
  bool Maintain(Duration elapsed);
  // Returns how far bulk work should yield, from 0 to 1. It rises quickly while Maintain returns
  // true, and falls slowly otherwise.
  double pressure() const { return pressure_; }
  // Returns the requests that were answered since the last call, by table.
  std::map<uint64_t, Counts> TakeCounts();

 private:
  struct Table {
    uint64_t window = UINT64_MAX;
    uint64_t running = 0;
    std::deque<PendingRequest> waiting;
    uint64_t peak = 0;       // of the unanswered requests since Maintain
    uint64_t completed = 0;  // since Maintain
    double rate = 0;         // completions per second
    Duration idle{0};
    Counts counts;

    uint64_t unanswered() const { return running + waiting.size(); }
  };

  Duration JobPagePause(uint64_t table, uint32_t items);
  bool EnterJobScan(uint64_t table, PendingRequest& pending);
  Table& TableOf(uint64_t id) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  uint64_t RoomOf(const Table& table) const;
  void Left(Table& table, bool is_write, data::v1::Error error);
  void Release(Table& table) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const TableQueueOptions options_;
  Executor& executor_;
  const PassOn pass_on_;
  std::atomic<double> pressure_ = 0;
  Mutex mutex_;
  std::map<uint64_t, Table> tables_ ABSL_GUARDED_BY(mutex_);  // one with requests is never erased
  Duration delay_sum_ ABSL_GUARDED_BY(mutex_){0};
  int64_t delays_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_SERVICE_TABLE_QUEUES_H_

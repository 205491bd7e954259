// FairQueue divides the time of one applier among the tables (node/scheduling.md).
//
// The applier evaluates requests in slices, and runs its other tasks between them. A request runs
// at once while the slice has time left. Otherwise it waits in the lane of its table and kind. The
// next slice serves the table that has used the least time, and within it the lane that has.
// A lane that stays occupied refuses its old requests (Nichols and Jacobson, "Controlling Queue
// Delay", 2012).
//
// Invariants:
//   1. Each submitted request is evaluated or refused, exactly once.
//   2. The requests of a lane are evaluated in the order of their arrival.
//   3. While a request waits, a slice or a timer is posted.
//
// Threads: the applier, which stops before the queue is destroyed.
#ifndef RINGLEADER_NODE_PARTITION_QUEUE_FAIR_QUEUE_H_
#define RINGLEADER_NODE_PARTITION_QUEUE_FAIR_QUEUE_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "client/protocol/request_kind.h"
#include "common/env/executor.h"
#include "node/partition/state/admitted_requests.h"

namespace ringleader {

struct FairQueueOptions {
  Duration slice = std::chrono::milliseconds(2);
  // A lane that has not been empty for `burst_max` refuses the requests that are older than
  // `wait_max`. It keeps `kept_min` of them, so that a few callers only slow down.
  Duration burst_max = std::chrono::milliseconds(500);
  Duration wait_max = std::chrono::milliseconds(100);
  size_t kept_min = 32;
  // A gateway waits 500 ms for a fill, and then repeats the read.
  Duration fill_wait_max = std::chrono::milliseconds(300);
  // For the simulator, whose tasks take no time: the cost of a request, and of each 4 KiB read.
  Duration modelled_cost{0};
};

class FairQueue {
 public:
  // A Source evaluates the reads or the writes of one partition.
  class Source {
   public:
    virtual ~Source() = default;
    // Returns the bytes that it has read.
    virtual uint64_t Evaluate(WaitingRequest& request) = 0;
    virtual void Refuse(WaitingRequest& request, const data::v1::Response& why) = 0;
    // A source of writes may take none for a while. It calls Wake afterwards.
    virtual bool IsBlocked() const { return false; }
    // Follows the evaluation of requests that have waited.
    virtual void EndSlice() {}
  };
  // Receives the time of each table after a slice, and whether a lane has been overloaded in it.
  using Report = std::function<void(const std::map<uint64_t, Duration>&, bool is_overloaded)>;

  FairQueue(const FairQueueOptions& options, const Clock& clock, Executor& applier, Report report)
      : options_(options), clock_(clock), applier_(applier), report_(std::move(report)) {}

  // Evaluates the request now or later, or refuses it. The table 0 never waits.
  void Submit(Source& source, uint64_t table, uint64_t partition, WaitingRequest request);
  // Runs `grant`, which returns the bytes that it has read, unless the table has used up its time
  // for that. A grant cannot wait, because it must keep its place among its session's messages.
  void GrantIfTimeLeft(uint64_t table, absl::FunctionRef<uint64_t()> grant);
  void Wake();
  // Refuses the waiting requests of a source, which must call this before it ends.
  void Drop(Source& source, const data::v1::Response& why);

 private:
  struct Entry {
    WaitingRequest request;
    Source* source = nullptr;
    Instant queued;
  };
  struct Lane {
    std::deque<Entry> entries;
    Duration used{0};
    Instant occupied;  // since when it has not been empty

    bool IsReady() const { return !entries.empty() && !entries.front().source->IsBlocked(); }
  };
  // Whether they are fills, their kind, and the partition of writes.
  using LaneKey = std::tuple<bool, client::RequestKind, uint64_t>;
  struct Table {
    std::map<LaneKey, Lane> lanes;
    Duration used{0};
    Duration lanes_level{0};  // like `level_`

    // Returns the ready lane that has used the least time, or null.
    Lane* NextLane();
  };

  bool HasWaiting(uint64_t table, const LaneKey& key) const;
  Duration Charge(uint64_t table, absl::FunctionRef<uint64_t()> work);
  void PostSlice();
  void PostTimer();
  void RunSlice();
  void RunTurn(uint64_t id, Table& table, Lane& lane, std::vector<Source*>& sources);
  void Sweep();
  void Shed(Lane& lane, const Instant& now);

  const FairQueueOptions options_;
  const Clock& clock_;
  Executor& applier_;
  const Report report_;
  std::map<uint64_t, Table> tables_;  // those that wait, or that have used more than `level_`
  size_t waiting_ = 0;
  // The used time of the table that was served last. An idle table saves up no time below it.
  Duration level_{0};
  bool is_slice_posted_ = false;
  bool is_timer_posted_ = false;
  // The following describe the present slice.
  Duration spent_{0};
  Duration modelled_{0};
  std::map<uint64_t, Duration> spent_by_table_;
  std::map<uint64_t, Duration> spent_on_grants_;
  bool is_overloaded_ = false;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_QUEUE_FAIR_QUEUE_H_

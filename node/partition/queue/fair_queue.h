// FairQueue divides the time of one applier among the tables (docs/overload.md).
//
// The applier evaluates requests in slices, and runs its other tasks between them. A request runs
// at once while the slice has time left. Otherwise it waits in the lane of its table and kind. The
// next slice serves the table that has used the least time, and within it the lane that has.
// Each lane is a StandingQueue. While compactions lag, a table's writes also wait in their lanes
// for its WriteBudget.
//
// A request whose records are not in memory is parked while the ReadPool loads them, and then goes
// first in its lane. A lane parks only so many, so a saturated disk makes it refuse requests too.
//
// Invariants:
//   1. Each submitted request is evaluated or refused, exactly once.
//   2. The requests of a lane are evaluated or parked in the order of their arrival. A write
//      never overtakes a parked write of the same key.
//   3. While a request waits, a slice or a timer is posted.
//
// Threads: the applier, which stops before the queue is destroyed.
#ifndef RINGLEADER_NODE_PARTITION_QUEUE_FAIR_QUEUE_H_
#define RINGLEADER_NODE_PARTITION_QUEUE_FAIR_QUEUE_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "client/protocol/request_kind.h"
#include "common/env/executor.h"
#include "common/flow/standing_queue.h"
#include "node/partition/queue/write_budget.h"
#include "node/partition/queue/write_order.h"
#include "node/partition/state/admitted_requests.h"

namespace ringleader {

struct FairQueueOptions {
  Duration slice = std::chrono::milliseconds(2);
  flow::QueueRule lane{.burst_max = std::chrono::milliseconds(500),
                       .wait_max = std::chrono::milliseconds(100),
                       .kept_min = 32};
  // Compactions that lag slow no table below this.
  uint64_t write_bytes_per_second_min = 256 << 10;
  // A gateway waits 500 ms for a fill, and then repeats the read.
  Duration fill_wait_max = std::chrono::milliseconds(300);
  // For the simulator, whose tasks take no time: the cost of a request, and of each 4 KiB read.
  Duration modelled_cost{0};
};

// The time that a partition's requests have taken, apart from the scans of jobs.
struct RequestTimes {
  Duration evaluated{0};
  Duration parked{0};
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
    // Returns the state that its requests read. Null: they are never parked.
    virtual const PartitionState* state() const { return nullptr; }
    // A source of writes may take none for a while. It calls Wake afterwards.
    virtual bool IsBlocked() const { return false; }
    // Follows the evaluation of requests that have waited.
    virtual void EndSlice() {}

    // Returns the times since the last call.
    RequestTimes TakeTimes() { return std::exchange(times_, {}); }

   private:
    friend class FairQueue;
    RequestTimes times_;
  };
  // Receives the time of each table after a slice, and whether a lane has been overloaded in it.
  using Report = std::function<void(const std::map<uint64_t, Duration>&, bool is_overloaded)>;

  // `debt` tells how far the node's compactions lag, from 0 to 1.
  FairQueue(const FairQueueOptions& options, const Clock& clock, Executor& applier,
            const std::atomic<double>& debt, Report report)
      : options_(options),
        clock_(clock),
        applier_(applier),
        debt_(debt),
        report_(std::move(report)) {}

  // Evaluates the request now or later, or refuses it. The table 0 never waits.
  void Submit(Source& source, uint64_t table, uint64_t partition, WaitingRequest&& request);
  // Runs `grant`, which returns the bytes that it has read, unless the table has used up its time
  // for that. A grant cannot wait, because it must keep its place among its session's messages.
  void GrantIfTimeLeft(Source& source, uint64_t table, absl::FunctionRef<uint64_t()> grant);
  void Wake();
  // Refuses the waiting requests of a source, which must call this before it ends.
  void Drop(Source& source, const data::v1::Response& why);

 private:
  // Whether they are fills, their kind, and the partition of writes or the form of queries.
  using LaneKey = std::tuple<bool, client::RequestKind, uint64_t>;
  struct Entry {
    WaitingRequest request;
    Source* source = nullptr;
    LaneKey lane;
  };
  // The bound on parked requests. All forms of a table's queries share one.
  struct Parking {
    size_t parked = 0;
    size_t parked_max = SIZE_MAX;

    bool IsFull() const { return parked >= parked_max; }
  };
  struct Lane {
    Lane(const flow::QueueRule& rule, Parking& shared) : entries(rule), parking(shared) {}

    flow::StandingQueue<Entry> entries;
    Parking& parking;
    Duration used{0};
    bool is_over_budget = false;
    size_t parked = 0;
    std::map<uint64_t, Source*> loaded;  // the parked requests that may go on, by id

    bool IsReady() const;
  };
  struct Table {
    std::map<LaneKey, Parking> parkings;
    std::map<LaneKey, Lane> lanes;
    uint64_t write_bytes = 0;  // in the `entries` of its lanes
    Duration used{0};
    Duration lanes_level{0};  // like `level_`

    // Returns the ready lane that has used the least time, or null.
    Lane* NextLane();
  };
  // A refused fill keeps its place until its load has ended, which bounds the pool's queue.
  class AnsweredRequests final : public Source {
    uint64_t Evaluate(WaitingRequest& /*request*/) override { return 0; }
    void Refuse(WaitingRequest& /*request*/, const data::v1::Response& /*why*/) override {}
  };
  struct Parked {
    Entry entry;
    Lane* lane = nullptr;  // Sweep keeps a lane that has parked requests
    WriteOrder::Keys written;
    Instant since;
    bool is_loaded = false;
  };

  static LaneKey ParkingKey(LaneKey key);
  static uint64_t WriteBytes(const Entry& entry);
  bool HasWaiting(uint64_t table, const LaneKey& key) const;
  bool HasBacklogOfWrites(uint64_t table) const;
  bool HasWaitingFills(uint64_t table) const;
  bool IsOverBudget(uint64_t table, const LaneKey& key) const;
  Duration Run(Entry& entry, uint64_t table, bool may_park);
  Duration Charge(uint64_t table, absl::FunctionRef<uint64_t()> work);
  Lane& JoinLane(uint64_t table, const LaneKey& key);
  uint64_t EvaluateOrPark(Entry& entry, uint64_t table);
  void MarkLoaded(uint64_t id);
  Entry Unpark(uint64_t id);
  void ExpireParked(const Instant& now);
  void PostSlice();
  void PostTimer();
  void RunSlice();
  void RunTurn(uint64_t id, Table& table, Lane& lane, std::vector<Source*>& sources);
  void Sweep();
  void Shed(Table& table, Lane& lane, const Instant& now);

  const FairQueueOptions options_;
  const Clock& clock_;
  Executor& applier_;
  const std::atomic<double>& debt_;
  const Report report_;
  WriteBudget budget_{options_.write_bytes_per_second_min, clock_.Now()};
  std::map<uint64_t, Table> tables_;  // those that wait, or that have used more than `level_`
  size_t waiting_ = 0;                // including the parked requests
  std::map<uint64_t, Parked> parked_;
  uint64_t last_parked_ = 0;
  AnsweredRequests answered_;
  WriteOrder write_order_;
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

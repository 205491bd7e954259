// IndexSender delivers a partition's queued global index changes during one term
// (node/indexes.md).
//
// Invariants
//   1. Only applied changes are sent. DeliveryLanes keeps their order for each destination.
//   2. A record is deleted from the queue only after it was acknowledged. A new leader starts at
//      the oldest record.
//
// It also delays the responses of writes until their changes are delivered, for at most
// `index_wait`.
#ifndef RINGLEADER_NODE_PARTITION_BACKGROUND_INDEX_SENDER_H_
#define RINGLEADER_NODE_PARTITION_BACKGROUND_INDEX_SENDER_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <vector>

#include "node/index/delivery_lanes.h"
#include "node/partition/background/background_task.h"
#include "node/partition/write/write_pipeline.h"

namespace ringleader {

class IndexSender : public BackgroundTask {
 public:
  // `make_poster` is that of LeaderParts. `on_delivered` is called when there may be more to send,
  // and must call Send.
  IndexSender(const ReplicaContext& context, WritePipeline& pipeline,
              std::function<std::function<void(Task)>()> make_poster,
              std::function<void()> on_delivered)
      : BackgroundTask(context),
        pipeline_(pipeline),
        make_poster_(std::move(make_poster)),
        on_delivered_(std::move(on_delivered)) {}
  // Sends the delayed responses: their writes are committed.
  ~IndexSender() override;
  IndexSender(const IndexSender&) = delete;
  IndexSender& operator=(const IndexSender&) = delete;

  // Takes the outcomes out of an applied batch whose responses have to wait.
  void DelayResponses(Batch& batch);
  // Reads on in the queue, and sends what the destinations can take.
  void Send();

  // Returns the sequence up to which all changes are delivered.
  uint64_t delivered() const { return delivered_; }
  bool IsBacklogFull() const {
    return backlog_bytes_ > context_.place.options.index_backlog_bytes_max;
  }
  // Returns the response for a write that has to wait because the backlog is full.
  data::v1::Response BacklogFull() const {
    return context_.requests.Throttled(
        "the table's global indexes lag too far behind; check that all partitions are available");
  }
  // Returns the age of the oldest undelivered change.
  Duration Lag() const;

 private:
  struct Delayed {
    WriteOutcome outcome;
    uint64_t sequence = 0;
    Instant since;
    int64_t lanes_since_us = 0;  // it does not wait for a lane with an older change
    Duration cached_for{0};  // from `since`: a cache may still serve the index without this write
  };

  // Repeats failed deliveries, ends waits that are too long, and deletes delivered records.
  absl::Status Advance() override;
  absl::Status Read(const std::optional<DeliveryLanes::Span>& span);
  void Answered(const DeliveryLanes::Ticket& ticket, bool is_acknowledged, Duration cached_for);
  void ContinueSoon();
  void Release();
  void Trim();

  WritePipeline& pipeline_;
  const std::function<std::function<void(Task)>()> make_poster_;
  const std::function<void()> on_delivered_;

  uint64_t delivered_ = 0;
  DeliveryLanes lanes_{context_.group};
  int64_t unread_since_us_ = INT64_MAX;  // of the records that the last read has left
  bool continues_ = false;
  std::deque<uint64_t> to_trim_;  // sequences that were read and are still stored
  std::deque<Delayed> delayed_;
  std::vector<Delayed> delivered_writes_;  // they wait only for `cached_for`
  uint64_t backlog_bytes_ = 0;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_BACKGROUND_INDEX_SENDER_H_

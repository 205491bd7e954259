// Delivery reads the stream of one trigger and calls its target (jobs/runner.md). A cursor
// is the position of one key group in one shard. Without parallel batches there is one group.
//
// Invariants:
//   1. A cursor has at most one read, call or wait in progress.
//   2. A cursor passes a record only when the target has accepted it, when the cursor does not
//      select it, or when it is counted as lost and noted in the dead-letter table.
//   3. A group has a cursor in a child only once it is done with the parent.
//   4. Only the cursors that have one of the `turns_max_` turns hold records. The others read them
//      again.
//   5. No call starts while this process has a call of an earlier Delivery of the trigger.
//
// Threads: everything runs on the router's executor. Destroying the object abandons its calls.
#ifndef RINGLEADER_JOBS_TRIGGERS_DELIVERY_H_
#define RINGLEADER_JOBS_TRIGGERS_DELIVERY_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/routing/router.h"
#include "jobs/triggers/event.h"
#include "jobs/triggers/event_filter.h"
#include "jobs/triggers/mailbox.h"
#include "jobs/triggers/stream_watcher.h"

namespace ringleader::triggers {

// Everything that deliveries share. It outlives them.
struct DeliveryContext {
  Executor& executor;
  std::shared_ptr<Mailbox> mailbox;
  client::Router& router;
  StreamWatcher& streams;
  TriggerTargets& targets;
  // By the router's clock. Later, this coordinator may have been deposed, and starts no call.
  Duration leads_until{0};
  int64_t confirmed_us = 0;               // a time of day that has passed by several clocks
  int64_t now_us = 0;                     // the time of day at the last read of the metadata
  std::map<std::string, int> calls = {};  // in progress, by trigger; no entry is 0
  std::string region = {};                // of the cluster, if it has one
};

class Delivery : public std::enable_shared_from_this<Delivery> {
 public:
  Delivery(DeliveryContext& context, const v1::StoredTrigger& trigger);
  void Start();

  v1::TriggerProgress Progress() const;
  // Returns the progress without the positions.
  const v1::TriggerProgress& counts() const { return progress_; }
  // Returns false if the progress is the same as at the previous call.
  bool TakeActivity() { return std::exchange(was_active_, false); }
  bool HasEnded() const { return cursors_.empty(); }
  // Returns the age of the oldest record that waits, or the longest time without news of a shard.
  Duration Lag() const;
  // Returns the longest time for which a cursor has neither advanced nor been found at the end.
  Duration Stall() const;
  bool IsRetrying() const;

 private:
  using CursorId = std::pair<uint64_t, uint32_t>;  // the shard and the key group

  struct Cursor {
    v1::TriggerProgress::Shard position;
    Duration advanced{0};  // these times are by the router's clock
    std::optional<Duration> window_end = {};
    int64_t waiting_us = 0;     // the time of its oldest known record; 0: none
    uint32_t page_records = 0;  // of its next read; it adapts to the share that is selected
    ChangeRecords batch = {};   // during its turn
    uint64_t after_batch = 0;   // the position once the batch is done
    bool is_at_end = false;     // the shard is open, and had no record from `after_batch` on
    uint64_t batch_last = 0;    // the last record of a failed batch, so that retries do not grow
    uint32_t failed_calls = 0;  // of that batch, as far as the handler may have seen them
    int failures = 0;           // of any kind, in a row

    CursorId id() const { return {position.id(), position.key_group()}; }
    // Leaves the records from `records` on to a later batch.
    void Shorten(int records);
  };

  // Returns a callback for any thread, which runs `step` on the executor if the object exists.
  template <typename Result>
  auto Then(const Cursor& cursor, void (Delivery::*step)(Cursor&, Result));
  void Open(const v1::TriggerProgress::Shard& position);
  void StartTurns();
  // Ends the cursor's turn, and queues its next one after `pause`.
  void EndTurn(Cursor& cursor, Duration pause);
  void Retry(Cursor& cursor, absl::string_view error);
  void Advance(Cursor& cursor, uint64_t next);
  // Advances the cursor behind its batch, and ends its turn.
  void Pass(Cursor& cursor);
  void Watch(const Cursor& cursor);
  void TakePage(Cursor& cursor, data::v1::Response response);
  void TakeClosedShard(Cursor& cursor, bool has_split);
  // Moves the records that are for the target into the batch.
  absl::Status Select(Cursor& cursor, data::v1::Changes& changes) const;
  // Returns how many records at the start of the batch are too old.
  int AgedRecords(const Cursor& cursor) const;
  bool MayCall();
  void Send(Cursor& cursor);
  void TakeAnswer(Cursor& cursor, absl::StatusOr<std::string> answer);
  // Passes the batch without delivering it. An empty batch stands for a gap.
  void GiveUp(Cursor& cursor, absl::string_view reason);
  void CountLoss(Cursor& cursor, absl::Status noted);
  void SetError(absl::string_view error);
  client::RecordOrigin OriginOf(const Cursor& cursor) const;

  DeliveryContext& context_;
  const v1::TriggerDefinition definition_;
  const v1::Stream stream_;
  const client::RecordOrigin origin_;  // without a shard
  const absl::StatusOr<EventFilter> filter_;
  const uint32_t groups_;
  const uint32_t turns_max_;
  v1::TriggerProgress progress_;  // its shards move to `cursors_` at the start
  std::map<CursorId, Cursor> cursors_;
  std::deque<CursorId> ready_;
  uint32_t turns_ = 0;
  bool has_called_ = false;
  bool was_active_ = false;
};

}  // namespace ringleader::triggers

#endif  // RINGLEADER_JOBS_TRIGGERS_DELIVERY_H_

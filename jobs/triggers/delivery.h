// Delivery reads some shards of one trigger and calls its target (jobs/runner.md). A cursor
// is the position of one key group in one shard. Without parallel batches there is one group.
//
// Invariants:
//   1. A cursor has at most one read, call or wait in progress.
//   2. A cursor passes a record only when the target has accepted it, when the cursor does not
//      select it, or when it is counted as lost and noted in the dead-letter table.
//   3. A group has a cursor in a child only once it is done with the parent.
//   4. Only the cursors that have a turn hold records. The others read them
//      again.
//   5. A call starts only while the worker may call.
//
// Threads: the runtime's executor.
#ifndef RINGLEADER_JOBS_TRIGGERS_DELIVERY_H_
#define RINGLEADER_JOBS_TRIGGERS_DELIVERY_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/routing/reads/stream_follower.h"
#include "common/async/backoff.h"
#include "jobs/runner/worker.h"
#include "jobs/triggers/event.h"
#include "jobs/triggers/event_filter.h"

namespace ringleader::triggers {

class Delivery : public jobs::Work {
 public:
  Delivery(const jobs::WorkContext& context, TriggerTargets& targets,
           const v1::DeliveryDefinition& part, v1::TriggerProgress progress);
  ~Delivery() override;

  v1::WorkReport Report(bool needs_state) override;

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
    std::set<uint64_t> accepted = {};  // its records that were accepted after a failed one
    async::Backoff backoff{std::chrono::milliseconds(100), std::chrono::milliseconds(6400)};
    bool is_busy = false;

    CursorId id() const { return {position.id(), position.key_group()}; }
    // Leaves the records from `records` on to a later batch.
    void Shorten(int records);
    // Removes the marked records from the batch, and returns their number.
    int TakeAccepted(const std::vector<bool>& is_accepted);
  };

  // What a cursor does after its turn.
  struct Next {
    enum Kind : uint8_t { kRead, kWatch, kEnd };
    Kind kind = kRead;
    Duration pause{0};
  };

  void Open(const v1::TriggerProgress::Shard& position);
  async::Task<> Follow(Cursor& cursor);
  async::Task<Next> TakeTurn(Cursor& cursor);
  Next Retry(Cursor& cursor, absl::string_view error);
  void Advance(Cursor& cursor, uint64_t next);
  // Advances the cursor behind its batch.
  Next Pass(Cursor& cursor);
  Next TakeClosedShard(Cursor& cursor, const client::ShardStep& step);
  // Returns the pause if the batch may not be sent yet. The read has asked for `asked` records.
  std::optional<Duration> HoldBack(Cursor& cursor, uint32_t asked) const;
  // Moves the records that are for the target into the batch.
  absl::Status Select(Cursor& cursor, data::v1::Changes& changes) const;
  // Returns how many records at the start of the batch are too old.
  int AgedRecords(const Cursor& cursor) const;
  async::Task<Next> Send(Cursor& cursor);
  // Passes the batch without delivering it. An empty batch stands for a gap.
  async::Task<Next> GiveUp(Cursor& cursor, std::string reason);
  void SetError(absl::string_view error);
  dynamodb::RecordOrigin OriginOf(const Cursor& cursor) const;

  const jobs::WorkContext& context_;
  jobs::Runtime& runtime_;
  TriggerTargets& targets_;
  const v1::TriggerDefinition definition_;
  const v1::Stream stream_;
  const dynamodb::RecordOrigin origin_;  // without a shard
  const absl::StatusOr<EventFilter> filter_;
  const uint32_t groups_;
  const uint32_t calls_max_;
  v1::TriggerProgress progress_;  // its shards move to `cursors_` at the start
  std::map<CursorId, Cursor> cursors_;
  uint32_t calls_ = 0;
  uint64_t read_records_ = 0;
  bool was_active_ = false;
  async::Semaphore turns_;
  async::Scope scope_;
};

}  // namespace ringleader::triggers

#endif  // RINGLEADER_JOBS_TRIGGERS_DELIVERY_H_

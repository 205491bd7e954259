// Delivery reads the stream of one trigger and calls its target (docs/internals/jobs.md).
//
// Invariants:
//   1. A shard has at most one read or call in progress.
//   2. A shard's position passes a record only when the target has accepted it, when it precedes
//      the starting time, or when it is counted as lost.
//   3. A child's position exists only once its parent is done.
//   4. At most kTurnsMax shards hold records. A shard that waits holds none, and reads them again.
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
#include <vector>

#include "client/routing/router.h"
#include "jobs/triggers/event.h"
#include "jobs/triggers/mailbox.h"

namespace ringleader::triggers {

// Everything that deliveries share. It outlives them.
struct DeliveryContext {
  Executor& executor;
  std::shared_ptr<Mailbox> mailbox;
  client::Router& router;
  TriggerTargets& targets;
  // By the router's clock. Later, this coordinator may have been deposed, and starts no call.
  Duration leads_until{0};
  int64_t confirmed_us = 0;  // a time of day that has passed by several clocks
  int64_t now_us = 0;        // the time of day at the last read of the metadata
};

// Returns a request that reads the shard from its position.
data::v1::Request ShardRead(const v1::Stream& stream, const v1::TriggerProgress::Shard& shard);

class Delivery : public std::enable_shared_from_this<Delivery> {
 public:
  static constexpr int kTurnsMax = 16;

  Delivery(DeliveryContext& context, const v1::StoredTrigger& trigger);
  void Start();

  v1::TriggerProgress Progress() const;
  // Returns the age of the oldest record that waits, or the longest time without a read.
  Duration Lag() const;
  // Returns the longest time for which a shard has neither advanced nor been found empty.
  Duration Stall() const;
  bool IsRetrying() const;

 private:
  struct Shard {
    v1::TriggerProgress::Shard position;
    Duration advanced{0};  // these times are by the router's clock
    Duration active{0};    // when it last had records
    std::optional<Duration> window_end = {};
    int64_t waiting_us = 0;     // the time of its oldest known record; 0: none
    uint64_t batch_last = 0;    // the last record of a failed batch, so that retries do not grow
    uint32_t failed_calls = 0;  // of that batch, as far as the handler may have seen them
    int failures = 0;           // of any kind, in a row
  };

  void Open(const v1::TriggerProgress::Shard& position);
  void StartTurns();
  // Ends the shard's turn, and queues its next one after `pause`.
  void EndTurn(uint64_t shard, Duration pause);
  void Retry(Shard& shard, absl::string_view error);
  void Advance(Shard& shard, uint64_t next);
  void TakePage(Shard& shard, data::v1::Response response);
  void TakeEmptyPage(Shard& shard, const data::v1::Changes& changes);
  // Passes the leading records that are too early or too old. Returns false if there are none.
  bool SkipRecords(Shard& shard, const ChangeRecords& records);
  void Send(Shard& shard, const ChangeRecords& records);
  void TakeAnswer(Shard& shard, const std::vector<uint64_t>& sequences,
                  const absl::StatusOr<std::string>& answer);
  void Discard(size_t records);

  DeliveryContext& context_;
  const v1::TriggerDefinition definition_;
  const v1::Stream stream_;
  v1::TriggerProgress progress_;  // its shards move to `shards_` at the start
  std::map<uint64_t, Shard> shards_;
  std::deque<uint64_t> ready_;
  int turns_ = 0;
};

}  // namespace ringleader::triggers

#endif  // RINGLEADER_JOBS_TRIGGERS_DELIVERY_H_

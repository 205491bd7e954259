// Sealer ends a partition for a split (node/splits.md). It takes three steps:
//
//   revoking   Leases are revoked and the eras are closed. Writes continue.
//   draining   Writes are refused until every global index change is delivered. The children send
//              under shard ids of their own, so the parent must not leave them any. Committed
//              transactions finish too, because the end of the term would acknowledge them early.
//   sealing    The seal is in the pipeline, which proposes nothing after it.
//
// If a step takes too long or the log refuses the seal, the partition resumes its work.
#ifndef RINGLEADER_NODE_PARTITION_BACKGROUND_SEALER_H_
#define RINGLEADER_NODE_PARTITION_BACKGROUND_SEALER_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "node/partition/background/index_sender.h"
#include "node/partition/write/cache_leases.h"

namespace ringleader {

class Sealer : public BackgroundTask {
 public:
  Sealer(const ReplicaContext& context, WritePipeline& pipeline, CacheLeases& leases,
         const IndexSender& indexes, std::function<bool()> is_committing)
      : BackgroundTask(context),
        pipeline_(pipeline),
        leases_(leases),
        indexes_(indexes),
        is_committing_(std::move(is_committing)) {}

  // Starts unless an attempt or a leadership transfer is under way, or an attempt failed recently.
  void Begin(model::Token token);

  bool is_active() const { return phase_ != Phase::kIdle; }
  // Returns true while nothing may queue an index change.
  bool holds_writes() const { return phase_ == Phase::kDraining || phase_ == Phase::kSealing; }
  // Deliveries and steps of transactions continue while the partition drains, because some are its
  // own. The caller refuses the steps that would take locks.
  bool Refuses(const data::v1::Request& write) const {
    return holds_writes() &&
           (phase_ == Phase::kSealing || !(write.has_deliver_index() || write.has_internal()));
  }
  // Makes the drain wait for the effects that a step has just added.
  void AwaitNewestBatch() {
    if (phase_ == Phase::kDraining) awaited_batch_ = pipeline_.NewestBatch();
  }

 private:
  enum class Phase : uint8_t { kIdle, kRevoking, kDraining, kSealing, kResuming };

  absl::Status Advance() override;
  void Enter(Phase phase);
  void GiveUp(absl::string_view why);
  bool HasLasted(Duration duration) const;

  WritePipeline& pipeline_;
  CacheLeases& leases_;
  const IndexSender& indexes_;
  const std::function<bool()> is_committing_;
  Phase phase_ = Phase::kIdle;
  std::optional<Instant> entered_;
  model::Token token_ = 0;
  Duration drain_within_{0};
  uint64_t awaited_batch_ = 0;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_BACKGROUND_SEALER_H_

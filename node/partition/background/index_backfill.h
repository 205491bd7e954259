// IndexBackfill fills the global and vector indexes that were added to a live table, during one
// term.
//
// A step reads items through the overlay and, in the same turn, adds their index changes and the
// new cursor to the building batch. Backfill and client writes therefore share one order in the
// log, and a new leader continues at the cursor. An item that exists only in the overlay was
// written under the new definition and has its own change.
#ifndef RINGLEADER_NODE_PARTITION_BACKGROUND_INDEX_BACKFILL_H_
#define RINGLEADER_NODE_PARTITION_BACKGROUND_INDEX_BACKFILL_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "model/codec/index_codec.h"
#include "node/partition/background/index_sender.h"
#include "node/storage/index_records.h"

namespace ringleader {

class IndexBackfill : public BackgroundTask {
 public:
  IndexBackfill(const ReplicaContext& context, WritePipeline& pipeline, const IndexSender& sender)
      : BackgroundTask(context), pipeline_(pipeline), sender_(sender) {}

  // Returns true if a write to the table need not wait for the delivery of its changes. Its only
  // global index cannot be read until a later step, and so this write, has been delivered.
  bool Covers(uint64_t table) const {
    return unfinished_table_ == table && tables_revision_ == context_.state.tables_revision();
  }

  // Returns true if the next step waits only for the last one to be applied, and for no delivery.
  bool follows_applies() const { return is_step_local_ && !jobs_.empty(); }

 private:
  // Adds one step if the step before is applied and delivered. Publishes the progress.
  absl::Status Advance() override;
  void FindJobs();
  absl::StatusOr<BackfillCursor> AppliedCursor(uint64_t index);
  absl::Status Step(const TableInfo& table, uint64_t index, const BackfillCursor& cursor);
  double PartBefore(const BackfillCursor& cursor) const;

  WritePipeline& pipeline_;
  const IndexSender& sender_;
  uint64_t tables_revision_ = 0;
  std::map<uint64_t, std::shared_ptr<const TableInfo>> jobs_;  // the tables, by index id
  std::optional<uint64_t> unfinished_table_;                   // see Covers
  uint64_t step_batch_ = 0;
  uint64_t step_index_ = 0;  // of the last step; the indexes take turns
  bool is_step_local_ = false;
  // The newest change when the last step was seen applied.
  std::optional<uint64_t> step_sequence_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_BACKGROUND_INDEX_BACKFILL_H_

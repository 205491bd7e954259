// TombstoneSweeper deletes, through the log, the tombstones of global tables that every region has.
// It passes over a table's stamps once in each term, and again when the table's definition names a
// later time.
#ifndef RINGLEADER_NODE_PARTITION_BACKGROUND_TOMBSTONE_SWEEPER_H_
#define RINGLEADER_NODE_PARTITION_BACKGROUND_TOMBSTONE_SWEEPER_H_

#include <cstdint>
#include <map>

#include "node/partition/background/background_task.h"
#include "node/partition/write/write_pipeline.h"

namespace ringleader {

class TombstoneSweeper : public BackgroundTask {
 public:
  TombstoneSweeper(const ReplicaContext& context, WritePipeline& pipeline)
      : BackgroundTask(context), pipeline_(pipeline) {}

 private:
  struct Pass {
    int64_t through_us = 0;
    model::KeyRange remaining = {};
  };

  absl::Status Advance() override;
  void FindPasses();
  absl::Status Step(uint64_t id, Pass& pass);

  WritePipeline& pipeline_;
  uint64_t tables_revision_ = 0;
  uint64_t batch_ = 0;               // the newest that holds deletes
  std::map<uint64_t, Pass> passes_;  // by the id of the replication
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_BACKGROUND_TOMBSTONE_SWEEPER_H_

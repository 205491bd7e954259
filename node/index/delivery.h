// The two ends of the delivery of global index changes, as pure functions
// (node/indexes.md).
#ifndef RINGLEADER_NODE_INDEX_DELIVERY_H_
#define RINGLEADER_NODE_INDEX_DELIVERY_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "node/execution/applied_tables.h"
#include "node/execution/evaluate.h"
#include "node/storage/store.h"

namespace ringleader {

struct QueuedChange {
  data::v1::DeliverIndex::Change change;
  uint64_t table = 0;
  uint64_t schema_version = 0;
  int64_t time_us = 0;
};

// Consecutive records of one partition's queue.
struct QueueRun {
  std::vector<QueuedChange> changes;  // without those of dropped indexes
  std::vector<uint64_t> sequences;    // of all records
  uint64_t after = 0;
  uint64_t through = 0;  // the queue holds no other record between `after` and this sequence
  int64_t newest_time_us = 0;
};

// With one more entry of the largest encoding, a request stays below the router's 4 MiB.
inline constexpr uint64_t kQueueRunBytesMax = 512 << 10;

// Reads the records after sequence `after`, up to `last` at most.
absl::StatusOr<QueueRun> ReadQueueRun(Store& store, const AppliedTables& tables, uint64_t after,
                                      uint64_t last);

// Evaluates a DeliverIndex request at the receiver. The mutations are the changes above the
// delivery mark, and the new mark. Changes for a dropped index are acknowledged without effect.
// Fails only if the mark cannot be read.
absl::StatusOr<Evaluation> EvaluateDelivery(const data::v1::Request& request,
                                            const AppliedTables& tables,
                                            const model::TokenRange& range,
                                            const ReadCurrent& current);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_INDEX_DELIVERY_H_

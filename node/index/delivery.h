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

#include "node/execution/evaluate.h"
#include "node/storage/store.h"

namespace ringleader {

using AppliedTables = std::map<uint64_t, std::shared_ptr<const TableInfo>>;

// A run of consecutive changes from one partition's queue.
struct DeliveryRound {
  std::vector<data::v1::Request>
      requests;  // one DeliverIndex for each index, not yet divided by destination
  std::vector<uint64_t>
      sequences;         // of all records in the round, including those of dropped indexes
  uint64_t through = 0;  // the queue holds no other record up to this sequence
  int64_t oldest_time_us = 0;
  uint64_t bytes = 0;
};

// Reads the next round: the records after sequence `after`, up to `last`, which is the newest that
// was applied.
absl::StatusOr<DeliveryRound> ReadDeliveryRound(Store& store, const AppliedTables& tables,
                                                uint64_t shard, uint64_t after, uint64_t last);

// Evaluates a DeliverIndex request at the receiver. The mutations are the changes above the
// delivery mark, and the new mark. Changes for a dropped index are acknowledged without effect.
// Fails only if the mark cannot be read.
absl::StatusOr<Evaluation> EvaluateDelivery(const data::v1::Request& request,
                                            const AppliedTables& tables,
                                            const model::TokenRange& range,
                                            const ReadCurrent& current);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_INDEX_DELIVERY_H_

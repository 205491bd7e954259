// Runs a batch of commands on the items of one partition, with bounded work, and converts its
// changes into plain actions (gateway/redis/design.md, "Execution"). Thread-safe.
#ifndef RINGLEADER_REDIS_ITEMS_BATCH_H_
#define RINGLEADER_REDIS_ITEMS_BATCH_H_

#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "model/item.h"
#include "redis/commands/command.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::redis {

inline constexpr size_t kBatchCommandsMax = 256;
inline constexpr size_t kBatchKeysMax = 128;
inline constexpr size_t kBatchBytesMax = 64 << 10;
inline constexpr size_t kBatchOutcomeBytesMax = 4096;

// PartitionView is what a leader knows of one table. Both functions take an item's key attributes.
struct PartitionView {
  int64_t now_ms = 0;  // both as in Keyspace
  int64_t latest_ms = 0;
  absl::FunctionRef<bool(const model::Item&)> owns;
  // Returns the encoded item, if it exists. Fails if another partition owns it.
  absl::FunctionRef<absl::StatusOr<std::optional<std::string>>(const model::Item&)> read;
};

struct BatchEffects {
  // There is one for each key and each changed record. They name no table.
  google::protobuf::RepeatedPtrField<data::v1::Request> actions;
  data::v1::Response response;  // holds once the actions are applied
};

// Returns whether the command uses only the keys that it names, in a time that their sizes bound.
bool FitsBatch(const Request& request);

// Returns nothing if the batch exceeds a bound, has to wait or to publish, or needs an item that
// cannot be read or written here. The gateway then runs it.
std::optional<BatchEffects> RunBatch(const data::v1::TransactWrite& transaction,
                                     const PartitionView& partition);

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_ITEMS_BATCH_H_

#include "node/partition/write/space_balance.h"

#include <optional>
#include <string>

#include "common/base/status.h"
#include "model/item_codec.h"
#include "redis/items/records.h"

namespace ringleader {
namespace {

// A large trim of a Redis collection lists its pages in such a record, and a sweep deletes them.
bool IsGarbageRecord(const std::string& encoded) {
  const absl::StatusOr<model::Item> item = model::DecodeItem(encoded);
  return item.ok() && redis::IsRecord(*item) &&
         redis::RecordOf(0, *item).queue == redis::kGarbageQueue;
}

}  // namespace

absl::Status SpaceBalance::Add(const Evaluation& write) {
  if (has_room_ || write.kind != Evaluation::Kind::kEffect) return absl::OkStatus();
  const Mutation& change = write.mutations.front();
  uint64_t seen_batch = 0;
  ASSIGN_OR_RETURN(const std::optional<std::string> old,
                   pipeline_.CurrentItem(change.key, &seen_batch));
  if (old.has_value()) old_bytes_ += old->size();
  if (!change.value.has_value() || IsGarbageRecord(*change.value)) return absl::OkStatus();
  has_put_ = true;
  new_bytes_ += change.value->size();
  return absl::OkStatus();
}

bool SpaceBalance::Fits() const {
  return has_room_ || (requests_.TakesDeletes() && (!has_put_ || new_bytes_ < old_bytes_));
}

}  // namespace ringleader

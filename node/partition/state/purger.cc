#include "node/partition/state/purger.h"

#include <algorithm>

#include "common/base/status.h"
#include "node/storage/leveldb_slice.h"

namespace ringleader {
namespace {

// The estimate for an empty range can include the index and the filter of a neighbouring file.
constexpr uint64_t kEmptyRangeBytesMax = 128 << 10;
constexpr int kKeysPerSeek = 10;
constexpr uint64_t kPurgePrefetchBytes = 4 << 20;

}  // namespace

void Purger::Add(const std::vector<model::KeyRange>& ranges) {
  if (!ranges.empty()) jobs_.push_back(ranges);
}

absl::StatusOr<int> Purger::Step(int keys_max, absl::FunctionRef<bool()> is_late) {
  if (jobs_.empty() || !store_.failure().ok() || store_.damage().is_damaged()) return 0;
  const model::KeyRange& range = jobs_.front().back();
  const int prefetched_keys = keys_max;
  leveldb::WriteBatch batch;
  int keys = 0;
  const auto iterator = store_.NewIterator(false, range);
  // A seek steps over deleted keys until they are compacted, so it starts after the last one.
  for (iterator->Seek(std::max(purged_to_, range.start));
       iterator->Valid() && keys < keys_max && range.Contains(ViewOf(iterator->key()));
       iterator->Next(), ++keys) {
    batch.Delete(iterator->key());
    purged_to_.assign(iterator->key().data(), iterator->key().size());
    if (is_late()) keys_max = keys + 1;
  }
  RETURN_IF_ERROR(store_.CheckIterator(*iterator));
  if (keys > 0) RETURN_IF_ERROR(store_.WriteLocal(batch));
  if (keys == keys_max) {
    store_.Prefetch({purged_to_, range.limit}, kPurgePrefetchBytes, prefetched_keys);
    return keys;
  }
  // A restart may have come between the deletes and the compaction.
  const bool takes_space = !purged_to_.empty() ||
                           store_.ApproximateBytes(range.start, range.limit) > kEmptyRangeBytesMax;
  if (takes_space && store_.reclaimer() != nullptr) store_.reclaimer()->Request(range);
  purged_to_.clear();
  jobs_.front().pop_back();
  if (jobs_.front().empty()) jobs_.pop_front();
  return std::max(keys, kKeysPerSeek);
}

}  // namespace ringleader

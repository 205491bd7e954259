#include "node/partition/state/stored_redis_keys.h"

#include "common/base/status.h"
#include "node/execution/index_reads.h"
#include "node/partition/state/key_tally.h"
#include "node/storage/leveldb_slice.h"
#include "node/storage/records.h"

namespace ringleader {

bool IsRedisRecord(const model::DecodedKey& key) {
  return key.sort.has_value() && key.sort->is_binary() &&
         redis::IsSortKeyOfRecord(key.sort->binary());
}

absl::StatusOr<StoredRedisKey> DecodeRedisKey(absl::string_view value) {
  ASSIGN_OR_RETURN(const StoredItem stored, DecodeStoredItem(value));
  ASSIGN_OR_RETURN(const model::Item item, DecodeItemValue(value));
  StoredRedisKey key{redis::KeyWeightOf(item).value_or(redis::KeyWeight()), stored.index,
                     stored.time_us / 1000};
  key.counts_through_ms = KeyTally::CountsThrough(key.written_ms, key.weight.ends_ms);
  return key;
}

absl::StatusOr<std::optional<std::string>> VisitRedisKeys(
    Store& store, const model::KeyRange& range, uint64_t bytes_max,
    absl::FunctionRef<bool(const StoredRedisKey&)> visit) {
  const auto iterator = store.NewIterator(false);
  std::optional<std::string> last;
  uint64_t bytes = 0;
  for (iterator->Seek(range.start);
       !last.has_value() && iterator->Valid() && range.Contains(ViewOf(iterator->key()));) {
    bytes += iterator->key().size() + iterator->value().size();
    if (bytes >= bytes_max) last = iterator->key().ToString();
    ASSIGN_OR_RETURN(const model::DecodedKey key, model::DecodeItemKey(ViewOf(iterator->key())));
    if (IsRedisRecord(key)) {
      // Records sort after all keys of their partition key.
      iterator->Seek(
          model::PrefixEnd(model::EncodePartitionPrefix(key.table, key.token, key.partition)));
      continue;
    }
    ASSIGN_OR_RETURN(const StoredRedisKey stored, DecodeRedisKey(ViewOf(iterator->value())));
    if (!visit(stored)) last = iterator->key().ToString();
    iterator->Next();
  }
  RETURN_IF_ERROR(store.CheckIterator(*iterator));
  return last;
}

}  // namespace ringleader

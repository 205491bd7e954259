#include "node/partition/state/redis_key_counts.h"

#include <utility>

#include "common/base/status.h"
#include "node/storage/leveldb_slice.h"
#include "redis/items/records.h"

namespace ringleader {
namespace {

bool IsRedisRecord(const model::DecodedKey& key) {
  return key.sort.has_value() && key.sort->is_binary() &&
         redis::IsSortKeyOfRecord(key.sort->binary());
}

}  // namespace

// Collects whether each counted item exists after a batch.
class RedisKeyCounts::Changes : public leveldb::WriteBatch::Handler {
 public:
  explicit Changes(const Counters& counters) : counters_(counters) {}

  void Put(const leveldb::Slice& key, const leveldb::Slice&) override { Note(ViewOf(key), true); }
  void Delete(const leveldb::Slice& key) override { Note(ViewOf(key), false); }
  const std::map<absl::string_view, bool>& items() const { return items_; }

 private:
  void Note(absl::string_view key, bool exists) {
    if (key.size() <= model::kKeyPrefixBytes ||
        key.front() != static_cast<char>(model::KeySpace::kItem)) {
      return;
    }
    const auto counter = counters_.find(model::TableInKey(key));
    if (counter != counters_.end() && counter->second.counted.Contains(key)) items_[key] = exists;
  }

  const Counters& counters_;
  std::map<absl::string_view, bool> items_;
};

absl::StatusOr<std::optional<uint64_t>> RedisKeyCounts::Count(uint64_t table, uint64_t step_bytes) {
  const model::KeyRange all =
      model::TableRange(table, store_.state().range.value_or(model::TokenRange()));
  Counter& counter = counters_.try_emplace(table, Counter{{all.start, all.start}}).first->second;
  if (counter.counted.limit == all.limit) return counter.keys;
  const auto iterator = store_.NewIterator(false);
  const auto is_inside = [&] { return iterator->Valid() && all.Contains(ViewOf(iterator->key())); };
  uint64_t keys = 0;
  uint64_t bytes = 0;
  for (iterator->Seek(counter.counted.limit); is_inside() && bytes < step_bytes;) {
    bytes += iterator->key().size() + iterator->value().size();
    ASSIGN_OR_RETURN(const model::DecodedKey key, model::DecodeItemKey(ViewOf(iterator->key())));
    if (IsRedisRecord(key)) {
      // Records sort after all keys of their partition key.
      iterator->Seek(
          model::PrefixEnd(model::EncodePartitionPrefix(table, key.token, key.partition)));
    } else {
      ++keys;
      iterator->Next();
    }
  }
  RETURN_IF_ERROR(store_.CheckIterator(*iterator));
  counter.keys += keys;
  counter.counted.limit = is_inside() ? iterator->key().ToString() : all.limit;
  return is_inside() ? std::nullopt : std::optional(counter.keys);
}

void RedisKeyCounts::Follow(const leveldb::WriteBatch& batch) {
  if (counters_.empty()) return;
  Changes changes(counters_);
  if (!batch.Iterate(&changes).ok()) return Clear();
  for (const auto& [encoded, exists] : changes.items()) {
    const absl::StatusOr<model::DecodedKey> key = model::DecodeItemKey(encoded);
    if (!key.ok()) return Clear();
    if (IsRedisRecord(*key)) continue;
    const absl::Status found = store_.Get(encoded).status();
    if (!found.ok() && !absl::IsNotFound(found)) return Clear();
    uint64_t& keys = counters_.at(key->table).keys;
    if (exists != found.ok()) exists ? ++keys : --keys;
  }
}

}  // namespace ringleader

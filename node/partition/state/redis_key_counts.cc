#include "node/partition/state/redis_key_counts.h"

#include "common/base/status.h"
#include "node/partition/state/stored_redis_keys.h"
#include "node/storage/leveldb_slice.h"

namespace ringleader {
namespace {

// `sign` is 1 to add the key, and -1 to remove it.
void TallyKey(const StoredRedisKey& key, int64_t sign, KeyTally& tally) {
  tally.Add(key.counts_through_ms, {sign, sign * static_cast<int64_t>(key.weight.bytes),
                                    key.weight.is_volatile ? sign : 0});
}

}  // namespace

// Collects the value of each counted item after a batch. That of a deleted item is empty.
class RedisKeyCounts::Changes : public leveldb::WriteBatch::Handler {
 public:
  explicit Changes(const Counters& counters) : counters_(counters) {}

  void Put(const leveldb::Slice& key, const leveldb::Slice& value) override {
    Note(ViewOf(key), ViewOf(value));
  }
  void Delete(const leveldb::Slice& key) override { Note(ViewOf(key), ""); }
  const std::map<absl::string_view, absl::string_view>& items() const { return items_; }

 private:
  void Note(absl::string_view key, absl::string_view value) {
    if (key.size() <= model::kKeyPrefixBytes ||
        key.front() != static_cast<char>(model::KeySpace::kItem)) {
      return;
    }
    const auto counter = counters_.find(model::TableInKey(key));
    if (counter != counters_.end() && counter->second.counted.Contains(key)) items_[key] = value;
  }

  const Counters& counters_;
  std::map<absl::string_view, absl::string_view> items_;
};

absl::StatusOr<const KeyTally*> RedisKeyCounts::Count(uint64_t table, uint64_t step_bytes) {
  const model::KeyRange all =
      model::TableRange(table, store_.state().range.value_or(model::TokenRange()));
  Counter& counter = counters_.try_emplace(table, Counter{{all.start, all.start}}).first->second;
  if (counter.counted.limit == all.limit) return &counter.tally;
  const auto add = [&counter](const StoredRedisKey& key) {
    TallyKey(key, 1, counter.tally);
    return true;
  };
  const auto visited = VisitRedisKeys(store_, {counter.counted.limit, all.limit}, step_bytes, add);
  if (!visited.ok()) {
    Clear();
    return visited.status();
  }
  const std::optional<std::string>& last = *visited;
  counter.counted.limit = last.has_value() ? *last + '\0' : all.limit;
  return last.has_value() ? nullptr : &counter.tally;
}

model::KeyRange RedisKeyCounts::Uncounted(uint64_t table) const {
  model::KeyRange keys =
      model::TableRange(table, store_.state().range.value_or(model::TokenRange()));
  if (const auto found = counters_.find(table); found != counters_.end())
    keys.start = found->second.counted.limit;
  return keys;
}

void RedisKeyCounts::Follow(const leveldb::WriteBatch& batch, int64_t time_us) {
  if (counters_.empty()) return;
  const auto follow = [&](absl::string_view encoded, absl::string_view value) -> absl::Status {
    ASSIGN_OR_RETURN(const model::DecodedKey key, model::DecodeItemKey(encoded));
    if (IsRedisRecord(key)) return absl::OkStatus();
    KeyTally& tally = counters_.at(key.table).tally;
    if (const auto old = store_.Get(encoded); !absl::IsNotFound(old.status())) {
      RETURN_IF_ERROR(old.status());
      ASSIGN_OR_RETURN(const StoredRedisKey before, DecodeRedisKey(*old));
      TallyKey(before, -1, tally);
      if (redis::IsExpired(before.weight.ends_ms, time_us / 1000)) ++ExpiredOf(key.table).keys;
    }
    if (value.empty()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const StoredRedisKey after, DecodeRedisKey(value));
    TallyKey(after, 1, tally);
    return absl::OkStatus();
  };
  Changes changes(counters_);
  if (!batch.Iterate(&changes).ok()) return Clear();
  for (const auto& [encoded, value] : changes.items()) {
    if (!follow(encoded, value).ok()) return Clear();
  }
}

void RedisKeyCounts::NoteExpired(uint64_t table, uint64_t keys) {
  if (!counters_.contains(table)) ExpiredOf(table).keys += keys;
}

RedisKeyCounts::Expired& RedisKeyCounts::ExpiredOf(uint64_t table) {
  return expired_.try_emplace(table, Expired{store_.state().time_us}).first->second;
}

}  // namespace ringleader

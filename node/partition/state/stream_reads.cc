#include "node/partition/state/stream_reads.h"

#include <algorithm>

#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "model/bucket_keys.h"
#include "model/item_codec.h"
#include "node/execution/evaluate.h"
#include "node/execution/reads.h"
#include "node/storage/index_records.h"
#include "node/storage/leveldb_slice.h"
#include "node/storage/reads/shared_reader.h"
#include "node/storage/stream_records.h"

namespace ringleader {
namespace {

constexpr uint32_t kStreamPageRecordsMax = 1000;

// The records of a transaction carry a time that is at least that of each of its locks.
int64_t CompleteThroughMicros(uint64_t table, const PartitionState& state) {
  int64_t through_us = state.stored().time_us;
  for (const auto& [key, lock] : state.transactions().locks()) {
    if (lock.writes && model::TableInKey(key) == table)
      through_us = std::min(through_us, lock.time_us - 1);
  }
  return through_us;
}

// The sequences of one shard are above `after`, and at most `last`.
struct ShardBounds {
  uint64_t after = 0;
  uint64_t last = UINT64_MAX;

  bool has_children() const { return last != UINT64_MAX; }
};

// A child that a recovery has created empty does not know its ancestors. Their shards are empty.
ShardBounds BoundsOfPartition(uint64_t shard, const PartitionState& state) {
  ShardBounds bounds{.after = state.foreign_sequence()};
  for (const Lineage::Ancestor& ancestor : state.lineage().ancestors) {
    if (ancestor.shard == shard) return {bounds.after, LastSequenceOf(ancestor.seal_index)};
    bounds.after = LastSequenceOf(ancestor.seal_index);
  }
  if (shard != 0 && shard != state.group()) bounds.last = bounds.after;
  return bounds;
}

ShardBounds BoundsOfShard(const data::v1::ReadChanges& read, const PartitionState& state) {
  ShardBounds bounds = BoundsOfPartition(read.shard(), state);
  const data::v1::ReadChanges::Period& period = read.period();
  if (period.through() != 0) bounds.last = std::min(bounds.last, LastSequenceOf(period.through()));
  if (period.after() != 0) bounds.after = std::max(bounds.after, LastSequenceOf(period.after()));
  bounds.after = std::min(bounds.after, bounds.last);
  return bounds;
}

// Returns true if the reader takes its shard for open, although a boundary or a split may have
// closed it. Only the map knows where the shard ends.
bool IsPeriodOutdated(const data::v1::ReadChanges& read, const ShardBounds& shard,
                      const PartitionState& state) {
  const data::v1::ReadChanges::Period& period = read.period();
  return read.has_period() && period.through() == 0 && !period.is_last() &&
         (state.boundary() > period.after() || shard.has_children()) &&
         !MUTANT("reads-ignore-boundaries");
}

// Returns the position in [`start`, `end`] that follows the records from before `read.time_us()`.
// It bisects by the times of the log entries, which rise, unlike those of transactions. The caller
// must check the iterator.
absl::StatusOr<uint64_t> FindTime(const data::v1::ReadChanges& read, uint64_t start, uint64_t end,
                                  leveldb::Iterator* iterator) {
  while (start < end) {
    const uint64_t middle = start + (end - start) / 2;
    iterator->Seek(StreamRecordKey(read.stream(), middle));
    if (!iterator->status().ok()) break;
    if (iterator->Valid() && IsKeyOfStream(ViewOf(iterator->key()), read.stream())) {
      const uint64_t sequence = SequenceInStreamKey(ViewOf(iterator->key()));
      ASSIGN_OR_RETURN(const StoredChange change, DecodeStoredChange(ViewOf(iterator->value())));
      if (sequence < end && change.time_us < read.time_us()) {
        start = sequence + 1;
        continue;
      }
    }
    end = middle;
  }
  return start;
}

// The table of an ordered bucket may have items with other partition keys.
bool IsOfPrefix(const data::v1::ChangeRecord& record, const data::v1::ReadChanges& read) {
  if (!read.has_prefix()) return true;
  const model::Item item = model::DecodeItem(record.key()).value_or(model::Item());
  const model::AttributeValue* const key = item.Find(key_value::kBucketKey);
  const model::AttributeValue* const partition = item.Find(key_value::kBucketPartition);
  return key != nullptr && key->is_string() && key->string().starts_with(read.prefix()) &&
         (partition == nullptr ||
          (partition->is_string() && partition->string() == key_value::kBucketPartitionValue));
}

// Returns the first sequence from `start` on that may be of the prefix, so that the feed of a quiet
// prefix does not read the records of a busy one.
uint64_t SkipOtherPrefixes(const data::v1::ReadChanges& read, uint64_t start, uint64_t end,
                           PartitionState& state) {
  const std::shared_ptr<const TableInfo> table = state.tables().Get(read.table());
  if (table == nullptr || read.prefix().empty()) return start;
  const model::KeyPrefix prefix = model::KeyPrefix::Of(table->schema, read.prefix());
  data::v1::ChangePosition since = state.recent_keys().Follow(prefix, state.applied_index());
  since.set_index(std::max<uint64_t>(start >> kChangeOrdinalBits, 1) - 1);
  const std::optional<RecentKeys::Writes> writes = state.recent_keys().After(prefix, since);
  if (!writes.has_value()) return start;
  for (const auto& [index, key] : *writes) {
    if (prefix.Contains(key)) return std::max(start, std::min(index << kChangeOrdinalBits, end));
  }
  return std::max(start, end);
}

// Appends the records from `start` on, and sets `next` if the page ends before the shard does.
// Returns INVALID_ARGUMENT if the stream belongs to another table.
absl::Status AddStreamRecords(const data::v1::ReadChanges& read, uint64_t start, uint64_t last,
                              Store& store, data::v1::Changes* changes) {
  const int limit = static_cast<int>(
      read.limit() == 0 ? kStreamPageRecordsMax : std::min(read.limit(), kStreamPageRecordsMax));
  size_t bytes = 0;
  const auto iterator = store.NewIterator(false);
  for (iterator->Seek(StreamRecordKey(read.stream(), start));
       iterator->Valid() && IsKeyOfStream(ViewOf(iterator->key()), read.stream());
       iterator->Next()) {
    const uint64_t sequence = SequenceInStreamKey(ViewOf(iterator->key()));
    if (sequence > last) break;
    if (changes->records_size() >= limit || bytes >= kPageBytesMax) {
      changes->set_next(sequence);
      break;
    }
    ASSIGN_OR_RETURN(const StoredChange change, DecodeStoredChange(ViewOf(iterator->value())));
    if (change.target.table != read.table())
      return absl::InvalidArgumentError("The stream belongs to another table");
    data::v1::ChangeRecord& record = *changes->add_records();
    if (!record.ParseFromArray(change.record.data(), static_cast<int>(change.record.size()))) {
      return absl::DataLossError("malformed change record");
    }
    record.set_sequence(sequence);
    if (record.time_us() == 0) {
      record.set_time_us(change.time_us);
      if (change.target.is_archive) record.set_elapsed_us(change.elapsed_us);
    }
    bytes += change.record.size();
    if (!IsOfPrefix(record, read)) changes->mutable_records()->RemoveLast();
  }
  return store.CheckIterator(*iterator);
}

absl::StatusOr<uint64_t> TrimMarkIn(const absl::StatusOr<std::string>& value) {
  if (absl::IsNotFound(value.status())) return 0;
  RETURN_IF_ERROR(value.status());
  ASSIGN_OR_RETURN(const StoredItem stored, DecodeStoredItem(*value));
  return DecodeDeliveryMark(stored.item);
}

}  // namespace

// Stream ids rise, so a definition that names this id or a higher one was made after the enabling.
bool IsStreamClosed(uint64_t table_id, uint64_t stream_id, const PartitionState& state) {
  const auto table = state.tables().find(table_id);
  if (table == state.tables().end()) return state.tables().retired().Contains(table_id);
  if (table->second->replication.id == stream_id) return false;
  const model::TableSchema& schema = table->second->schema;
  for (const model::StreamSchema& stream : {schema.stream, schema.archive}) {
    if (stream.id == stream_id) return !stream.enabled();
  }
  return std::max(schema.stream.id, schema.archive.id) > stream_id;
}

absl::StatusOr<uint64_t> ReadTrimMark(uint64_t stream, Store& store) {
  return TrimMarkIn(store.Get(TrimMarkKey(stream)));
}

bool ReadsArchive(const data::v1::ReadChanges& read, const PartitionState& state) {
  const auto table = state.tables().find(read.table());
  return table != state.tables().end() && read.stream() != 0 &&
         table->second->schema.archive.id == read.stream();
}

Footprint FootprintOfChanges(const data::v1::ReadChanges& read, const PartitionState& state) {
  const auto last = state.streams().find(read.stream());
  if (last == state.streams().end() || read.start() == data::v1::ReadChanges::START_LATEST)
    return {};
  const ShardBounds shard = BoundsOfShard(read, state);
  const uint64_t end = (shard.has_children() ? shard.last : last->second) + 1;
  const auto page_from = [read, end](uint64_t start) {
    return Footprint{
        .page = {StreamRecordKey(read.stream(), start), StreamRecordKey(read.stream(), end)},
        .records_max = read.limit()};
  };
  Footprint footprint = page_from(std::max(read.sequence(), shard.after + 1));
  if (read.start() == data::v1::ReadChanges::START_AT || footprint.page.empty()) return footprint;
  // Only the trim mark tells where the deleted records end.
  footprint = page_from(end - 1);
  footprint.read_more = [read, end, after = shard.after, page_from](SharedReader& reader) {
    const auto search = [&](Database& database) -> absl::Status {
      ASSIGN_OR_RETURN(const uint64_t mark, TrimMarkIn(reader.Get(TrimMarkKey(read.stream()))));
      uint64_t start = std::max(mark, after) + 1;
      if (read.start() == data::v1::ReadChanges::START_AT_TIME) {
        ASSIGN_OR_RETURN(start, FindTime(read, start, end, database.NewIterator(false).get()));
      }
      if (start < end) reader.LoadPage(page_from(start));
      return absl::OkStatus();
    };
    reader.Use(search).IgnoreError();
  };
  return footprint;
}

absl::StatusOr<data::v1::Response> ReadStream(const data::v1::ReadChanges& read,
                                              PartitionState& state) {
  if (const absl::Status owned = CheckToken(read.first_token(), *state.stored().range);
      !owned.ok()) {
    return StatusResponse(owned);
  }
  const ShardBounds shard = BoundsOfShard(read, state);
  data::v1::Response response;
  if (IsPeriodOutdated(read, shard, state)) {
    response.mutable_changes()->set_period_outdated(true);
    return response;
  }
  ASSIGN_OR_RETURN(const uint64_t mark, ReadTrimMark(read.stream(), state.store()));
  const uint64_t trimmed = std::clamp(mark, shard.after, shard.last);
  const bool is_at = read.start() == data::v1::ReadChanges::START_AT;
  // A recovery from lost replicas can take a log back behind a feed's position.
  const bool is_ahead = read.has_prefix() && !shard.has_children() &&
                        read.sequence() > LastSequenceOf(state.applied_index()) + 1;
  if (is_ahead || (is_at && trimmed > shard.after && read.sequence() <= trimmed)) {
    return ErrorResponse(data::v1::ERROR_TRIMMED,
                         "The stream no longer retains the records at this position");
  }
  response.set_time_us(state.stored().time_us);  // backups take their time from it
  data::v1::Changes& changes = *response.mutable_changes();
  changes.set_elapsed_us(state.stored().elapsed_us);
  const auto stream = state.streams().find(read.stream());
  changes.set_end(std::max(trimmed, stream == state.streams().end() ? 0 : stream->second) + 1);
  if (shard.has_children()) changes.set_end(shard.last + 1);
  uint64_t start = std::max(is_at ? read.sequence() : 0, trimmed + 1);
  if (read.start() == data::v1::ReadChanges::START_AT_TIME) {
    const auto iterator = state.store().NewIterator(false);
    ASSIGN_OR_RETURN(start, FindTime(read, start, changes.end(), iterator.get()));
    RETURN_IF_ERROR(state.store().CheckIterator(*iterator));
  }
  if (!shard.has_children()) start = SkipOtherPrefixes(read, start, changes.end(), state);
  if (read.start() != data::v1::ReadChanges::START_LATEST && start < changes.end()) {
    const absl::Status added = AddStreamRecords(read, start, shard.last, state.store(), &changes);
    if (absl::IsInvalidArgument(added)) return StatusResponse(added);
    RETURN_IF_ERROR(added);
  }
  if (changes.next() != 0) return response;
  changes.set_next(std::max(start, changes.end()));
  changes.set_split(shard.has_children());
  changes.set_closed(shard.has_children() || IsStreamClosed(read.table(), read.stream(), state));
  changes.set_complete_through_us(CompleteThroughMicros(read.table(), state));
  return response;
}

}  // namespace ringleader

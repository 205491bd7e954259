#include "node/partition/state/partition_state.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "common/process/features.h"
#include "node/execution/evaluate.h"
#include "node/storage/index_records.h"
#include "node/storage/key_numbers.h"
#include "node/storage/leveldb_slice.h"
#include "node/storage/stream_records.h"
#include "node/storage/transaction_records.h"
#include "replication/raft/configuration.h"

namespace ringleader {
namespace {

using replication::Entry;
using replication::EntryKind;

absl::string_view PayloadOf(const Entry& entry) {
  return entry.payload == nullptr ? absl::string_view() : absl::string_view(*entry.payload);
}

// Returns all keys of the tables and indexes from `first` through `last`, in order.
std::vector<model::KeyRange> RangesOfIds(uint64_t first, uint64_t last) {
  return {{IndexProgressRange(first).start, IndexProgressRange(last).limit},
          {model::TableRange(first, {}).start, model::TableRange(last, {}).limit},
          KeyOrderRange(first, last)};
}

}  // namespace

absl::Status PartitionState::Load() {
  const absl::StatusOr<std::string> eras = store_->Get(ErasKey());
  if (!eras.ok() && !absl::IsNotFound(eras.status())) return eras.status();
  if (eras.ok()) {
    ASSIGN_OR_RETURN(eras_, Eras::Decode(*eras));
  }
  RETURN_IF_ERROR(tables_.Load(*store_));
  for (const auto& [first, last] : tables().retired().ranges())
    purger_.Add(RangesOfIds(first, last));
  const auto iterator = store_->NewIterator(false);
  const std::string sessions = SessionKeyPrefix();
  for (iterator->Seek(sessions); iterator->Valid() && iterator->key().starts_with(sessions);
       iterator->Next()) {
    ASSIGN_OR_RETURN(SessionRecord record, DecodeSession(ViewOf(iterator->value())));
    sessions_.Load(record);
  }
  iterator->Seek(IndexChangeKey(0));
  if (iterator->Valid() && IsIndexChangeKey(ViewOf(iterator->key()))) {
    last_index_change_ = LastSequenceOf(applied_index());
  }
  RETURN_IF_ERROR(store_->CheckIterator(*iterator));
  RETURN_IF_ERROR(transactions_.Load(*store_));
  RETURN_IF_ERROR(receipts_.Open(place_.store.clock.Now()));
  RETURN_IF_ERROR(kept_items_.Load(*store_, tables()));
  RETURN_IF_ERROR(key_order_.Load([this](uint64_t id) { return tables().Get(id) != nullptr; }));
  RETURN_IF_ERROR(LoadStreams());
  return LoadSplits();
}

// Tables and streams that are created later have no foreign records, so the ranges stay valid.
absl::Status PartitionState::LoadSplits() {
  if (const auto bytes = store_->Get(SealKey()); !absl::IsNotFound(bytes.status())) {
    RETURN_IF_ERROR(bytes.status());
    ASSIGN_OR_RETURN(seal_, DecodeSeal(*bytes));
  }
  const absl::StatusOr<std::string> bytes = store_->Get(LineageKey());
  if (absl::IsNotFound(bytes.status())) return absl::OkStatus();
  RETURN_IF_ERROR(bytes.status());
  ASSIGN_OR_RETURN(lineage_, DecodeLineage(*bytes));
  foreign_ = ForeignRanges(stored().range.value_or(model::TokenRange()), foreign_sequence());
  if (foreign_sequence() != 0) {
    std::erase_if(streams_,
                  [this](const auto& stream) { return stream.second <= foreign_sequence(); });
  }
  purger_.Postpone(foreign_);
  return absl::OkStatus();
}

std::vector<model::KeyRange> PartitionState::ForeignRanges(const model::TokenRange& own,
                                                           uint64_t foreign_sequence) const {
  std::vector<model::KeyRange> ranges;
  const model::Token end =
      MUTANT("child-range-cut-short") ? own.last - (own.last - own.first) / 4 : own.last;
  for (const uint64_t id : UsedIds()) {
    if (own.first > 0) ranges.push_back(model::TableRange(id, {0, own.first - 1}));
    if (own.last < UINT64_MAX) ranges.push_back(model::TableRange(id, {end + 1, UINT64_MAX}));
  }
  if (foreign_sequence == 0) return ranges;
  for (const auto& [stream, last] : streams_)
    ranges.push_back({StreamRecordKey(stream, 0), StreamRecordKey(stream, foreign_sequence + 1)});
  return ranges;
}

std::vector<uint64_t> PartitionState::UsedIds() const {
  std::vector<uint64_t> ids;
  for (const auto& [id, use] : tables_.uses()) ids.push_back(id);
  return ids;
}

// Stream records are the last keys of the store.
absl::Status PartitionState::LoadStreams() {
  if (const auto bytes = store_->Get(BoundaryKey()); !absl::IsNotFound(bytes.status())) {
    RETURN_IF_ERROR(bytes.status());
    ASSIGN_OR_RETURN(boundary_, DecodeBoundary(*bytes));
  }
  const auto iterator = store_->NewIterator(false);
  iterator->Seek(StreamRecordKey(0, 0));
  if (iterator->Valid()) iterator->SeekToLast();
  while (iterator->Valid() && iterator->key()[0] == kStreamSpace) {
    const uint64_t stream = KeyNumberAt(ViewOf(iterator->key()), 1);
    streams_[stream] = SequenceInStreamKey(ViewOf(iterator->key()));
    iterator->Seek(StreamRecordKey(stream, 0));
    if (iterator->Valid()) iterator->Prev();
  }
  return store_->CheckIterator(*iterator);
}

absl::StatusOr<std::optional<model::KeyRange>> PartitionState::ApplySome(
    absl::Span<const Entry>* entries) {
  Unwritten unwritten{.next = stored()};
  unwritten.next.previous = applied_index();
  while (!entries->empty() && !unwritten.to_hash.has_value()) {
    RETURN_IF_ERROR(AddEntry(entries->front(), unwritten));
    entries->remove_prefix(1);
  }
  std::ranges::sort(unwritten.sessions);
  unwritten.sessions.erase(std::unique(unwritten.sessions.begin(), unwritten.sessions.end()),
                           unwritten.sessions.end());
  for (const uint64_t session : unwritten.sessions) {
    const SessionRecord* record = sessions_.Record(session);
    if (record == nullptr) {
      unwritten.batch.Delete(SessionKey(session));
    } else {
      if (MUTANT("sessions-in-memory-only")) continue;
      unwritten.batch.Put(SessionKey(session), EncodeSession(*record));
    }
  }
  redis_key_counts_.Follow(unwritten.batch, unwritten.next.time_us);
  if (absl::Status applied = store_->Apply(unwritten.batch, unwritten.next); !applied.ok()) {
    redis_key_counts_.Clear();
    return applied;
  }
  sessions_.Written();
  if (write_observer_) write_observer_(unwritten.batch);
  return std::move(unwritten.to_hash);
}

absl::Status PartitionState::AddEntry(const Entry& entry, Unwritten& unwritten) {
  StoreState& next = unwritten.next;
  CHECK_EQ(entry.index, next.applied.last.index + 1);
  if (entry.kind == EntryKind::kConfiguration) {
    ASSIGN_OR_RETURN(next.applied.configuration,
                     replication::DecodeConfiguration(PayloadOf(entry)));
    next.applied.configuration_index = entry.index;
  } else if (entry.kind == EntryKind::kCommand) {
    RETURN_IF_ERROR(Annotate(AddEffects(entry, unwritten), absl::StrCat("entry ", entry.index)));
  }
  next.applied.last = {entry.term, entry.index};
  return absl::OkStatus();
}

absl::Status PartitionState::AddEffects(const Entry& entry, Unwritten& unwritten) {
  StoreState& next = unwritten.next;
  ASSIGN_OR_RETURN(const Effects effects, DecodeEffects(PayloadOf(entry)));
  if (effects.time_us <= next.time_us || effects.elapsed_us < next.elapsed_us) {
    return absl::DataLossError("its time goes back");
  }
  if (seal_.has_value()) return absl::DataLossError("it follows the partition's seal");
  next.time_us = effects.time_us;
  next.elapsed_us = effects.elapsed_us;
  unwritten.next_change = entry.index << kChangeOrdinalBits;
  for (const Effect& effect : effects.effects) RETURN_IF_ERROR(AddEffect(effect, entry, unwritten));
  if (!effects.receipts.empty())
    receipts_.Apply(effects.receipts, entry.index, place_.store.clock.Now(), unwritten.batch);
  for (const uint64_t session : sessions_.Expire(effects.elapsed_us)) {
    RARE_BRANCH("write session: it expires");
    unwritten.sessions.push_back(session);
  }
  return absl::OkStatus();
}

absl::Status PartitionState::AddEffect(const Effect& effect, const Entry& entry,
                                       Unwritten& unwritten) {
  leveldb::WriteBatch& batch = unwritten.batch;
  const int64_t time_us = unwritten.next.time_us;
  std::string& value = unwritten.value;
  value.clear();
  switch (effect.tag) {
    case EffectTag::kPut:
      AppendStoredItem(entry.index,
                       MUTANT("applies-own-clock") ? place_.store.clock.WallMicros() : time_us,
                       effect.item, &value);
      batch.Put(SliceOf(effect.key), value);
      if (absl::StartsWith(effect.key, {&kReceiptSpace, 1}))
        trimmable_bytes_ += kBudgetedItemBytesMin;
      expiring_writes_.Note(effect.key, effect.item, tables());
      kept_items_.NotePut(effect.key, effect.item, tables(), batch);
      recent_keys_.Note(effect.key, entry.index);
      key_order_.Note(effect.key, /*exists=*/true, batch);
      tables_.NoteWrite(effect.key, entry.index);
      return transactions_.ApplyPut(effect.key, {entry.index, time_us, effect.item});
    case EffectTag::kDelete:
      if (store_->reclaimer() != nullptr) store_->reclaimer()->Deleting(effect.key);
      batch.Delete(SliceOf(effect.key));
      kept_items_.Forget(effect.key, batch);
      recent_keys_.Note(effect.key, entry.index);
      key_order_.Note(effect.key, /*exists=*/false, batch);
      tables_.NoteWrite(effect.key, entry.index);
      ForgetEndedStream(effect.key);
      transactions_.ApplyDelete(effect.key, entry.index);
      break;
    case EffectTag::kChangeRecord:
      return AddChangeRecord(effect, unwritten.next_change++, unwritten);
    case EffectTag::kIndexChange:
      AppendStoredItem(entry.index, time_us, effect.item, &value);
      last_index_change_ = unwritten.next_change++;
      batch.Put(IndexChangeKey(last_index_change_), value);
      break;
    case EffectTag::kSession:
      unwritten.sessions.push_back(effect.session);
      return sessions_.Apply(effect, entry.index, unwritten.next.elapsed_us);
    case EffectTag::kTable:
      RETURN_IF_ERROR(tables_.Apply(*effect.table, batch));
      if (place_.background != nullptr) place_.background->report_soon();
      break;
    case EffectTag::kFoldRetired:
      tables_.Fold(batch);
      break;
    case EffectTag::kEra:
      eras_.Apply(*effect.era, entry.term);
      if (eras_.empty()) {
        batch.Delete(ErasKey());
      } else {
        batch.Put(ErasKey(), eras_.Encode());
      }
      break;
    case EffectTag::kSeal:
      seal_ = Seal{entry.index, effect.token};
      batch.Put(SealKey(), EncodeSeal(*seal_));
      break;
    case EffectTag::kBoundary:
      boundary_ = entry.index;
      batch.Put(BoundaryKey(), EncodeBoundary(boundary_));
      break;
    case EffectTag::kHash:
      unwritten.to_hash = model::KeyRange{std::string(effect.key), std::string(effect.item)};
      break;
  }
  return absl::OkStatus();
}

absl::Status PartitionState::AddChangeRecord(const Effect& effect, uint64_t sequence,
                                             Unwritten& unwritten) {
  ASSIGN_OR_RETURN(const ChangeTarget target, DecodeChangeTarget(effect.key));
  const StoredChange change{target, unwritten.next.time_us, unwritten.next.elapsed_us, effect.item};
  unwritten.batch.Put(StreamRecordKey(target.stream, sequence),
                      EncodeStoredChange(sequence >> kChangeOrdinalBits, change));
  streams_[target.stream] = sequence;
  trimmable_bytes_ += std::max<uint64_t>(effect.item.size(), kBudgetedItemBytesMin);
  return absl::OkStatus();
}

void PartitionState::Retired(uint64_t id) {
  purger_.Add(RangesOfIds(id, id));
  redis_key_counts_.Forget(id);
  key_order_.Forget(id);
}

bool PartitionState::has_prefixes() const {
  return HasFeature(place_.registry.cluster_version(), feature::kPrefixes);
}

absl::Status PartitionState::SortBuckets() {
  if (!has_prefixes() || !stored().range.has_value()) return absl::OkStatus();
  for (const auto& [id, use] : tables_.uses()) {
    const auto table = tables().find(id);
    if (table != tables().end() &&
        model::BucketKindOf(table->second->schema.key) == model::BucketKind::kHashed)
      RETURN_IF_ERROR(key_order_.Begin(id));
  }
  return absl::OkStatus();
}

// The trimmer deletes a stream's mark after its last record.
void PartitionState::ForgetEndedStream(absl::string_view deleted_key) {
  if (!deleted_key.empty() && deleted_key.front() == kTrimMarkSpace)
    streams_.erase(KeyNumberAt(deleted_key, 1));
}

std::vector<model::KeyRange> PartitionState::UnreachableRanges() const {
  std::vector<model::KeyRange> ranges = foreign_;
  ranges.push_back(CallReceiptKeys());
  ranges.push_back(KeyOrderRange(0, UINT64_MAX));
  for (const auto& [first, last] : tables().retired().ranges()) {
    for (model::KeyRange& range : RangesOfIds(first, last)) ranges.push_back(std::move(range));
  }
  std::sort(ranges.begin(), ranges.end(),
            [](const model::KeyRange& a, const model::KeyRange& b) { return a.start < b.start; });
  return ranges;
}

std::shared_ptr<const TableInfo> PartitionState::FindTable(const data::v1::Request& request,
                                                           bool is_current,
                                                           data::v1::Response* error) const {
  std::shared_ptr<const TableInfo> table;
  if (request.table_case() == data::v1::Request::kTableId) {
    table = tables().Get(request.table_id());
  } else {
    for (const auto& [id, candidate] : tables()) {
      if (candidate->schema.name == request.table_name()) table = candidate;
    }
  }
  if (table == nullptr) {
    // A lagging or deposed replica may not know the table yet. A retired id never returns.
    const bool is_retired = tables().retired().Contains(request.table_id());
    *error = is_current || is_retired
                 ? TableNotFound()
                 : ErrorResponse(data::v1::ERROR_UNAVAILABLE,
                                 "this replica does not know the table, which may be newer");
    return nullptr;
  }
  // Routers name tables by id, and only the restore's own sends requests for such a table.
  // A Redis database may have served before its restore, so a gateway may still have its id.
  const bool is_of_loader = request.table_case() == data::v1::Request::kTableId &&
                            (request.unmetered() || !table->schema.large_items);
  if (table->is_restoring && !is_of_loader) {
    *error = ErrorResponse(data::v1::ERROR_UNAVAILABLE, "the table is being restored");
    return nullptr;
  }
  return table;
}

data::v1::Response TableNotFound() {
  return ErrorResponse(data::v1::ERROR_TABLE_NOT_FOUND, "Requested resource not found");
}

data::v1::Response WrongSchema(const data::v1::Request& request, const TableInfo& table) {
  return ErrorResponse(data::v1::ERROR_WRONG_SCHEMA,
                       absl::StrCat("the table's schema version is ", table.record.schema_version,
                                    ", the request's is ", request.schema_version()));
}

data::v1::Response PartitionHasSplit() {
  return ErrorResponse(data::v1::ERROR_WRONG_ROUTE, "the partition has split");
}

data::v1::Response StorageDamaged() {
  return ErrorResponse(data::v1::ERROR_UNAVAILABLE, "this replica's storage is damaged");
}

}  // namespace ringleader

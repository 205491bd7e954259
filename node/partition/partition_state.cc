#include "node/partition/partition_state.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "model/codec/index_codec.h"
#include "node/execution/evaluate.h"
#include "node/storage/index_records.h"
#include "node/storage/key_numbers.h"
#include "node/storage/leveldb_slice.h"
#include "node/storage/stream_records.h"
#include "replication/raft/configuration.h"

namespace ringleader {
namespace {

using replication::Entry;
using replication::EntryKind;

absl::string_view PayloadOf(const Entry& entry) {
  return entry.payload == nullptr ? absl::string_view() : absl::string_view(*entry.payload);
}

// Returns all keys of a table or an index, in order.
std::array<model::KeyRange, 2> RangesOfId(uint64_t id) {
  return {IndexProgressRange(id), model::TableRange(id, model::TokenRange())};
}

}  // namespace

absl::Status PartitionState::Load() {
  const absl::StatusOr<std::string> eras = store_->Get(ErasKey());
  if (!eras.ok() && !absl::IsNotFound(eras.status())) return eras.status();
  if (eras.ok()) {
    ASSIGN_OR_RETURN(eras_, Eras::Decode(*eras));
  }
  const auto iterator = store_->NewIterator(false);
  const std::string tables = TableKeyPrefix();
  for (iterator->Seek(tables); iterator->Valid() && iterator->key().starts_with(tables);
       iterator->Next()) {
    ASSIGN_OR_RETURN(TableRecord record, DecodeTable(ViewOf(iterator->value())));
    auto info = MakeTableInfo(std::move(record));
    if (!info.ok()) return absl::DataLossError(info.status().message());
    if (info->record.phase == TablePhase::kRetired) to_purge_.insert(info->record.id);
    const uint64_t id = info->record.id;
    tables_[id] = std::make_shared<const TableInfo>(*std::move(info));
  }
  const std::string sessions = SessionKeyPrefix();
  for (iterator->Seek(sessions); iterator->Valid() && iterator->key().starts_with(sessions);
       iterator->Next()) {
    ASSIGN_OR_RETURN(SessionRecord record, DecodeSession(ViewOf(iterator->value())));
    sessions_.Load(std::move(record));
  }
  iterator->Seek(IndexChangeKey(0));
  if (iterator->Valid() && IsIndexChangeKey(ViewOf(iterator->key()))) {
    last_index_change_ = ((applied_index() + 1) << kChangeOrdinalBits) - 1;
  }
  RETURN_IF_ERROR(store_->CheckIterator(*iterator));
  RETURN_IF_ERROR(transactions_.Load(*store_));
  return LoadStreams();
}

// Stream records are the last keys of the store.
absl::Status PartitionState::LoadStreams() {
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
  for (const uint64_t session : unwritten.sessions) {
    const SessionRecord* record = sessions_.Record(session);
    if (record == nullptr) {
      unwritten.batch.Delete(SessionKey(session));
    } else {
      if (MUTANT("sessions-in-memory-only")) continue;
      unwritten.batch.Put(SessionKey(session), EncodeSession(*record));
    }
  }
  RETURN_IF_ERROR(store_->Apply(unwritten.batch, unwritten.next));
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
  leveldb::WriteBatch& batch = unwritten.batch;
  ASSIGN_OR_RETURN(const Effects effects, DecodeEffects(PayloadOf(entry)));
  if (effects.time_us <= next.time_us || effects.elapsed_us < next.elapsed_us) {
    return absl::DataLossError("its time goes back");
  }
  next.time_us = effects.time_us;
  next.elapsed_us = effects.elapsed_us;
  std::string value;
  uint64_t next_change = entry.index << kChangeOrdinalBits;
  for (const Effect& effect : effects.effects) {
    switch (effect.tag) {
      case EffectTag::kPut:
        value.clear();
        AppendStoredItem(
            entry.index,
            MUTANT("applies-own-clock") ? place_.store.clock.WallMicros() : effects.time_us,
            effect.item, &value);
        batch.Put(SliceOf(effect.key), value);
        RETURN_IF_ERROR(
            transactions_.ApplyPut(effect.key, {entry.index, effects.time_us, effect.item}));
        break;
      case EffectTag::kDelete:
        batch.Delete(SliceOf(effect.key));
        transactions_.ApplyDelete(effect.key, entry.index);
        break;
      case EffectTag::kChangeRecord:
        RETURN_IF_ERROR(AddChangeRecord(effect, next_change++, unwritten));
        break;
      case EffectTag::kIndexChange:
        value.clear();
        AppendStoredItem(entry.index, effects.time_us, effect.item, &value);
        last_index_change_ = next_change++;
        batch.Put(IndexChangeKey(last_index_change_), value);
        break;
      case EffectTag::kSession:
        sessions_.Apply(effect, entry.index, effects.elapsed_us);
        unwritten.sessions.insert(effect.session);
        break;
      case EffectTag::kTable:
        RETURN_IF_ERROR(AddTable(effect.table, batch));
        break;
      case EffectTag::kEra:
        eras_.Apply(effect.era, entry.term);
        if (eras_.empty()) {
          batch.Delete(ErasKey());
        } else {
          batch.Put(ErasKey(), eras_.Encode());
        }
        break;
      case EffectTag::kHash:
        unwritten.to_hash = model::KeyRange{std::string(effect.key), std::string(effect.item)};
        break;
    }
  }
  for (const uint64_t session : sessions_.Expire(effects.elapsed_us)) {
    RARE_BRANCH("write session: it expires");
    unwritten.sessions.insert(session);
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
  return absl::OkStatus();
}

absl::Status PartitionState::AddTable(const TableRecord& table, leveldb::WriteBatch& batch) {
  const auto known = tables_.find(table.id);
  if (known != tables_.end()) {
    const TableRecord& record = known->second->record;
    if (record.phase == TablePhase::kRetired) return absl::OkStatus();
    if (table.phase == TablePhase::kLive && table.schema_version <= record.schema_version) {
      return absl::OkStatus();
    }
  }
  ASSIGN_OR_RETURN(TableInfo info, MakeTableInfo(table));
  batch.Put(TableKey(table.id), EncodeTable(table));
  if (table.phase == TablePhase::kRetired) to_purge_.insert(table.id);
  auto shared = std::make_shared<const TableInfo>(std::move(info));
  const std::shared_ptr<const TableInfo> before = std::exchange(tables_[table.id], shared);
  ++tables_revision_;
  place_.registry.TableApplied(group_, shared);
  return before == nullptr ? absl::OkStatus() : RetireDroppedIndexes(*before, *shared, batch);
}

// Index ids and table ids come from one counter, so a dropped index is recorded as a retired table.
absl::Status PartitionState::RetireDroppedIndexes(const TableInfo& before, const TableInfo& after,
                                                  leveldb::WriteBatch& batch) {
  for (const model::IndexCodec& index : model::IndexCodec::AllOf(before.schema)) {
    const uint64_t id = index.schema().id;
    if (model::IndexCodec::Find(after.schema, id).has_value()) continue;
    RETURN_IF_ERROR(AddTable({.id = id, .phase = TablePhase::kRetired}, batch));
  }
  return absl::OkStatus();
}

absl::Status PartitionState::PurgeStep() {
  if (to_purge_.empty() || !store_->failure().ok()) return absl::OkStatus();
  const uint64_t table = *to_purge_.begin();
  if (std::exchange(purging_, table) != table) purged_to_.clear();
  const auto iterator = store_->NewIterator(false);
  leveldb::WriteBatch batch;
  std::string last;
  int keys = 0;
  for (const model::KeyRange& range : RangesOfId(table)) {
    // A seek steps over deleted keys until they are compacted, so it starts after the last one.
    if (purged_to_ >= range.limit || keys >= place_.options.purge_keys_max) continue;
    for (iterator->Seek(std::max(purged_to_, range.start));
         iterator->Valid() && keys < place_.options.purge_keys_max &&
         range.Contains(ViewOf(iterator->key()));
         iterator->Next(), ++keys) {
      batch.Delete(iterator->key());
      last = std::string(ViewOf(iterator->key()));
    }
    RETURN_IF_ERROR(store_->CheckIterator(*iterator));
  }
  if (keys == 0) {
    to_purge_.erase(table);
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(store_->WriteLocal(batch));
  purged_to_ = std::move(last);
  return absl::OkStatus();
}

std::vector<model::KeyRange> PartitionState::RetiredRanges() const {
  std::vector<model::KeyRange> ranges;
  for (const auto& [id, table] : tables_) {
    if (table->record.phase != TablePhase::kRetired) continue;
    for (model::KeyRange& range : RangesOfId(id)) ranges.push_back(std::move(range));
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
    const auto found = tables_.find(request.table_id());
    if (found != tables_.end()) table = found->second;
  } else {
    for (const auto& [id, candidate] : tables_) {
      const bool live = candidate->record.phase == TablePhase::kLive;
      if (live && candidate->schema.name == request.table_name()) table = candidate;
    }
  }
  if (table == nullptr || table->record.phase != TablePhase::kLive) {
    // A lagging or deposed replica may not know the table yet. A retired id never returns.
    const bool is_retired = request.table_case() == data::v1::Request::kTableId && table != nullptr;
    *error = is_current || is_retired
                 ? TableNotFound()
                 : ErrorResponse(data::v1::ERROR_UNAVAILABLE,
                                 "this replica does not know the table, which may be newer");
    return nullptr;
  }
  // Routers name tables by id, and only the restore's own sends requests for such a table.
  if (table->is_restoring && request.table_case() != data::v1::Request::kTableId) {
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

data::v1::Response StorageDamaged() {
  return ErrorResponse(data::v1::ERROR_UNAVAILABLE, "this replica's storage is damaged");
}

}  // namespace ringleader

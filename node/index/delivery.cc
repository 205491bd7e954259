#include "node/index/delivery.h"

#include <algorithm>

#include "common/base/status.h"
#include "common/probes/rare_branches.h"
#include "model/codec/index_codec.h"
#include "model/error.h"
#include "model/item_codec.h"
#include "node/storage/index_records.h"
#include "node/storage/leveldb_slice.h"

namespace ringleader {
namespace {

void AddToRun(const IndexChange& change, uint64_t sequence, const AppliedTables& tables,
              QueueRun& run) {
  const auto table = tables.find(change.table);
  if (table == tables.end() ||
      !model::IndexCodec::Find(table->second->schema, model::TableInKey(change.key)).has_value())
    return;  // the index was dropped
  QueuedChange& queued = run.changes.emplace_back();
  queued.table = change.table;
  queued.schema_version = table->second->record.schema_version;
  queued.time_us = run.newest_time_us;
  queued.change.set_sequence(sequence);
  queued.change.set_key(change.key.data(), change.key.size());
  queued.change.set_entry(change.entry.data(), change.entry.size());
}

// A malformed entry would later be taken for a damaged store, so it is refused here.
absl::Status CheckChange(const data::v1::DeliverIndex::Change& change, const TableInfo& table,
                         const model::IndexCodec& index, const model::TokenRange& range) {
  if (!model::TableRange(index.schema().id, model::TokenRange()).Contains(change.key()) ||
      change.key().size() < model::kKeyPrefixBytes) {
    return model::ValidationError("a delivered key does not belong to the index");
  }
  RETURN_IF_ERROR(CheckToken(model::TokenInKey(change.key()), range));
  if (change.entry().empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const model::Item entry, model::DecodeItem(change.entry()));
  const model::KeySchema& key = table.schema.key;
  const auto has = [&entry](const model::KeyAttribute& attribute) {
    const model::AttributeValue* value = entry.Find(attribute.name);
    return value != nullptr && value->type() == attribute.type;
  };
  if (has(key.partition) && (!key.sort.has_value() || has(*key.sort)) &&
      index.KeyOfEntry(entry) == change.key())
    return absl::OkStatus();
  return model::ValidationError("a delivered entry does not match its key");
}

}  // namespace

absl::StatusOr<QueueRun> ReadQueueRun(Store& store, const AppliedTables& tables, uint64_t after,
                                      uint64_t last) {
  QueueRun run{.after = after, .through = last};
  uint64_t bytes = 0;
  const auto iterator = store.NewIterator(false);
  for (iterator->Seek(IndexChangeKey(after + 1));
       iterator->Valid() && IsIndexChangeKey(ViewOf(iterator->key())); iterator->Next()) {
    ASSIGN_OR_RETURN(const uint64_t sequence, SequenceInChangeKey(ViewOf(iterator->key())));
    if (sequence > last) break;
    ASSIGN_OR_RETURN(const StoredItem stored, DecodeStoredItem(ViewOf(iterator->value())));
    ASSIGN_OR_RETURN(const IndexChange change, DecodeIndexChange(stored.item));
    run.newest_time_us = stored.time_us;
    run.sequences.push_back(sequence);
    bytes += iterator->value().size();
    AddToRun(change, sequence, tables, run);
    // Stopping at `last` avoids stepping over the deleted keys that may follow the queue.
    if (sequence >= last || bytes >= kQueueRunBytesMax) {
      run.through = sequence;
      break;
    }
  }
  RETURN_IF_ERROR(store.CheckIterator(*iterator));
  return run;
}

absl::StatusOr<Evaluation> EvaluateDelivery(const data::v1::Request& request,
                                            const AppliedTables& tables,
                                            const model::TokenRange& range,
                                            const ReadCurrent& current) {
  const data::v1::DeliverIndex& delivery = request.deliver_index();
  if (delivery.shard() == 0)
    return Evaluation{.response =
                          ErrorResponse(data::v1::ERROR_VALIDATION, "the delivery names no shard")};
  const auto found = tables.find(request.table_id());
  const TableInfo* table = found == tables.end() ? nullptr : found->second.get();
  const auto index =
      table == nullptr ? std::nullopt : model::IndexCodec::Find(table->schema, delivery.index());
  if (!index.has_value() || !index->is_global()) {
    // Ids are never reused, so an index that a definition as new as the source's lacks is gone
    // permanently.
    const bool is_dropped =
        tables.retired().Contains(request.table_id()) ||
        (table != nullptr && table->record.schema_version >= request.schema_version());
    if (is_dropped) return Evaluation();
    return Evaluation{.response = ErrorResponse(data::v1::ERROR_UNAVAILABLE,
                                                "this partition does not know the index yet")};
  }
  std::string mark_key = DeliveryMarkKey(delivery.index(), delivery.shard());
  ASSIGN_OR_RETURN(const std::optional<std::string> stored_mark, current(mark_key));
  uint64_t mark = 0;
  if (stored_mark.has_value()) {
    ASSIGN_OR_RETURN(mark, DecodeDeliveryMark(*stored_mark));
  }
  if (mark < delivery.after()) {
    RARE_BRANCH("index: a delivery overtakes another");
    return Evaluation{.response = ErrorResponse(data::v1::ERROR_UNAVAILABLE,
                                                "the preceding delivery has not arrived")};
  }
  Evaluation evaluation{.kind = Evaluation::Kind::kEffect};
  for (const data::v1::DeliverIndex::Change& change : delivery.changes()) {
    if (const absl::Status valid = CheckChange(change, *table, *index, range); !valid.ok())
      return Evaluation{.response = StatusResponse(valid)};
    if (change.sequence() <= mark) {
      RARE_BRANCH("index: a change is delivered again");
      continue;
    }
    mark = change.sequence();
    Mutation& mutation =
        evaluation.mutations.emplace_back(Mutation{Mutation::Kind::kIndexEntry, change.key()});
    if (!change.entry().empty()) mutation.value = change.entry();
  }
  // The mark is logged even if it did not move, because the batch that moved it may still be lost.
  evaluation.mutations.push_back(
      {Mutation::Kind::kItem, std::move(mark_key), EncodeDeliveryMark(mark)});
  return evaluation;
}

}  // namespace ringleader

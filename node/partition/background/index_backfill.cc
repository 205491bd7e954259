#include "node/partition/background/index_backfill.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "model/item_codec.h"
#include "node/storage/leveldb_slice.h"

namespace ringleader {

void IndexBackfill::FindJobs() {
  if (std::exchange(tables_revision_, context_.state.tables_revision()) ==
      context_.state.tables_revision())
    return;
  jobs_.clear();
  unfinished_table_.reset();
  for (const auto& [id, table] : context_.state.tables()) {
    for (const model::IndexSchema& index : table->schema.global_indexes) {
      if (index.backfilling) jobs_[index.id] = table;
    }
  }
}

absl::Status IndexBackfill::Advance() {
  BackgroundWork* const background = context_.place.background;
  if (background == nullptr) return absl::OkStatus();
  FindJobs();
  if (jobs_.empty() || pipeline_.Holds(step_batch_) || !context_.requests.TakesWrites())
    return absl::OkStatus();
  // Waiting for delivery paces the backfill, and proves at the end that the index is complete. The
  // first wait of a term covers the steps of earlier leaders.
  if (!step_sequence_.has_value()) step_sequence_ = context_.state.last_index_change();
  if (sender_.delivered() < *step_sequence_) return absl::OkStatus();
  while (!jobs_.empty()) {
    auto job = jobs_.upper_bound(step_index_);
    if (job == jobs_.end()) job = jobs_.begin();
    const auto& [index, table] = *job;
    ASSIGN_OR_RETURN(const BackfillCursor cursor, AppliedCursor(index));
    background->statistics.SetBackfilled(context_.group, index, PartBefore(cursor));
    if (!cursor.done) {
      if (pipeline_.BatchOf({table->record.id, kRetiring}) != 0) break;
      if (pipeline_.MustDefer() || Admit(Budget::kBackfill, table->record.id) == 0) break;
      return Step(*table, index, cursor);
    }
    jobs_.erase(job);
  }
  return absl::OkStatus();
}

absl::StatusOr<BackfillCursor> IndexBackfill::AppliedCursor(uint64_t index) {
  uint64_t seen_batch = 0;
  ASSIGN_OR_RETURN(const std::optional<std::string> bytes,
                   pipeline_.CurrentItem(BackfillCursorKey(index), &seen_batch));
  return bytes.has_value() ? DecodeBackfillCursor(*bytes) : BackfillCursor();
}

double IndexBackfill::PartBefore(const BackfillCursor& cursor) const {
  constexpr double kUnfinishedMax = 0.999;
  if (cursor.done) return 1;
  if (cursor.next.size() < model::kKeyPrefixBytes) return 0;
  const model::TokenRange& range = *context_.state.stored().range;
  const auto before = static_cast<double>(model::TokenInKey(cursor.next) - range.first);
  return std::min(kUnfinishedMax, before / (static_cast<double>(range.last - range.first) + 1));
}

absl::Status IndexBackfill::Step(const TableInfo& table, uint64_t index,
                                 const BackfillCursor& cursor) {
  const model::IndexCodec codec = *model::IndexCodec::Find(table.schema, index);
  const model::KeyRange range = model::TableRange(table.schema.id, *context_.state.stored().range);
  Store& store = context_.state.store();
  std::vector<std::pair<std::string, std::string>> entries;
  BackfillCursor next{.done = true};
  uint64_t bytes = 0;
  // A backfill yields by taking fewer steps, not smaller ones. Each step costs a log entry in every
  // destination and waits for them, so small steps cost more and could not keep the floor.
  const uint64_t step_bytes = context_.place.options.walk_step_bytes;
  const auto iterator = store.NewIterator(false);
  for (iterator->Seek(std::max(range.start, cursor.next));
       iterator->Valid() && range.Contains(ViewOf(iterator->key())); iterator->Next()) {
    const absl::string_view key = ViewOf(iterator->key());
    if (bytes >= step_bytes) {
      next = {.next = std::string(key)};
      store.Prefetch({next.next, range.limit}, step_bytes);
      break;
    }
    ASSIGN_OR_RETURN(const StoredItem stored, DecodeStoredItem(ViewOf(iterator->value())));
    bytes += std::max<uint64_t>(stored.item.size(), kBudgetedItemBytesMin);
    // The pending write of this key was evaluated under the new definition. It has queued a change
    // only if it changed the entry, so its item is sent in any case.
    std::optional<std::string> pending;
    if (pipeline_.IsPending(key) && !MUTANT("backfill-ignores-overlay")) {
      RARE_BRANCH("index: backfill meets a pending write");
      uint64_t seen_batch = 0;
      ASSIGN_OR_RETURN(pending, pipeline_.CurrentItem(std::string(key), &seen_batch));
      if (!pending.has_value()) continue;
      bytes += pending->size();
    }
    const auto item =
        model::DecodeItem(pending.has_value() ? absl::string_view(*pending) : stored.item);
    if (!item.ok()) return absl::DataLossError(item.status().message());
    std::optional<std::string> entry_key = codec.KeyOf(*item);
    if (!entry_key.has_value()) continue;
    entries.emplace_back(*std::move(entry_key), model::EncodeItem(codec.EntryOf(*item)));
    // A global entry passes through two logs, so its size matters at least as much as its item's.
    if (codec.is_global()) bytes += entries.back().first.size() + entries.back().second.size();
  }
  RETURN_IF_ERROR(store.CheckIterator(*iterator));
  // An entry that stays in its partition is written once, and is not queued, sent and deleted.
  constexpr uint64_t kLocalDiscount = 8;
  Charge(Budget::kBackfill, table.record.id, codec.is_global() ? bytes : bytes / kLocalDiscount);
  Batch& batch = pipeline_.Building();
  for (const auto& [key, entry] : entries) {
    if (codec.is_global()) {
      batch.effects.IndexChange(EncodeIndexChange({table.schema.id, key, entry}));
    } else {
      batch.effects.Put(key, entry);
    }
  }
  is_step_local_ = !codec.is_global();
  batch.effects.Put(BackfillCursorKey(index), EncodeBackfillCursor(next));
  step_batch_ = batch.number;
  step_index_ = index;
  step_sequence_.reset();
  unfinished_table_.reset();
  if (!next.done && table.schema.global_indexes.size() == 1) unfinished_table_ = table.schema.id;
  return absl::OkStatus();
}

}  // namespace ringleader

#include "node/execution/key_order.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "node/storage/key_numbers.h"
#include "node/storage/leveldb_slice.h"

namespace ringleader {
namespace {

// A larger table is left to the steps, which have a budget.
constexpr int kKeysSortedAtOnce = 32;

}  // namespace

absl::Status KeyOrder::Load(absl::FunctionRef<bool(uint64_t table)> is_live) {
  const model::KeyRange all = KeyOrderRange(0, UINT64_MAX);
  const auto iterator = store_.NewIterator(false, all);
  for (iterator->Seek(all.start); iterator->Valid() && all.Contains(ViewOf(iterator->key()));) {
    const uint64_t id = KeyNumberAt(ViewOf(iterator->key()), 1);
    if (ViewOf(iterator->key()) == KeyOrderMarkKey(id) && is_live(id)) {
      ASSIGN_OR_RETURN(tables_[id].mark, DecodeKeyOrderMark(ViewOf(iterator->value())));
    }
    iterator->Seek(KeyOrderRange(id, id).limit);
  }
  return store_.CheckIterator(*iterator);
}

void KeyOrder::AddRecord(absl::string_view key, bool exists, leveldb::WriteBatch& batch) {
  const auto table = tables_.find(model::TableInKey(key));
  if (table == tables_.end()) return;
  if (!table->second.mark.unfilled.empty() && MUTANT("fill-misses-new-keys")) return;
  const std::string record = KeyOrderKey(key);
  if (exists) return batch.Put(record, "");
  if (store_.reclaimer() != nullptr) store_.reclaimer()->Deleting(record);
  batch.Delete(record);
}

absl::Status KeyOrder::Begin(uint64_t table) {
  if (tables_.contains(table) || !IsWritable()) return absl::OkStatus();
  const model::TokenRange& own = *store_.state().range;
  tables_[table].mark = {.swept = own, .unfilled = model::TableRange(table, own).start};
  return Advance(table, kKeysSortedAtOnce, [] { return false; }).status();
}

bool KeyOrder::IsSorted(uint64_t table) const {
  const auto found = tables_.find(table);
  return found != tables_.end() && found->second.mark.unfilled.empty();
}

bool KeyOrder::IsFinished(const Table& table) const {
  return table.mark.unfilled.empty() && table.mark.swept == store_.state().range;
}

bool KeyOrder::has_work() const {
  return !std::ranges::all_of(tables_, [&](const auto& each) { return IsFinished(each.second); });
}

absl::StatusOr<int> KeyOrder::Step(int keys_max, absl::FunctionRef<bool()> is_late) {
  const auto due =
      std::ranges::find_if(tables_, [&](const auto& each) { return !IsFinished(each.second); });
  if (due == tables_.end() || !IsWritable()) return 0;
  return Advance(due->first, keys_max, is_late);
}

// The fill walks over the items, and the sweep over the records.
absl::StatusOr<int> KeyOrder::Advance(uint64_t id, int keys_max,
                                      absl::FunctionRef<bool()> is_late) {
  const model::TokenRange& own = *store_.state().range;
  Table next = tables_.at(id);
  const bool fills = !next.mark.unfilled.empty();
  std::string& cursor = fills ? next.mark.unfilled : next.unswept;
  model::KeyRange keys = fills ? model::TableRange(id, own) : KeyOrderRange({.table = id});
  keys.start = std::max(keys.start, cursor);
  leveldb::WriteBatch batch;
  int count = 0;
  const auto iterator = store_.NewIterator(false, keys);
  const auto has_key = [&] { return iterator->Valid() && keys.Contains(ViewOf(iterator->key())); };
  for (iterator->Seek(keys.start); has_key() && count < keys_max; iterator->Next(), ++count) {
    const absl::string_view key = ViewOf(iterator->key());
    if (fills) {
      batch.Put(KeyOrderKey(key), "");
    } else if (!own.Contains(model::TokenInKey(ItemKeyOfOrder(key)))) {
      RARE_BRANCH("prefix: a child deletes a foreign key's record");
      if (store_.reclaimer() != nullptr) store_.reclaimer()->Deleting(key);
      batch.Delete(SliceOf(key));
    }
    if (is_late()) keys_max = count + 1;
  }
  RETURN_IF_ERROR(store_.CheckIterator(*iterator));
  cursor = has_key() ? iterator->key().ToString() : "";
  if (!fills && cursor.empty()) next.mark.swept = own;
  batch.Put(KeyOrderMarkKey(id), EncodeKeyOrderMark(next.mark));
  RETURN_IF_ERROR(store_.WriteLocal(batch));
  tables_.at(id) = std::move(next);
  return std::max(count, 1);
}

}  // namespace ringleader

#include "node/partition/state/kept_items.h"

#include "absl/strings/match.h"
#include "common/base/coding.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "model/codec/key_codec.h"
#include "model/item_codec.h"
#include "model/kept_key.h"
#include "node/storage/key_numbers.h"
#include "node/storage/leveldb_slice.h"
#include "node/storage/receipt_records.h"

namespace ringleader {

bool KeptItems::CountsIn(const TableInfo& table) {
  return !table.schema.expiry_attribute.empty() && table.replication.id == 0 &&
         !table.schema.large_items;
}

// The marks follow the three series of receipts, in the key space that replicas do not compare.
std::string KeptItems::MarkOf(absl::string_view key) {
  constexpr uint64_t kMarkSeries = 3;
  return NumberedKey(CallReceiptKeys().start.front(), kMarkSeries).append(key.data(), key.size());
}

absl::Status KeptItems::Load(Store& store, const AppliedTables& tables) {
  if (MUTANT("kept-keys-in-memory-only")) return absl::OkStatus();
  const std::string prefix = MarkOf("");
  const model::TokenRange tokens = store.state().range.value_or(model::TokenRange());
  leveldb::WriteBatch stale;
  bool has_stale = false;
  const auto iterator = store.NewIterator(false);
  for (iterator->Seek(prefix); iterator->Valid() && iterator->key().starts_with(prefix);
       iterator->Next()) {
    const absl::string_view key = ViewOf(iterator->key()).substr(prefix.size());
    Decoder decoder(ViewOf(iterator->value()));
    const std::chrono::milliseconds term(decoder.VarintUpTo(model::kKeptTermMax.count()));
    if (!decoder.ok() || key.size() < model::kKeyPrefixBytes)
      return absl::DataLossError("malformed mark of a kept key");
    if (tables.Get(model::TableInKey(key)) != nullptr && tokens.Contains(model::TokenInKey(key))) {
      kept_.emplace(key, Kept{clock_.Now(), term});
    } else {
      stale.Delete(iterator->key());
      has_stale = true;
    }
  }
  RETURN_IF_ERROR(store.CheckIterator(*iterator));
  return has_stale ? store.WriteLocal(stale) : absl::OkStatus();
}

// A restore turns expiry on after it has written the items.
void KeptItems::NotePut(absl::string_view key, absl::string_view item, const AppliedTables& tables,
                        leveldb::WriteBatch& batch) {
  Forget(key, batch);
  if (!IsItemKey(key)) return;
  const auto table = tables.find(model::TableInKey(key));
  if (table == tables.end() || !(CountsIn(*table->second) || table->second->is_restoring) ||
      !absl::StrContains(item, model::kKeptAttribute))
    return;
  const absl::StatusOr<model::Item> decoded = model::DecodeItem(item);
  const auto term = decoded.ok() ? model::KeptTermOf(*decoded) : std::nullopt;
  if (!term.has_value()) return;
  kept_.emplace(key, Kept{clock_.Now(), *term});
  std::string value;
  PutVarint(static_cast<uint64_t>(term->count()), value);
  batch.Put(MarkOf(key), value);
}

void KeptItems::Forget(absl::string_view key, leveldb::WriteBatch& batch) {
  const auto found = kept_.find(key);
  if (found == kept_.end()) return;
  batch.Delete(MarkOf(key));
  kept_.erase(found);
}

void KeptItems::NoteStored(absl::string_view key, const model::Item& item) {
  if (const auto term = model::KeptTermOf(item)) kept_.emplace(key, Kept{clock_.Now(), *term});
}

}  // namespace ringleader

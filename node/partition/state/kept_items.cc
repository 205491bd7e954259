#include "node/partition/state/kept_items.h"

#include "absl/strings/match.h"
#include "model/codec/key_codec.h"
#include "model/item_codec.h"
#include "model/kept_key.h"

namespace ringleader {

bool KeptItems::CountsIn(const TableInfo& table) {
  return !table.schema.expiry_attribute.empty() && table.replication.id == 0 &&
         !table.schema.large_items;
}

void KeptItems::NotePut(absl::string_view key, absl::string_view item,
                        const AppliedTables& tables) {
  Forget(key);
  if (!IsItemKey(key)) return;
  const auto table = tables.find(model::TableInKey(key));
  if (table == tables.end() || !CountsIn(*table->second) ||
      !absl::StrContains(item, model::kKeptAttribute))
    return;
  if (const absl::StatusOr<model::Item> decoded = model::DecodeItem(item); decoded.ok())
    NoteStored(key, *decoded);
}

void KeptItems::Forget(absl::string_view key) {
  if (const auto found = kept_.find(key); found != kept_.end()) kept_.erase(found);
}

void KeptItems::NoteStored(absl::string_view key, const model::Item& item) {
  if (const auto term = model::KeptTermOf(item)) kept_.emplace(key, Kept{clock_.Now(), *term});
}

}  // namespace ringleader

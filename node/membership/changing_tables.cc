#include "node/membership/changing_tables.h"

#include <algorithm>

namespace ringleader {

void ChangingTables::Take(const coordinator::v1::MapUpdate& update) {
  if (update.complete()) *this = {};
  for (const coordinator::v1::Table& table : update.tables()) {
    const bool has_changing_index =
        std::ranges::any_of(table.schema().indexes(), [](const coordinator::v1::Index& index) {
          return index.state() != coordinator::v1::INDEX_STATE_ACTIVE;
        });
    updated_ids_.erase(table.id());
    if (table.updating() || has_changing_index) updated_ids_.insert(table.id());
    if (table.state() == coordinator::v1::TABLE_STATE_ACTIVE && !table.updating() &&
        !has_changing_index) {
      ids_.erase(table.id());
    } else {
      ids_.insert(table.id());
    }
  }
  for (const uint64_t table : update.deleted_tables()) {
    ids_.erase(table);
    updated_ids_.erase(table);
  }
}

}  // namespace ringleader

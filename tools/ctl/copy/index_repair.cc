#include "ctl/copy/index_repair.h"

#include <algorithm>

#include "common/base/status.h"
#include "model/table_schema.h"
#include "model/vector.h"

namespace ringleader::ctl {
namespace {

constexpr Duration kBackfillPollPause = std::chrono::milliseconds(250);

bool FitsIndexKey(const Item& item, const std::vector<model::KeyAttribute>& key, size_t bytes_max) {
  size_t bytes = 0;
  for (const model::KeyAttribute& attribute : key) {
    const AttributeValue* const value = item.Find(attribute.name);
    if (value == nullptr) continue;
    if (value->type() != attribute.type || (!value->is_number() && value->bytes().empty()))
      return false;
    bytes += value->is_number() ? 0 : value->bytes().size();
  }
  return bytes <= bytes_max;
}

bool HasIndexNamed(const TableDescription& table, const std::string& name) {
  return std::ranges::any_of(table.indexes,
                             [&name](const auto& own) { return own.definition.name == name; });
}

}  // namespace

absl::StatusOr<bool> IndexRepair::Admit(const Item& item) {
  MutexLock lock(mutex_);
  bool is_admitted = false;
  for (const IndexDefinition& index : indexes_) {
    const bool fits = FitsIndexKey(item, index.partition_key, model::kPartitionKeyBytesMax) &&
                      FitsIndexKey(item, index.sort_key, model::kSortKeyBytesMax) &&
                      (!index.vector.has_value() ||
                       model::ValidateVectorItem(index.name, *index.vector, item).ok());
    if (fits || index.kind != IndexKind::kGlobal) continue;
    if (!progress_.was_empty()) return false;
    is_admitted = true;
    progress_.SetDropped(index.name, true);
    RETURN_IF_ERROR(progress_.Save());
    RETURN_IF_ERROR(target_.Update([&index](const TableDescription& table) {
      return HasIndexNamed(table, index.name)
                 ? std::optional(TableUpdate{.delete_indexes = {index.name}})
                 : std::nullopt;
    }));
  }
  return is_admitted;
}

absl::Status IndexRepair::Rebuild() {
  for (const IndexDefinition& index : indexes_) {
    if (!progress_.dropped_indexes().contains(index.name)) continue;
    RETURN_IF_ERROR(target_.Update([&index](const TableDescription& table) {
      return HasIndexNamed(table, index.name)
                 ? std::nullopt
                 : std::optional(TableUpdate{.create_indexes = {index}});
    }));
    progress_.SetDropped(index.name, false);
  }
  return absl::OkStatus();
}

absl::Status IndexRepair::AwaitBackfills() {
  for (;; BlockFor(kBackfillPollPause)) {
    ASSIGN_OR_RETURN(const TableDescription table, target_.Describe());
    if (std::ranges::count(table.indexes, IndexState::kBackfilling, &IndexDescription::state) == 0)
      return absl::OkStatus();
  }
}

}  // namespace ringleader::ctl

#include "node/execution/index_reads.h"

#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "model/error.h"
#include "model/error_cause.h"
#include "model/item_codec.h"

namespace ringleader {

absl::StatusOr<IndexRead> IndexRead::Plan(const model::TableSchema& table,
                                          const model::IndexCodec& index, bool all_attributes,
                                          const std::optional<model::Condition>& filter,
                                          const std::optional<model::Projection>& projection) {
  IndexRead read(table, index);
  if (index.schema().projection == model::ProjectionType::kAll) return read;
  std::set<std::string> missing;
  if (projection.has_value()) {
    for (const model::Path& path : projection->paths()) {
      if (!index.Projects(path.front().name)) missing.insert(path.front().name);
    }
  }
  std::set<std::string> unjudged;
  if (filter.has_value()) {
    for (const model::Path* path : filter->Paths()) {
      if (!index.Projects(path->front().name)) unjudged.insert(path->front().name);
    }
  }
  if (index.is_global()) {
    const std::string& name = index.schema().name;
    if (all_attributes) {
      return model::InvalidParameter(
          absl::StrCat("Select type ALL_ATTRIBUTES is not supported for global secondary index ",
                       name, " because its projection type is not ALL"));
    }
    if (!missing.empty()) {
      return model::InvalidParameter(absl::StrCat("Global secondary index ", name,
                                                  " does not project [",
                                                  absl::StrJoin(missing, ", "), "]"));
    }
    if (unjudged.empty()) return read;
    return model::InvalidParameter(
        absl::StrCat("Secondary index ", name, " does not project one or more filter attributes: [",
                     absl::StrJoin(unjudged, ", "), "]"));
  }
  read.all_attributes_ = all_attributes;
  read.fetches_ = all_attributes || !missing.empty() || !unjudged.empty();
  return read;
}

absl::Status IndexRead::CheckQueryFilter(const model::Condition& filter) const {
  for (const model::Path* path : filter.Paths()) {
    if (!index_.IsIndexKey(path->front().name)) continue;
    return model::WithCause(
        model::ErrorCause::kKeyInFilter,
        model::ValidationError(absl::StrCat("Filter Expression can only contain non-primary key "
                                            "attributes: Primary key attribute: ",
                                            path->front().name)));
  }
  return absl::OkStatus();
}

absl::StatusOr<model::Item> IndexRead::Fetch(const model::Item& entry, Store& store) const {
  const absl::StatusOr<std::string> value =
      store.Get(model::EncodeItemKey(table_->id, table_->KeyOf(entry)));
  if (absl::IsNotFound(value.status())) {
    return absl::DataLossError(
        absl::StrCat("an entry of index ", index_.schema().name, " has no item"));
  }
  RETURN_IF_ERROR(value.status());
  return DecodeItemValue(*value);
}

uint64_t CollectionBytes(const model::TableSchema& table, absl::string_view item_key,
                         const Store& store) {
  const model::Token token = model::TokenInKey(item_key);
  const auto bytes_under = [&](model::TableId id) {
    const model::KeyRange range = model::TableRange(id, {token, token});
    return store.ApproximateBytes(range.start, range.limit);
  };
  uint64_t bytes = bytes_under(table.id);
  for (const model::IndexSchema& index : table.local_indexes) bytes += bytes_under(index.id);
  return bytes;
}

absl::StatusOr<model::Item> DecodeItemValue(absl::string_view value) {
  ASSIGN_OR_RETURN(const StoredItem stored, DecodeStoredItem(value));
  absl::StatusOr<model::Item> item = model::DecodeItem(stored.item);
  if (!item.ok()) return absl::DataLossError(item.status().message());
  return item;
}

}  // namespace ringleader

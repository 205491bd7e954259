#include "model/codec/index_codec.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "model/error.h"

namespace ringleader::model {

std::vector<IndexCodec> IndexCodec::AllOf(const TableSchema& table) {
  std::vector<IndexCodec> all;
  all.reserve(table.local_indexes.size() + table.global_indexes.size());
  for (const IndexSchema& index : table.local_indexes) all.push_back({table, index, false});
  for (const IndexSchema& index : table.global_indexes) all.push_back({table, index, true});
  return all;
}

std::optional<IndexCodec> IndexCodec::Find(const TableSchema& table, absl::string_view name) {
  for (const IndexCodec& index : AllOf(table)) {
    if (index.schema().name == name) return index;
  }
  return std::nullopt;
}

std::optional<IndexCodec> IndexCodec::Find(const TableSchema& table, TableId id) {
  for (const IndexCodec& index : AllOf(table)) {
    if (index.schema().id == id) return index;
  }
  return std::nullopt;
}

std::optional<std::string> IndexCodec::KeyOf(const Item& item) const {
  std::vector<const AttributeValue*> values;
  for (const KeyAttribute* part : index_->PartitionKey()) values.push_back(item.Find(part->name));
  for (const KeyAttribute* part : index_->SortKey()) values.push_back(item.Find(part->name));
  if (std::find(values.begin(), values.end(), nullptr) != values.end()) return std::nullopt;
  if (!index_->ValidateKeys(item).ok()) return std::nullopt;
  const KeyView base = table_->KeyOf(item);
  values.push_back(base.partition);
  if (base.sort != nullptr) values.push_back(base.sort);
  return Prefix(values);
}

absl::StatusOr<std::string> IndexCodec::KeyOfStart(const Item& start) const {
  Item base;
  for (const auto& [name, value] : start) {
    if (table_->key.Contains(name)) base.Set(name, value);
  }
  if (table_->ValidateKey(base).ok() && KeyAttributesOf(start).size() == start.size()) {
    if (std::optional<std::string> key = KeyOf(start)) return *std::move(key);
  }
  return ValidationError("The provided starting key is invalid");
}

std::string IndexCodec::Prefix(absl::Span<const AttributeValue* const> values) const {
  const size_t partition_parts = 1 + index_->more_partition.size();
  CHECK_GE(values.size(), partition_parts);
  std::string partition;
  for (const AttributeValue* value : values.first(partition_parts))
    AppendKeyComponent(*value, &partition);
  const Token token = TokenOf(is_global_ ? index_->id : table_->id, partition);
  std::string prefix = EncodePartitionPrefix(index_->id, token, *values.front());
  for (const AttributeValue* value : values.subspan(1)) AppendKeyComponent(*value, &prefix);
  return prefix;
}

Item IndexCodec::EntryOf(const Item& item) const {
  if (index_->projection == ProjectionType::kAll) return item;
  Item entry;
  for (const auto& [name, value] : item) {
    if (Projects(name)) entry.Set(name, value);
  }
  return entry;
}

Item IndexCodec::KeyAttributesOf(const Item& item) const {
  Item key;
  for (const auto& [name, value] : item) {
    if (table_->key.Contains(name) || IsIndexKey(name)) key.Set(name, value);
  }
  return key;
}

bool IndexCodec::Projects(absl::string_view attribute) const {
  const std::vector<std::string>& included = index_->non_key_attributes;
  return index_->projection == ProjectionType::kAll || table_->key.Contains(attribute) ||
         IsIndexKey(attribute) ||
         std::find(included.begin(), included.end(), attribute) != included.end();
}

bool IndexCodec::IsIndexKey(absl::string_view attribute) const {
  const auto is_named = [attribute](const KeyAttribute& part) { return part.name == attribute; };
  return index_->key.Contains(attribute) || std::ranges::any_of(index_->more_partition, is_named) ||
         std::ranges::any_of(index_->more_sort, is_named);
}

absl::Status NoSuchIndex(absl::string_view name) {
  return ValidationError(absl::StrCat("The table does not have the specified index: ", name));
}

}  // namespace ringleader::model

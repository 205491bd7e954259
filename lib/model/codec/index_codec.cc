#include "model/codec/index_codec.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "model/error.h"
#include "model/vector.h"

namespace ringleader::model {

std::vector<IndexCodec> IndexCodec::AllOf(const TableSchema& table) {
  std::vector<IndexCodec> all;
  all.reserve(table.local_indexes.size() + table.global_indexes.size());
  for (const IndexSchema& index : table.local_indexes) all.push_back({table, index, false});
  for (const IndexSchema& index : table.global_indexes)
    all.push_back({table, index, !index.key.partition.name.empty()});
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
  if (index_->vector.has_value() && item.Find(index_->vector->attribute) == nullptr)
    return std::nullopt;
  return index_->ValidateKeys(item).ok() ? KeyOfValid(item) : std::nullopt;
}

std::optional<std::string> IndexCodec::KeyOfEntry(const Item& entry) const {
  if (!index_->vector.has_value()) return KeyOf(entry);
  const AttributeValue* const packed = entry.Find(index_->vector->attribute);
  const bool is_valid = packed != nullptr && packed->is_binary() &&
                        packed->binary().size() == index_->vector->dimensions * sizeof(float) &&
                        index_->ValidateKeys(KeyAttributesOf(entry)).ok();
  return is_valid ? KeyOfValid(entry) : std::nullopt;
}

std::optional<std::string> IndexCodec::KeyOfValid(const Item& item) const {
  std::vector<const AttributeValue*> values;
  for (const KeyAttribute* part : index_->PartitionKey()) values.push_back(item.Find(part->name));
  for (const KeyAttribute* part : index_->SortKey()) values.push_back(item.Find(part->name));
  if (std::find(values.begin(), values.end(), nullptr) != values.end()) return std::nullopt;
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
  const std::optional<VectorDefinition>& vector = index_->vector;
  if (index_->projection == ProjectionType::kAll && !vector.has_value()) return item;
  Item entry;
  for (const auto& [name, value] : item) {
    if (vector.has_value() && name == vector->attribute) {
      entry.Set(name, AttributeValue::Binary(PackFloats(FloatsOf(value).value())));
    } else if (Projects(name)) {
      entry.Set(name, value);
    }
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
  if (const std::optional<VectorDefinition>& vector = index_->vector;
      vector.has_value() &&
      (attribute == vector->attribute ||
       std::ranges::count(vector->filters, attribute, &KeyAttribute::name) > 0)) {
    return true;
  }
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

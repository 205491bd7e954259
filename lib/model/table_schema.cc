#include "model/table_schema.h"

#include <algorithm>
#include <map>

#include "absl/container/flat_hash_set.h"
#include "absl/strings/ascii.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "model/error.h"
#include "model/error_cause.h"
#include "model/large_items.h"
#include "model/vector.h"

namespace ringleader::model {
namespace {

constexpr size_t kNameBytesMin = 3;
constexpr size_t kNameBytesMax = 255;
constexpr size_t kKeyNameBytesMax = 255;

absl::Status KeyMismatch() {
  return WithCause(ErrorCause::kKeyMismatch,
                   ValidationError("The provided key element does not match the schema"));
}

// Types by attribute name over the table and its indexes: one attribute, one type.
using Definitions = std::map<std::string, AttributeType>;

absl::Status ValidateKeyAttribute(const KeyAttribute& attribute, Definitions* definitions) {
  if (attribute.name.empty() || attribute.name.size() > kKeyNameBytesMax) {
    return InvalidParameter(absl::StrCat("The name of a key attribute must have 1 to ",
                                         kKeyNameBytesMax, " bytes: '", attribute.name, "'"));
  }
  if (attribute.type != AttributeType::kString && attribute.type != AttributeType::kNumber &&
      attribute.type != AttributeType::kBinary) {
    return InvalidParameter(absl::StrCat("The type of key attribute ", attribute.name,
                                         " must be S, N or B, not ", TypeName(attribute.type)));
  }
  const auto [at, is_new] = definitions->emplace(attribute.name, attribute.type);
  if (!is_new && at->second != attribute.type) {
    return InvalidParameter(
        absl::StrCat("Duplicate AttributeName in AttributeDefinitions: ", attribute.name,
                     " is both ", TypeName(at->second), " and ", TypeName(attribute.type)));
  }
  return absl::OkStatus();
}

absl::Status ValidateKeySchema(const KeySchema& key, Definitions* definitions) {
  RETURN_IF_ERROR(ValidateKeyAttribute(key.partition, definitions));
  if (!key.sort.has_value()) return absl::OkStatus();
  if (key.sort->name == key.partition.name) {
    return ValidationError(
        "Both the Hash Key and the Range Key element in the KeySchema have the same name");
  }
  return ValidateKeyAttribute(*key.sort, definitions);
}

absl::Status ValidateProjection(const IndexSchema& index) {
  const size_t named = index.non_key_attributes.size();
  if (index.projection == ProjectionType::kInclude) {
    if (named == 0) {
      return InvalidParameter("ProjectionType is INCLUDE, but NonKeyAttributes is not specified");
    }
  } else if (named != 0) {
    return InvalidParameter(absl::StrCat(
        "ProjectionType is ", index.projection == ProjectionType::kAll ? "ALL" : "KEYS_ONLY",
        ", but NonKeyAttributes is specified"));
  }
  absl::flat_hash_set<absl::string_view> seen;
  for (const std::string& name : index.non_key_attributes) {
    if (name.empty() || name.size() > kKeyNameBytesMax || !seen.insert(name).second) {
      return InvalidParameter(
          absl::StrCat("NonKeyAttributes are empty, too long or named twice: '", name, "'"));
    }
  }
  return absl::OkStatus();
}

absl::Status ValidateLocalIndex(const TableSchema& table, const IndexSchema& index) {
  if (!table.key.sort.has_value()) {
    return InvalidParameter(
        "Table KeySchema does not have a range key, which is required when specifying a "
        "LocalSecondaryIndex");
  }
  if (!index.key.sort.has_value()) {
    return InvalidParameter(
        absl::StrCat("Index KeySchema does not have a range key for index: ", index.name));
  }
  if (index.key.partition.name != table.key.partition.name) {
    return InvalidParameter(absl::StrCat(
        "Index KeySchema does not have the same leading hash key as table KeySchema for index: ",
        index.name, ". index hash key: ", index.key.partition.name,
        ", table hash key: ", table.key.partition.name));
  }
  return absl::OkStatus();
}

absl::Status ValidateVectorIndex(const IndexSchema& index, const VectorDefinition& vector,
                                 Definitions* definitions) {
  if (vector.attribute.empty() || vector.attribute.size() > kKeyNameBytesMax) {
    return InvalidParameter(absl::StrCat("The name of the vector attribute must have 1 to ",
                                         kKeyNameBytesMax, " bytes for index: ", index.name));
  }
  if (vector.dimensions == 0 || vector.dimensions > kVectorDimensionsMax) {
    return InvalidParameter(absl::StrCat("Number of dimensions must be between 1 and ",
                                         kVectorDimensionsMax, " inclusive."));
  }
  if (vector.filters.size() > kVectorFiltersMax) {
    return InvalidParameter(absl::StrCat("SearchSchema may have at most ", kVectorFiltersMax,
                                         " INLINE_FILTER elements for index: ", index.name));
  }
  absl::flat_hash_set<absl::string_view> names;
  for (const KeyAttribute* attribute : SearchAttributesOf(index)) {
    RETURN_IF_ERROR(ValidateKeyAttribute(*attribute, definitions));
    if (names.insert(attribute->name).second) continue;
    return InvalidParameter(absl::StrCat("SearchSchema names the attribute ", attribute->name,
                                         " twice for index: ", index.name));
  }
  return absl::OkStatus();
}

// No item could satisfy two different demands on one attribute.
absl::Status ValidateVectorAttributes(const TableSchema& table, const Definitions& definitions) {
  std::map<std::string, uint32_t> dimensions;
  for (const IndexSchema& index : table.global_indexes) {
    if (!index.vector.has_value()) continue;
    const std::string& name = index.vector->attribute;
    if (definitions.contains(name)) {
      return InvalidParameter(absl::StrCat(
          "The vector attribute ", name, " cannot also be a key or an element of a SearchSchema"));
    }
    if (dimensions.emplace(name, index.vector->dimensions).first->second !=
        index.vector->dimensions) {
      return InvalidParameter(absl::StrCat(
          "Conflicting attribute definition for '", name,
          "'. All VectorIndexes on the same vector attribute must use the same dimensions."));
    }
  }
  return absl::OkStatus();
}

absl::Status ValidateIndexes(const TableSchema& table, Definitions* definitions) {
  if (table.local_indexes.size() > kLocalIndexesMax) {
    return InvalidParameter("Number of LocalSecondaryIndexes exceeds per-table limit of 5");
  }
  const size_t vectors = std::ranges::count_if(
      table.global_indexes, [](const IndexSchema& index) { return index.vector.has_value(); });
  if (vectors > kVectorIndexesMax)
    return InvalidParameter("VectorIndex count exceeds the per-table limit of 5");
  if (table.global_indexes.size() - vectors > kGlobalIndexesMax) {
    return InvalidParameter("GlobalSecondaryIndex count exceeds the per-table limit of 20");
  }
  absl::flat_hash_set<absl::string_view> names;
  size_t non_key_attributes = 0;
  for (const auto* indexes : {&table.local_indexes, &table.global_indexes}) {
    for (const IndexSchema& index : *indexes) {
      RETURN_IF_ERROR(ValidateName(index.name, "IndexName"));
      if (!names.insert(index.name).second) {
        return InvalidParameter(absl::StrCat("Duplicate index name: ", index.name));
      }
      RETURN_IF_ERROR(index.vector.has_value()
                          ? ValidateVectorIndex(index, *index.vector, definitions)
                          : ValidateKeySchema(index.key, definitions));
      RETURN_IF_ERROR(ValidateProjection(index));
      if (indexes == &table.local_indexes) RETURN_IF_ERROR(ValidateLocalIndex(table, index));
      non_key_attributes += index.non_key_attributes.size();
    }
  }
  if (non_key_attributes > kNonKeyAttributesMax) {
    return InvalidParameter(absl::StrCat("NonKeyAttributes of all indexes together are ",
                                         non_key_attributes, "; at most ", kNonKeyAttributesMax,
                                         " are allowed"));
  }
  return ValidateVectorAttributes(table, *definitions);
}

absl::Status ValidateIndexKeyValue(const IndexSchema& index, const KeyAttribute& attribute,
                                   bool is_partition_key, const Item& item) {
  const AttributeValue* value = item.Find(attribute.name);
  if (value == nullptr) return absl::OkStatus();  // not in this index
  if (value->type() != attribute.type) {
    return InvalidParameter(absl::StrCat(
        "Type mismatch for Index Key ", attribute.name, " Expected: ", TypeName(attribute.type),
        " Actual: ", TypeName(value->type()), " IndexName: ", index.name));
  }
  if (attribute.type != AttributeType::kNumber && value->bytes().empty()) {
    return WithCause(
        ErrorCause::kEmptyKey,
        ValidationError(absl::StrCat(
            "One or more parameter values are not valid. A value specified for a secondary index "
            "key "
            "is not supported. The AttributeValue for a key attribute cannot contain an empty ",
            value->is_string() ? "string" : "binary", " value. IndexName: ", index.name,
            ", IndexKey: ", attribute.name)));
  }
  const size_t bytes_max = is_partition_key ? kPartitionKeyBytesMax : kSortKeyBytesMax;
  if (ValueBytes(*value) <= bytes_max) return absl::OkStatus();
  return InvalidParameter(absl::StrCat(
      "Size limit exceeded for Index Key ", attribute.name, " Actual Size: ", ValueBytes(*value),
      " bytes Max Size: ", bytes_max, " bytes IndexName: ", index.name));
}

absl::Status ValidateIndexKeys(const std::vector<IndexSchema>& indexes, const Item& item) {
  for (const IndexSchema& index : indexes) RETURN_IF_ERROR(index.ValidateKeys(item));
  return absl::OkStatus();
}

// The length limits apply to all attributes of a key together.
absl::Status ValidateKeyParts(const IndexSchema& index,
                              const std::vector<const KeyAttribute*>& parts, bool is_partition_key,
                              const Item& item) {
  size_t bytes = 0;
  for (const KeyAttribute* attribute : parts) {
    RETURN_IF_ERROR(ValidateIndexKeyValue(index, *attribute, is_partition_key, item));
    if (const AttributeValue* value = item.Find(attribute->name)) bytes += ValueBytes(*value);
  }
  const size_t bytes_max = is_partition_key ? kPartitionKeyBytesMax : kSortKeyBytesMax;
  if (bytes <= bytes_max) return absl::OkStatus();
  return InvalidParameter(absl::StrCat(
      "Aggregated size of all ", is_partition_key ? "hash" : "range",
      " keys has exceeded the size limit of ", bytes_max, " bytes IndexName: ", index.name));
}

// The value of a key attribute of an item that is to be stored.
absl::StatusOr<const AttributeValue*> FindKeyInItem(const KeyAttribute& attribute, const Item& item,
                                                    bool is_partition_key) {
  const AttributeValue* value = item.Find(attribute.name);
  if (value == nullptr) {
    return InvalidParameter(absl::StrCat("Missing the key ", attribute.name, " in the item"));
  }
  if (value->type() != attribute.type) {
    return InvalidParameter(absl::StrCat("Type mismatch for key ", attribute.name,
                                         " expected: ", TypeName(attribute.type),
                                         " actual: ", TypeName(value->type())));
  }
  RETURN_IF_ERROR(ValidateKeyBytes(attribute, *value, is_partition_key));
  return value;
}

}  // namespace

absl::Status ValidateName(absl::string_view name, absl::string_view field) {
  if (name.size() < kNameBytesMin || name.size() > kNameBytesMax) {
    return ValidationError(
        absl::StrCat(field, " must be at least 3 characters long and at most 255 characters long"));
  }
  for (const char c : name) {
    if (absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '_' || c == '-' || c == '.') {
      continue;
    }
    std::string parameter(field);
    parameter[0] = absl::ascii_tolower(static_cast<unsigned char>(parameter[0]));
    return ValidationError(absl::StrCat(
        "1 validation error detected: Value '", name, "' at '", parameter,
        "' failed to satisfy constraint: Member must satisfy regular expression pattern: "
        "[a-zA-Z0-9_.-]+"));
  }
  return absl::OkStatus();
}

absl::Status ValidateKeyBytes(const KeyAttribute& attribute, const AttributeValue& value,
                              bool is_partition_key) {
  if (value.is_number()) return absl::OkStatus();
  const size_t bytes = value.bytes().size();
  if (bytes == 0) {
    return WithCause(ErrorCause::kEmptyKey,
                     ValidationError(absl::StrCat("One or more parameter values are not valid. The "
                                                  "AttributeValue for a key attribute cannot "
                                                  "contain an empty ",
                                                  value.is_string() ? "string" : "binary",
                                                  " value. Key: ", attribute.name)));
  }
  if (is_partition_key && bytes > kPartitionKeyBytesMax) {
    return InvalidParameter("Size of hashkey has exceeded the maximum size limit of2048 bytes");
  }
  if (!is_partition_key && bytes > kSortKeyBytesMax) {
    return InvalidParameter(
        "Aggregated size of all range keys has exceeded the size limit of 1024 bytes");
  }
  return absl::OkStatus();
}

std::vector<const KeyAttribute*> IndexSchema::PartitionKey() const {
  if (vector.has_value() && key.partition.name.empty()) return {};
  std::vector<const KeyAttribute*> attributes = {&key.partition};
  for (const KeyAttribute& attribute : more_partition) attributes.push_back(&attribute);
  return attributes;
}

std::vector<const KeyAttribute*> IndexSchema::SortKey() const {
  if (!key.sort.has_value()) return {};
  std::vector<const KeyAttribute*> attributes = {&*key.sort};
  for (const KeyAttribute& attribute : more_sort) attributes.push_back(&attribute);
  return attributes;
}

absl::Status IndexSchema::ValidateKeys(const Item& item) const {
  RETURN_IF_ERROR(ValidateKeyParts(*this, PartitionKey(), true, item));
  if (vector.has_value()) return ValidateVectorItem(name, *vector, item);
  return ValidateKeyParts(*this, SortKey(), false, item);
}

absl::Status TableSchema::Validate() const {
  if (!large_items || !IsReservedTable(name)) RETURN_IF_ERROR(ValidateName(name, "TableName"));
  Definitions definitions;
  RETURN_IF_ERROR(ValidateKeySchema(key, &definitions));
  return ValidateIndexes(*this, &definitions);
}

absl::StatusOr<KeyView> TableSchema::ValidateKey(const Item& key_item) const {
  KeyView view;
  if (key_item.size() != (key.sort.has_value() ? 2u : 1u)) return KeyMismatch();
  view.partition = key_item.Find(key.partition.name);
  if (view.partition == nullptr || view.partition->type() != key.partition.type) {
    return KeyMismatch();
  }
  if (key.sort.has_value()) {
    view.sort = key_item.Find(key.sort->name);
    if (view.sort == nullptr || view.sort->type() != key.sort->type) return KeyMismatch();
  }
  RETURN_IF_ERROR(ValidateKeyBytes(key.partition, *view.partition, true));
  if (view.sort != nullptr) RETURN_IF_ERROR(ValidateKeyBytes(*key.sort, *view.sort, false));
  return view;
}

absl::StatusOr<KeyView> TableSchema::ValidateItemKeys(const Item& item) const {
  KeyView view;
  ASSIGN_OR_RETURN(view.partition, FindKeyInItem(key.partition, item, true));
  if (key.sort.has_value()) {
    ASSIGN_OR_RETURN(view.sort, FindKeyInItem(*key.sort, item, false));
  }
  RETURN_IF_ERROR(ValidateIndexKeys(global_indexes, item));
  RETURN_IF_ERROR(ValidateIndexKeys(local_indexes, item));
  return view;
}

KeyView TableSchema::KeyOf(const Item& item) const {
  KeyView view;
  view.partition = item.Find(key.partition.name);
  CHECK(view.partition != nullptr) << "an item of " << name << " without " << key.partition.name;
  if (key.sort.has_value()) {
    view.sort = item.Find(key.sort->name);
    CHECK(view.sort != nullptr) << "an item of " << name << " without " << key.sort->name;
  }
  return view;
}

Item TableSchema::CopyKey(const KeyView& view) const {
  Item item;
  item.Set(key.partition.name, *view.partition);
  if (key.sort.has_value()) item.Set(key.sort->name, *view.sort);
  return item;
}

}  // namespace ringleader::model

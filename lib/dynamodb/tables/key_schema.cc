#include "dynamodb/tables/key_schema.h"

#include <algorithm>
#include <set>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "dynamodb/errors.h"

namespace ringleader::dynamodb {
namespace {

constexpr int kKeyAttributesMax = 4;  // of the partition key or the sort key of a global index

absl::Status UndefinedKey(const Field& elements, const KeyTypes& types) {
  std::vector<absl::string_view> keys, defined;
  for (const Field& element : elements.children) keys.push_back(element["AttributeName"].text);
  for (const auto& [name, type] : types) defined.push_back(name);
  return InvalidParameter(absl::StrCat(
      "Some index key attributes are not defined in AttributeDefinitions. Keys: [",
      absl::StrJoin(keys, ", "), "], AttributeDefinitions: [", absl::StrJoin(defined, ", "), "]"));
}

// Fills the keys of `index`. Only a global index may have several attributes in either key.
absl::Status ReadKeys(const Field& elements, const KeyTypes& types, meta::Index& index) {
  std::set<std::string> names;
  for (const Field& element : elements.children) {
    const std::string& name = element["AttributeName"].text;
    const bool is_hash = element["KeyType"].text == "HASH";
    const auto type = types.find(name);
    if (type == types.end()) return UndefinedKey(elements, types);
    if (names.empty() && !is_hash)
      return ValidationError(
          "Invalid KeySchema: The first KeySchemaElement is not a HASH key type");
    if (!names.empty() && is_hash && !index.global()) {
      return ValidationError(
          "Invalid KeySchema: The second KeySchemaElement is not a RANGE key type");
    }
    if (is_hash && !index.sort_key().empty()) {
      return ValidationError(
          "Invalid KeySchema: All HASH key attributes must precede the RANGE key attributes");
    }
    if (!names.insert(name).second) {
      return ValidationError(
          "Both the Hash Key and the Range Key element in the KeySchema have the same name");
    }
    meta::KeyAttribute& attribute = is_hash ? *index.add_partition_key() : *index.add_sort_key();
    attribute.set_name(name);
    attribute.set_type(type->second);
  }
  if (index.partition_key_size() <= kKeyAttributesMax && index.sort_key_size() <= kKeyAttributesMax)
    return absl::OkStatus();
  return ValidationError(absl::StrCat("Invalid KeySchema: A key can have at most ",
                                      kKeyAttributesMax, " HASH and ", kKeyAttributesMax,
                                      " RANGE attributes"));
}

absl::Status ReadProjection(const Field& projection, meta::Index& index) {
  const std::string& type = projection["ProjectionType"].text;
  const Field& attributes = projection["NonKeyAttributes"];
  if (type.empty()) return InvalidParameter("Unknown ProjectionType: null");
  if ((type == "INCLUDE") != static_cast<bool>(attributes)) {
    return InvalidParameter(absl::StrCat("ProjectionType is ", type, ", but NonKeyAttributes is ",
                                         attributes ? "" : "not ", "specified"));
  }
  index.set_projection(type == "ALL"       ? meta::PROJECTION_ALL
                       : type == "INCLUDE" ? meta::PROJECTION_INCLUDE
                                           : meta::PROJECTION_KEYS_ONLY);
  std::set<std::string> names;
  for (const Field& attribute : attributes.children) {
    if (!names.insert(attribute.text).second)
      return InvalidParameter("Duplicate element in NonKeyAttributes: " + attribute.text);
    index.add_non_key_attributes(attribute.text);
  }
  return absl::OkStatus();
}

absl::Status CheckLocalKey(const meta::Index& index, const meta::TableSchema& schema) {
  if (index.sort_key().empty())
    return InvalidParameter("Index KeySchema does not have a range key for index: " + index.name());
  if (index.partition_key(0).name() != schema.partition_key().name()) {
    return InvalidParameter(absl::StrCat(
        "Index KeySchema does not have the same leading hash key as table KeySchema for index: ",
        index.name(), ". index hash key: ", index.partition_key(0).name(),
        ", table hash key: ", schema.partition_key().name()));
  }
  return absl::OkStatus();
}

}  // namespace

IndexFamily FamilyOf(const meta::Index& index) {
  if (index.has_vector()) return IndexFamily::kVector;
  return index.global() ? IndexFamily::kGlobal : IndexFamily::kLocal;
}

absl::string_view ListNameOf(IndexFamily family) {
  if (family == IndexFamily::kVector) return "VectorIndexes";
  return family == IndexFamily::kGlobal ? "GlobalSecondaryIndexes" : "LocalSecondaryIndexes";
}

size_t CountIndexes(const meta::TableSchema& schema, IndexFamily family) {
  return std::ranges::count(schema.indexes(), family, FamilyOf);
}

const meta::Index* FindIndex(const meta::TableSchema& schema, absl::string_view name) {
  for (const meta::Index& index : schema.indexes()) {
    if (index.name() == name) return &index;
  }
  return nullptr;
}

absl::StatusOr<KeyTypes> ReadAttributeDefinitions(const Field& definitions) {
  KeyTypes types;
  for (const Field& definition : definitions.children) {
    const std::string& name = definition["AttributeName"].text;
    const std::string& type = definition["AttributeType"].text;
    if (!types
             .emplace(name, type == "S"   ? meta::KEY_TYPE_STRING
                            : type == "N" ? meta::KEY_TYPE_NUMBER
                                          : meta::KEY_TYPE_BINARY)
             .second) {
      return InvalidParameter("Duplicate AttributeName in AttributeDefinitions: " + name);
    }
  }
  return types;
}

KeyTypes KeyTypesOf(const meta::TableSchema& schema) {
  KeyTypes types = {{schema.partition_key().name(), schema.partition_key().type()}};
  if (!schema.sort_key().name().empty()) types[schema.sort_key().name()] = schema.sort_key().type();
  for (const meta::Index& index : schema.indexes()) {
    for (const meta::KeyAttribute& key : index.partition_key()) types[key.name()] = key.type();
    for (const meta::KeyAttribute& key : index.sort_key()) types[key.name()] = key.type();
    const meta::VectorIndex& vector = index.vector();
    if (vector.has_hash()) types[vector.hash().name()] = vector.hash().type();
    for (const meta::KeyAttribute& key : vector.filters()) types[key.name()] = key.type();
  }
  return types;
}

absl::StatusOr<meta::TableSchema> ReadTableKey(const Field& elements, const KeyTypes& types) {
  if (elements.children.size() > types.size())
    return ValidationError("Invalid KeySchema: Some index key attribute have no definition");
  meta::Index keys;
  RETURN_IF_ERROR(ReadKeys(elements, types, keys));
  meta::TableSchema schema;
  *schema.mutable_partition_key() = keys.partition_key(0);
  if (!keys.sort_key().empty()) *schema.mutable_sort_key() = keys.sort_key(0);
  return schema;
}

absl::StatusOr<meta::Index> ReadIndex(const Field& given, bool is_global, const KeyTypes& types,
                                      const meta::TableSchema& schema) {
  if (!is_global && schema.sort_key().name().empty()) {
    return InvalidParameter(
        "Table KeySchema does not have a range key, which is required when specifying a "
        "LocalSecondaryIndex");
  }
  meta::Index index;
  index.set_name(given["IndexName"].text);
  index.set_global(is_global);
  RETURN_IF_ERROR(ReadKeys(given["KeySchema"], types, index));
  if (!is_global) RETURN_IF_ERROR(CheckLocalKey(index, schema));
  RETURN_IF_ERROR(ReadProjection(given["Projection"], index));
  if (FindIndex(schema, index.name()) != nullptr)
    return InvalidParameter("Duplicate index name: " + index.name());
  return index;
}

absl::StatusOr<meta::Index> ReadVectorIndex(const Field& given, const KeyTypes& types,
                                            const meta::TableSchema& schema) {
  meta::Index index;
  index.set_name(given["IndexName"].text);
  index.set_global(true);
  meta::VectorIndex& vector = *index.mutable_vector();
  vector.set_attribute(given["VectorAttribute"]["AttributeName"].text);
  vector.set_dimensions(
      static_cast<uint32_t>(std::min<int64_t>(given["Dimensions"].number, UINT32_MAX)));
  meta::VectorIndex::Distance distance{};
  meta::VectorIndex::Distance_Parse("DISTANCE_" + given["DistanceFunction"].text, &distance);
  vector.set_distance(distance);
  for (const Field& element : given["SearchSchema"].children) {
    const auto type = types.find(element["AttributeName"].text);
    if (type == types.end())
      return InvalidParameter(
          "One element in SearchSchema is not defined in attribute definitions");
    const bool is_hash = element["SearchSchemaElementType"].text == "HASH";
    if (is_hash && vector.has_hash())
      return InvalidParameter("SearchSchema may have at most one HASH element for index: " +
                              index.name());
    meta::KeyAttribute& attribute = is_hash ? *vector.mutable_hash() : *vector.add_filters();
    attribute.set_name(type->first);
    attribute.set_type(type->second);
  }
  RETURN_IF_ERROR(ReadProjection(given["Projection"], index));
  if (FindIndex(schema, index.name()) != nullptr)
    return InvalidParameter("Duplicate index name: " + index.name());
  return index;
}

absl::Status VectorsNeedOnDemand() {
  return InvalidParameter("Vector indexes are only supported for PAY_PER_REQUEST tables");
}

}  // namespace ringleader::dynamodb

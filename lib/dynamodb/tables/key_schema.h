// Reads AttributeDefinitions, KeySchema and the definitions of indexes. Thread-safe. Every error is
// a ValidationException.
#ifndef RINGLEADER_DYNAMODB_TABLES_KEY_SCHEMA_H_
#define RINGLEADER_DYNAMODB_TABLES_KEY_SCHEMA_H_

#include <array>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "dynamodb/request/shape.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"

namespace ringleader::dynamodb {

namespace meta = ::ringleader::coordinator::v1;

// DynamoDB lists each family of indexes under a member of its own.
enum class IndexFamily : uint8_t { kLocal, kGlobal, kVector };
inline constexpr std::array kIndexFamilies = {IndexFamily::kLocal, IndexFamily::kGlobal,
                                              IndexFamily::kVector};

IndexFamily FamilyOf(const meta::Index& index);
// Returns a name such as "VectorIndexes".
absl::string_view ListNameOf(IndexFamily family);
size_t CountIndexes(const meta::TableSchema& schema, IndexFamily family);

// Returns the index of that name, or null.
const meta::Index* FindIndex(const meta::TableSchema& schema, absl::string_view name);

// The types of key attributes, by name.
using KeyTypes = std::map<std::string, meta::KeyType>;

absl::StatusOr<KeyTypes> ReadAttributeDefinitions(const Field& definitions);
// Returns the key attributes of a table and all of its indexes.
KeyTypes KeyTypesOf(const meta::TableSchema& schema);

// Returns a schema without indexes.
absl::StatusOr<meta::TableSchema> ReadTableKey(const Field& elements, const KeyTypes& types);
// Returns an index that can be added to `schema`.
absl::StatusOr<meta::Index> ReadIndex(const Field& given, bool is_global, const KeyTypes& types,
                                      const meta::TableSchema& schema);
// Does the same for a vector index. The coordinator checks its limits.
absl::StatusOr<meta::Index> ReadVectorIndex(const Field& given, const KeyTypes& types,
                                            const meta::TableSchema& schema);
absl::Status VectorsNeedOnDemand();

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_DYNAMODB_TABLES_KEY_SCHEMA_H_

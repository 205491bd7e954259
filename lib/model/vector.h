// Vectors in items and in index entries. An item holds a list of numbers. An entry holds the packed
// form: a binary value of little-endian 32-bit floats, which may not change. Thread-safe.
#ifndef RINGLEADER_MODEL_VECTOR_H_
#define RINGLEADER_MODEL_VECTOR_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/types/span.h"
#include "model/table_schema.h"

namespace ringleader::model {

inline constexpr int64_t kSearchMatchesMax = 100;
// Of the encoded items of one search's results.
inline constexpr size_t kSearchResultBytesMax = 16'000'000;

// Returns the nearest float, or nothing if the number is too large.
std::optional<float> FloatOf(const Decimal& number);
// Returns nothing unless the value is a list of numbers that floats can hold.
std::optional<std::vector<float>> FloatsOf(const AttributeValue& list);
// Returns the shortest numbers that convert to these floats, which must be finite.
AttributeValue ListOfFloats(absl::Span<const float> floats);

std::string PackFloats(absl::Span<const float> floats);
void UnpackFloats(absl::string_view packed, std::vector<float>& floats);

// Returns the HASH attribute of a vector index, if it has one, and then its filter attributes.
std::vector<const KeyAttribute*> SearchAttributesOf(const IndexSchema& index);

// Checks the vector and the filter attributes, as far as the item has them.
absl::Status ValidateVectorItem(absl::string_view index, const VectorDefinition& vector,
                                const Item& item);
// Returns the size of an item for write capacity, in which an indexed vector counts as packed.
size_t BilledBytes(const TableSchema& table, const Item& item);

absl::Status ValidateTopK(int64_t top_k);
absl::Status ValidateSearchVector(const VectorDefinition& vector, absl::Span<const float> query);
absl::Status InvalidSearchVector();
absl::Status SearchResultTooLarge();
// Checks that the index is of the kind that `operation` reads: "SearchVectors", "Query" or "Scan".
absl::Status CheckIndexKind(bool is_vector, absl::string_view operation);

inline bool IsBetterScore(VectorDistance distance, double score, double other) {
  return distance == VectorDistance::kDotProduct ? score > other : score < other;
}

}  // namespace ringleader::model

#endif  // RINGLEADER_MODEL_VECTOR_H_

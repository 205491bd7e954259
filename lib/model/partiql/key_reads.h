// Turns the branches of a WHERE clause into the reads of a SELECT. Thread-safe.
#ifndef RINGLEADER_MODEL_PARTIQL_KEY_READS_H_
#define RINGLEADER_MODEL_PARTIQL_KEY_READS_H_

#include <string>
#include <vector>

#include "model/partiql/key_values.h"

namespace ringleader::model::partiql {

// Returns reads in ascending order that cover the branches and share no key. Each has one value for
// every attribute of the partition key, and then, if the key has more, one range that a key
// condition can express. Requires branches.ArePartitioned().
absl::StatusOr<std::vector<KeyBranch>> ReadsOfBranches(const KeyBranches& branches,
                                                       const std::vector<const KeyAttribute*>& key,
                                                       size_t partition_attributes);

// Returns the key condition for the range of such a read, from the texts that stand for the
// attribute and the bounds. It uses `low` and `high` as UsesLow and UsesHigh say.
std::string RangeCondition(const ValueRange& range, absl::string_view name, absl::string_view low,
                           absl::string_view high);
inline bool UsesLow(const ValueRange& range) { return range.low != nullptr; }
inline bool UsesHigh(const ValueRange& range) {
  return range.high != nullptr && !range.is_prefix && !range.is_point();
}

}  // namespace ringleader::model::partiql

#endif  // RINGLEADER_MODEL_PARTIQL_KEY_READS_H_

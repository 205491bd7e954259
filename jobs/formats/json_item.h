// Reads one item from JSON in any notation. Thread-safe.
#ifndef RINGLEADER_JOBS_FORMATS_JSON_ITEM_H_
#define RINGLEADER_JOBS_FORMATS_JSON_ITEM_H_

#include "jobs/formats/record_reader.h"

namespace ringleader::records {

// Returns true for a map with one member that is named like a type.
bool IsTypedValue(const model::AttributeValue& plain);
// Returns true if every attribute is such a map.
bool LooksLikeDynamoDb(const model::Item& plain);

// With kAuto, an item that LooksLikeDynamoDb is read as DynamoDB JSON, also with the lower-case
// type names of AWS Data Pipeline, and any other as plain JSON. With kDynamoDb that is decided for
// each attribute. Sets `is_mixed` if kAuto has read an attribute as a map that looks like DynamoDB
// JSON.
absl::StatusOr<model::Item> ParseJsonItem(absl::string_view json, Notation notation,
                                          bool* is_mixed);

}  // namespace ringleader::records

#endif  // RINGLEADER_JOBS_FORMATS_JSON_ITEM_H_

// Reads the text of a CSV cell as a value. Thread-safe.
#ifndef RINGLEADER_JOBS_FORMATS_CSV_VALUES_H_
#define RINGLEADER_JOBS_FORMATS_CSV_VALUES_H_

#include <optional>
#include <string>

#include "jobs/formats/record_reader.h"

namespace ringleader::records {

// Precedes the Base64 text of a binary value. It is optional in a column of that type.
inline constexpr absl::string_view kBinaryCellPrefix = "base64:";

// Reads a cell without quotes in a quoted export: a number, a boolean or a binary value.
std::optional<model::AttributeValue> ValueOfBareCell(const std::string& cell);

// Reads a cell of the type. Lists, maps and sets are plain JSON; a set may have braces.
absl::StatusOr<model::AttributeValue> ValueOfCell(const std::string& cell,
                                                  model::AttributeType type);

// Reads a cell in DynamoDB JSON, such as {"L":[{"S":"a"}]}. AWS's console leaves out the outer
// type, as in [{"S":"a"}]. Returns nothing for other text, for [] and {}, and for another type than
// `type`.
std::optional<model::AttributeValue> ValueOfTypedCell(absl::string_view cell,
                                                      std::optional<model::AttributeType> type);

// Returns true if an element of a list or a member of a map looks like DynamoDB JSON.
bool HasTypedPart(const model::AttributeValue& plain);

}  // namespace ringleader::records

#endif  // RINGLEADER_JOBS_FORMATS_CSV_VALUES_H_

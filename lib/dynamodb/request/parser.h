// Reads the JSON body of a request. Safe on any bytes: the shape bounds the depth, and the length
// of the body bounds the memory. Thread-safe.
#ifndef RINGLEADER_DYNAMODB_REQUEST_PARSER_H_
#define RINGLEADER_DYNAMODB_REQUEST_PARSER_H_

#include <string>

#include "absl/status/statusor.h"
#include "dynamodb/request/shape.h"

namespace ringleader::dynamodb {

// Returns the request. Members that `input` does not name are ignored. Errors, in DynamoDB's order:
//   1. SerializationException: malformed JSON, or a value of the wrong JSON type.
//   2. ValidationException: a violated constraint (constraints.h).
//   3. ValidationException: an attribute value that DynamoDB refuses, such as an empty set.
absl::StatusOr<Field> ParseRequest(const Shape& input, std::string body);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_DYNAMODB_REQUEST_PARSER_H_

// Checks a request against the constraints of its Shape, in DynamoDB's words. Thread-safe.
#ifndef RINGLEADER_DYNAMODB_REQUEST_CONSTRAINTS_H_
#define RINGLEADER_DYNAMODB_REQUEST_CONSTRAINTS_H_

#include "absl/status/status.h"
#include "dynamodb/request/shape.h"

namespace ringleader::dynamodb {

// Returns a ValidationException that lists the violations: "2 validation errors detected: ...". A
// bad TableName is reported alone.
absl::Status CheckConstraints(const Field& request);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_DYNAMODB_REQUEST_CONSTRAINTS_H_

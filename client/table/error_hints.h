// Adds the C++ library's own terms to DynamoDB's error messages. Pure.
#ifndef RINGLEADER_CLIENT_TABLE_ERROR_HINTS_H_
#define RINGLEADER_CLIENT_TABLE_ERROR_HINTS_H_

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace ringleader::client {

// Returns the error with another message, and with the same kind, request id and failed item.
absl::Status WithErrorMessage(const absl::Status& error, absl::string_view message);

// Appends the next step to an error that a literal or an expression commonly causes.
absl::Status WithLiteralHint(const absl::Status& error);

template <typename T>
absl::StatusOr<T> WithLiteralHint(absl::StatusOr<T> result) {
  if (result.ok()) return result;
  return WithLiteralHint(result.status());
}

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_TABLE_ERROR_HINTS_H_

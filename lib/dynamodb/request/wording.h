// DynamoDB words the same mistake differently by operation, because its operations run two
// generations of validation. Programs compare the messages, so the differences are kept here.
// Thread-safe.
#ifndef RINGLEADER_DYNAMODB_REQUEST_WORDING_H_
#define RINGLEADER_DYNAMODB_REQUEST_WORDING_H_

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"

namespace ringleader::dynamodb {

// Returns true for PutItem, UpdateItem and DeleteItem.
bool IsItemWrite(absl::string_view operation);

// Returns an error that an item write has found in its request, before it looked for the table.
absl::Status InValidationEnvelope(const absl::Status& status);

// Returns the error for a request that has both legacy parameters and expressions.
absl::Status MixedParameters(absl::Span<const absl::string_view> legacy,
                             absl::Span<const absl::string_view> expressions);

// Returns the error for an attribute value in `member` that the JSON reader has refused.
absl::Status ValueRefusal(absl::string_view operation, absl::string_view member,
                          const absl::Status& status);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_DYNAMODB_REQUEST_WORDING_H_

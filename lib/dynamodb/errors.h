// The errors of the DynamoDB API as absl::Status. A plain InvalidArgument from model/ is a
// ValidationException or a SerializationException; every other type is named in a payload.
// Thread-safe.
#ifndef RINGLEADER_DYNAMODB_ERRORS_H_
#define RINGLEADER_DYNAMODB_ERRORS_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "dynamodb/json_writer.h"
#include "model/error.h"

namespace ringleader::dynamodb {

using model::InvalidParameter;
using model::ValidationError;

enum class ErrorType : uint8_t {
  kNone,
  kValidation,
  kSerialization,
  kUnknownOperation,
  kAccessDenied,
  kMissingAuthenticationToken,
  kIncompleteSignature,
  kInvalidSignature,
  kUnrecognizedClient,
  kExpiredToken,
  kConditionalCheckFailed,
  kResourceNotFound,
  kTableNotFound,
  kResourceInUse,
  kLimitExceeded,
  kTransactionCanceled,
  kTransactionConflict,
  kIdempotentParameterMismatch,
  kDuplicateItem,
  kExpiredIterator,
  kTrimmedDataAccess,
  kBackupNotFound,
  kBackupInUse,
  kTableAlreadyExists,
  kTableInUse,
  kInvalidRestoreTime,
  kPointInTimeRecoveryUnavailable,
  kExportNotFound,
  kImportNotFound,
  kInvalidExportTime,
  kPolicyNotFound,
  kThrottling,
  kProvisionedThroughputExceeded,
  kServiceUnavailable,   // the request was not executed
  kInternalServerError,  // a write may have been executed
};
inline constexpr size_t kErrorTypes = static_cast<size_t>(ErrorType::kInternalServerError) + 1;

absl::Status ApiError(ErrorType type, absl::string_view message);
// Returns a ConditionalCheckFailedException. `item_json` is empty if no item is to be returned.
absl::Status ConditionFailed(absl::string_view item_json);
// Returns a TransactionCanceledException. `reasons_json` is the array of CancellationReasons.
absl::Status TransactionCanceled(absl::string_view message, absl::string_view reasons_json);
// Returns a throttling error with one of DynamoDB's throttling reasons, such as
// "TableReadProvisionedThroughputExceeded". `resource` is a table's name, or "NAME/index/INDEX".
absl::Status Throttled(ErrorType type, absl::string_view message, absl::string_view reason,
                       absl::string_view resource);

ErrorType TypeOf(const absl::Status& status);
// Returns the table whose capacity, or that of whose index, is exceeded, or an empty string.
std::string ThrottledTableOf(const absl::Status& status);
// Returns the name that SDKs see, such as "ValidationException"; "ok" for kNone.
absl::string_view ErrorName(ErrorType type);
int HttpStatusOf(ErrorType type);
// Writes the Item or the CancellationReasons of an error that has them.
void WriteErrorDetails(const absl::Status& status, JsonWriter& json);
// Returns the JSON body of an error response. `region` is that of the ARNs in it.
std::string ErrorBody(const absl::Status& status, absl::string_view region = "us-east-1");

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_DYNAMODB_ERRORS_H_

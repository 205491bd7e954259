// Converts the errors of the backup calls to those of the DynamoDB API. Thread-safe.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_BACKUP_ERRORS_H_
#define RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_BACKUP_ERRORS_H_

#include "dynamodb/errors.h"
#include "ringleader/error.h"

namespace ringleader::dynamodb {

// `missing` and `in_use` are the types that the operation has for those two errors.
inline absl::Status BackupError(const absl::Status& status, ErrorType missing, ErrorType in_use) {
  switch (KindOf(status)) {
    case ErrorKind::kValidation:
      return ValidationError(status.message());
    case ErrorKind::kNotFound:
      return ApiError(missing, status.message());
    case ErrorKind::kTableInUse:
      return ApiError(in_use, status.message());
    case ErrorKind::kTableExists:
      return ApiError(ErrorType::kTableAlreadyExists, status.message());
    case ErrorKind::kUnavailable:
      return ApiError(ErrorType::kServiceUnavailable, status.message());
    default:
      return ApiError(ErrorType::kInternalServerError, status.message());
  }
}

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_BACKUP_ERRORS_H_

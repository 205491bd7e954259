#include "gateway/dynamodb/cluster_calls.h"

#include "gateway/dynamodb/operations/backup_errors.h"

namespace ringleader::dynamodb {

absl::Status ClusterCallError(const absl::Status& error) {
  if (error.ok()) return error;
  if (KindOf(error) == ErrorKind::kConflict)
    return ApiError(ErrorType::kResourceInUse, error.message());
  return BackupError(error, ErrorType::kResourceNotFound, ErrorType::kResourceInUse);
}

}  // namespace ringleader::dynamodb

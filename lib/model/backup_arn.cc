#include "model/backup_arn.h"

#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "model/error.h"
#include "model/table_schema.h"

namespace ringleader::model {

absl::StatusOr<BackupArn> BackupArn::Parse(absl::string_view arn, absl::string_view kind) {
  const std::vector<absl::string_view> parts = absl::StrSplit(arn, absl::MaxSplits(':', 5));
  std::vector<absl::string_view> path;
  if (parts.size() == 6 && parts[0] == "arn" && parts[2] == "dynamodb")
    path = absl::StrSplit(parts[5], absl::MaxSplits('/', 4));
  if (path.size() != 4 || path[0] != "table" || path[2] != kind ||
      !ValidateName(path[1], "TableName").ok() || !ValidateName(path[3], "BackupArn").ok()) {
    return ValidationError(
        absl::StrCat("Invalid ", kind,
                     " ARN: it must be arn:aws:dynamodb:REGION:ACCOUNT:table/NAME/", kind, "/ID"));
  }
  return BackupArn{std::string(path[1]), std::string(path[3]), std::string(kind)};
}

std::string BackupArn::Text(absl::string_view region) const {
  return absl::StrCat("arn:aws:dynamodb:", region, ":123456789012:", Resource());
}

}  // namespace ringleader::model

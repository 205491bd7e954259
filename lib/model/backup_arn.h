// The Amazon Resource Name of a backup: arn:aws:dynamodb:REGION:ACCOUNT:table/NAME/backup/ID. The
// region and the account select nothing. Thread-safe.
#ifndef RINGLEADER_MODEL_BACKUP_ARN_H_
#define RINGLEADER_MODEL_BACKUP_ARN_H_

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace ringleader::model {

// The table name in the ARN of a backup of the whole cluster.
inline constexpr const char* kWholeClusterName = "all-tables";

struct BackupArn {
  std::string table;
  std::string id;
  std::string kind = "backup";  // or "export" or "import", whose ARNs have the same form

  // Returns a ValidationError for any other text.
  static absl::StatusOr<BackupArn> Parse(absl::string_view arn, absl::string_view kind = "backup");
  // Returns "table/NAME/backup/ID".
  std::string Resource() const { return "table/" + table + "/" + kind + "/" + id; }
  std::string Text(absl::string_view region) const;
};

}  // namespace ringleader::model

#endif  // RINGLEADER_MODEL_BACKUP_ARN_H_

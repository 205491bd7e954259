// Amazon Resource Names of tables: arn:aws:dynamodb:REGION:ACCOUNT:table/NAME. A cluster has one
// set of tables, so the region and the account of an ARN do not select anything. Thread-safe.
#ifndef RINGLEADER_DYNAMODB_REQUEST_ARN_H_
#define RINGLEADER_DYNAMODB_REQUEST_ARN_H_

#include <optional>
#include <string>

#include "absl/strings/string_view.h"

namespace ringleader::dynamodb {

// The account of every ARN that the gateway returns.
inline constexpr absl::string_view kAccount = "123456789012";

std::string TableArn(absl::string_view region, absl::string_view table);

// Returns the table's name, or nothing if `arn` is not the ARN of a table.
std::optional<absl::string_view> TableOfArn(absl::string_view arn);

// Returns the name that a TableName parameter stands for: the parameter may be a name or an ARN.
std::string TableNameOf(absl::string_view parameter);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_DYNAMODB_REQUEST_ARN_H_

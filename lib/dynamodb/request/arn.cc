#include "dynamodb/request/arn.h"

#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace ringleader::dynamodb {

std::string TableArn(absl::string_view region, absl::string_view table) {
  return absl::StrCat("arn:aws:dynamodb:", region, ":", kAccount, ":table/", table);
}

std::optional<absl::string_view> TableOfArn(absl::string_view arn) {
  if (!absl::StartsWith(arn, "arn:")) return std::nullopt;
  const std::vector<absl::string_view> parts = absl::StrSplit(arn, absl::MaxSplits(':', 5));
  if (parts.size() != 6 || parts[2] != "dynamodb") return std::nullopt;
  absl::string_view name = parts[5];
  if (!absl::ConsumePrefix(&name, "table/") || absl::StrContains(name, '/')) return std::nullopt;
  return name;
}

std::string TableNameOf(absl::string_view parameter) {
  return std::string(TableOfArn(parameter).value_or(parameter));
}

}  // namespace ringleader::dynamodb

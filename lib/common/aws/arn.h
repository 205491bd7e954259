// The parts of an Amazon Resource Name.
#ifndef RINGLEADER_COMMON_AWS_ARN_H_
#define RINGLEADER_COMMON_AWS_ARN_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_split.h"

namespace ringleader {

struct AwsArn {
  std::string service;
  std::string region;
  std::string account;
  std::string resource;  // such as function:orders or stream/changes

  // Returns nothing unless the text has the form arn:PARTITION:SERVICE:REGION:ACCOUNT:RESOURCE.
  static std::optional<AwsArn> Parse(absl::string_view text) {
    const std::vector<std::string> parts = absl::StrSplit(text, absl::MaxSplits(':', 5));
    if (parts.size() != 6 || parts[0] != "arn" || !parts[1].starts_with("aws")) return std::nullopt;
    return AwsArn{parts[2], parts[3], parts[4], parts[5]};
  }
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_AWS_ARN_H_

// Signs requests with AWS's Signature Version 4. libcurl 7.88 signs a path with escapes wrongly,
// such as that of a function's ARN. Thread-safe.
#ifndef RINGLEADER_COMMON_AWS_SIGNING_H_
#define RINGLEADER_COMMON_AWS_SIGNING_H_

#include <cstdint>
#include <string>

#include "common/http/http_client.h"

namespace ringleader {

struct AwsKeys {
  std::string id;
  std::string secret;
  std::string token;
  int64_t expires_us = INT64_MAX;

  bool operator==(const AwsKeys&) const = default;
};

// Adds the headers of a signature. The URL must have a path, and the parameters of its query must
// be escaped and sorted.
void SignCall(const AwsKeys& keys, absl::string_view region, absl::string_view service,
              HttpCall& call);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_AWS_SIGNING_H_

// Verifies AWS Signature Version 4 in the Authorization header, as the IAM User Guide specifies in
// "Create a signed AWS API request". The body's hash is always computed. Thread-safe.
#ifndef RINGLEADER_ACCESS_IAM_SIGNATURE_H_
#define RINGLEADER_ACCESS_IAM_SIGNATURE_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/http/http_message.h"

namespace ringleader::iam {

inline constexpr int64_t kClockSkewMaxS = 15 * 60;

// Points into its request.
struct Signature {
  absl::string_view key_id;
  absl::string_view scope;  // DATE/REGION/SERVICE/aws4_request
  absl::string_view service;
  absl::string_view signed_headers;
  absl::string_view value;
};

// Both return UNAUTHENTICATED with the cause.
absl::StatusOr<Signature> ParseSignature(const HttpRequest& request);
absl::Status VerifySignature(const HttpRequest& request, const Signature& signature,
                             absl::string_view secret, int64_t now_s);

}  // namespace ringleader::iam

#endif  // RINGLEADER_ACCESS_IAM_SIGNATURE_H_

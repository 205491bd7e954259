// The errors of authentication, authorization, IAM and STS as absl::Status. A payload holds the
// error code of AWS's query API. Thread-safe.
#ifndef RINGLEADER_ACCESS_IDENTITY_ERRORS_H_
#define RINGLEADER_ACCESS_IDENTITY_ERRORS_H_

#include <cstdint>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"

namespace ringleader::access {

enum class Code : uint8_t {
  // These have the status code UNAUTHENTICATED.
  kMissingCredentials,
  kIncompleteSignature,
  kWrongSignature,
  kUnknownKey,
  kExpiredToken,
  kInvalidWebToken,
  kExpiredWebToken,

  kAccessDenied,
  kUnavailable,
  kValidation,
  kInvalidAction,
  kMalformedPolicy,
  kNoSuchEntity,
  kEntityExists,
  kDeleteConflict,
  kLimitExceeded,
  kWrongMfaCode,
  kIssuerUnreachable,
  kSessionTooLarge,
  kServiceFailure,  // a change may have been applied
};

absl::Status MakeError(Code code, absl::string_view message);

template <typename... Parts>
absl::Status Error(Code code, const Parts&... parts) {
  return MakeError(code, absl::StrCat(parts...));
}

// Returns the code of an error. An error without the payload gets the closest one.
Code CodeOf(const absl::Status& status);
// Converts to and from names such as "NoSuchEntity". An unknown name is kServiceFailure.
absl::string_view CodeName(Code code);
Code CodeNamed(absl::string_view name);
int HttpStatusOf(Code code);

}  // namespace ringleader::access

#endif  // RINGLEADER_ACCESS_IDENTITY_ERRORS_H_

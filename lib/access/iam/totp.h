// Time-based one-time passwords (RFC 6238) with the parameters that AWS and authenticator apps use:
// HMAC-SHA1, six digits and steps of 30 seconds. Thread-safe.
#ifndef RINGLEADER_ACCESS_IAM_TOTP_H_
#define RINGLEADER_ACCESS_IAM_TOTP_H_

#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"

namespace ringleader::iam {

inline constexpr int64_t kTotpStepS = 30;

std::string TotpCode(absl::string_view seed, int64_t step);

// Returns the Base32 of RFC 4648, without padding.
std::string Base32(absl::string_view bytes);

}  // namespace ringleader::iam

#endif  // RINGLEADER_ACCESS_IAM_TOTP_H_

// Hashes, message authentication and key derivation, all from OpenSSL. Results are raw bytes.
// Thread-safe.
#ifndef RINGLEADER_COMMON_CRYPTO_DIGEST_H_
#define RINGLEADER_COMMON_CRYPTO_DIGEST_H_

#include <cstddef>
#include <string>

#include "absl/strings/string_view.h"

namespace ringleader::crypto {

inline constexpr size_t kSha256Bytes = 32;

std::string Sha256(absl::string_view data);

// Returns the HMAC of RFC 2104. SHA-1 serves only TOTP, whose authenticator apps require it.
std::string HmacSha256(absl::string_view key, absl::string_view data);
std::string HmacSha1(absl::string_view key, absl::string_view data);

// Derives `size_bytes` (1 to 8160) from a non-empty `key` by HKDF with SHA-256 (RFC 5869). `info`
// names the purpose and holds at most 1024 bytes.
std::string HkdfSha256(absl::string_view key, absl::string_view salt, absl::string_view info,
                       size_t size_bytes = kSha256Bytes);

// Compares in a time that depends only on the lengths.
bool ConstantTimeEquals(absl::string_view a, absl::string_view b);

}  // namespace ringleader::crypto

#endif  // RINGLEADER_COMMON_CRYPTO_DIGEST_H_

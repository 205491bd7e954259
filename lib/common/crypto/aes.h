// AES-256 from OpenSSL, in two modes: GCM for messages and CTR for files that are read at offsets.
// Keys and nonces of the wrong size fail a CHECK. One call handles less than 2 GiB. Thread-safe.
#ifndef RINGLEADER_COMMON_CRYPTO_AES_H_
#define RINGLEADER_COMMON_CRYPTO_AES_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"

namespace ringleader::crypto {

inline constexpr size_t kKeyBytes = 32;
inline constexpr size_t kGcmNonceBytes = 12;
inline constexpr size_t kGcmTagBytes = 16;

// Appends the ciphertext and then the tag to `out`, which must not hold any of the inputs.
// `associated` is authenticated but not stored. A nonce must never repeat under one key.
void GcmSeal(absl::string_view key, absl::string_view nonce, absl::string_view associated,
             absl::string_view plaintext, std::string* out);

// Returns the plaintext of what GcmSeal appended, or DATA_LOSS if any input differs.
absl::StatusOr<std::string> GcmOpen(absl::string_view key, absl::string_view nonce,
                                    absl::string_view associated, absl::string_view sealed);

// Encrypts or decrypts `data` in place, as the bytes at `offset` of one stream. The counter starts
// at zero, so each stream needs its own key: derive it with HkdfSha256 and a random salt.
void CtrApply(absl::string_view key, uint64_t offset, absl::Span<char> data);

}  // namespace ringleader::crypto

#endif  // RINGLEADER_COMMON_CRYPTO_AES_H_

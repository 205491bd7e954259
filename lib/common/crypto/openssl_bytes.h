// Conversions to the byte pointers that OpenSSL takes. Only common/crypto/ includes this file.
#ifndef RINGLEADER_COMMON_CRYPTO_OPENSSL_BYTES_H_
#define RINGLEADER_COMMON_CRYPTO_OPENSSL_BYTES_H_

#include "absl/strings/string_view.h"

namespace ringleader::crypto {

// Never returns null, which OpenSSL would read as "keep the previous value".
inline const unsigned char* InputBytes(absl::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.empty() ? "" : text.data());
}

inline unsigned char* OutputBytes(char* bytes) { return reinterpret_cast<unsigned char*>(bytes); }

}  // namespace ringleader::crypto

#endif  // RINGLEADER_COMMON_CRYPTO_OPENSSL_BYTES_H_

// MD5, only for file formats that prescribe it as a checksum. Thread-safe.
#ifndef RINGLEADER_COMMON_CRYPTO_MD5_H_
#define RINGLEADER_COMMON_CRYPTO_MD5_H_

#include <openssl/evp.h>

#include <string>

#include "absl/strings/string_view.h"
#include "common/base/check.h"

namespace ringleader::crypto {

inline std::string Md5(absl::string_view data) {
  std::string digest(16, '\0');
  CHECK(EVP_Digest(data.data(), data.size(), reinterpret_cast<unsigned char*>(digest.data()),
                   nullptr, EVP_md5(), nullptr) == 1);
  return digest;
}

}  // namespace ringleader::crypto

#endif  // RINGLEADER_COMMON_CRYPTO_MD5_H_

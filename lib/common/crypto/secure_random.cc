#include "common/crypto/secure_random.h"

#include <openssl/rand.h>

#include "common/base/check.h"
#include "common/crypto/openssl_bytes.h"

namespace ringleader::crypto {

std::string SecureRandomBytes(size_t size_bytes) {
  std::string bytes(size_bytes, '\0');
  CHECK(RAND_bytes_ex(nullptr, OutputBytes(bytes.data()), bytes.size(), 0) == 1);
  return bytes;
}

}  // namespace ringleader::crypto

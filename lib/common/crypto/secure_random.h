// Random bytes for keys, nonces and salts, from OpenSSL's generator. No seed reproduces them, so
// they must not steer a simulation: common/env/random.h serves that purpose. Thread-safe.
#ifndef RINGLEADER_COMMON_CRYPTO_SECURE_RANDOM_H_
#define RINGLEADER_COMMON_CRYPTO_SECURE_RANDOM_H_

#include <cstddef>
#include <string>

namespace ringleader::crypto {

std::string SecureRandomBytes(size_t size_bytes);

}  // namespace ringleader::crypto

#endif  // RINGLEADER_COMMON_CRYPTO_SECURE_RANDOM_H_

// PublicKey verifies RSA (PKCS #1 v1.5) and ECDSA signatures through OpenSSL. Numbers are unsigned
// and big-endian. Immutable and thread-safe.
#ifndef RINGLEADER_COMMON_CRYPTO_PUBLIC_KEY_H_
#define RINGLEADER_COMMON_CRYPTO_PUBLIC_KEY_H_

#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

struct evp_pkey_st;  // OpenSSL's EVP_PKEY

namespace ringleader::crypto {

class PublicKey {
 public:
  // Returns INVALID_ARGUMENT unless the modulus has 2048 to 8192 bits and the exponent is sound.
  static absl::StatusOr<PublicKey> Rsa(absl::string_view modulus, absl::string_view exponent);
  // `curve` is a name such as "P-256". Returns INVALID_ARGUMENT unless the point is on it.
  static absl::StatusOr<PublicKey> Ec(const std::string& curve, absl::string_view x,
                                      absl::string_view y);

  // `digest` is a name such as "SHA256". An ECDSA signature is r followed by s, each as long as a
  // coordinate.
  bool Verifies(const char* digest, absl::string_view data, absl::string_view signature) const;

 private:
  explicit PublicKey(std::shared_ptr<evp_pkey_st> key) : key_(std::move(key)) {}

  std::shared_ptr<evp_pkey_st> key_;
};

}  // namespace ringleader::crypto

#endif  // RINGLEADER_COMMON_CRYPTO_PUBLIC_KEY_H_

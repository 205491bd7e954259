#include "common/crypto/public_key.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/crypto/openssl_bytes.h"

namespace ringleader::crypto {
namespace {

template <typename Object>
using Owned = std::unique_ptr<Object, void (*)(Object*)>;

constexpr int kModulusBitsMin = 2048;
constexpr int kModulusBitsMax = 8192;
constexpr int kExponentBitsMax = 64;

Owned<BIGNUM> NumberOf(absl::string_view bytes) {
  Owned<BIGNUM> number(BN_bin2bn(InputBytes(bytes), static_cast<int>(bytes.size()), nullptr),
                       BN_free);
  CHECK(number != nullptr);
  return number;
}

// Returns null if OpenSSL refuses the parameters.
std::shared_ptr<EVP_PKEY> KeyOf(const char* type, OSSL_PARAM_BLD* builder) {
  const Owned<OSSL_PARAM> parameters(OSSL_PARAM_BLD_to_param(builder), OSSL_PARAM_free);
  const Owned<EVP_PKEY_CTX> context(EVP_PKEY_CTX_new_from_name(nullptr, type, nullptr),
                                    EVP_PKEY_CTX_free);
  CHECK(parameters != nullptr && context != nullptr && EVP_PKEY_fromdata_init(context.get()) == 1);
  EVP_PKEY* key = nullptr;
  const bool is_made =
      EVP_PKEY_fromdata(context.get(), &key, EVP_PKEY_PUBLIC_KEY, parameters.get()) == 1;
  ERR_clear_error();  // a stale error would fail the next TLS operation on this thread
  return is_made ? std::shared_ptr<EVP_PKEY>(key, EVP_PKEY_free) : nullptr;
}

// OpenSSL takes an ECDSA signature in DER.
std::string DerSignature(absl::string_view r, absl::string_view s) {
  const Owned<ECDSA_SIG> signature(ECDSA_SIG_new(), ECDSA_SIG_free);
  CHECK(signature != nullptr &&
        ECDSA_SIG_set0(signature.get(), NumberOf(r).release(), NumberOf(s).release()) == 1);
  std::string der(static_cast<size_t>(i2d_ECDSA_SIG(signature.get(), nullptr)), '\0');
  unsigned char* end = OutputBytes(der.data());
  CHECK_GT(i2d_ECDSA_SIG(signature.get(), &end), 0);
  return der;
}

}  // namespace

absl::StatusOr<PublicKey> PublicKey::Rsa(absl::string_view modulus, absl::string_view exponent) {
  const Owned<BIGNUM> n = NumberOf(modulus);
  const Owned<BIGNUM> e = NumberOf(exponent);
  if (BN_num_bits(n.get()) < kModulusBitsMin || BN_num_bits(n.get()) > kModulusBitsMax ||
      BN_num_bits(e.get()) < 2 || BN_num_bits(e.get()) > kExponentBitsMax ||
      BN_is_odd(e.get()) != 1) {
    return absl::InvalidArgumentError(absl::StrCat("an RSA key needs ", kModulusBitsMin, " to ",
                                                   kModulusBitsMax,
                                                   " bits and a small odd exponent above 1"));
  }
  const Owned<OSSL_PARAM_BLD> builder(OSSL_PARAM_BLD_new(), OSSL_PARAM_BLD_free);
  CHECK(builder != nullptr &&
        OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_N, n.get()) == 1 &&
        OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_E, e.get()) == 1);
  std::shared_ptr<EVP_PKEY> key = KeyOf("RSA", builder.get());
  if (key == nullptr) return absl::InvalidArgumentError("OpenSSL refuses the RSA key");
  return PublicKey(std::move(key));
}

absl::StatusOr<PublicKey> PublicKey::Ec(const std::string& curve, absl::string_view x,
                                        absl::string_view y) {
  const std::string point = absl::StrCat("\x04", x, y);  // the uncompressed form of SEC 1
  const Owned<OSSL_PARAM_BLD> builder(OSSL_PARAM_BLD_new(), OSSL_PARAM_BLD_free);
  CHECK(builder != nullptr &&
        OSSL_PARAM_BLD_push_utf8_string(builder.get(), OSSL_PKEY_PARAM_GROUP_NAME, curve.c_str(),
                                        0) == 1 &&
        OSSL_PARAM_BLD_push_octet_string(builder.get(), OSSL_PKEY_PARAM_PUB_KEY, point.data(),
                                         point.size()) == 1);
  std::shared_ptr<EVP_PKEY> key = KeyOf("EC", builder.get());
  if (key == nullptr || x.size() != y.size()) {
    return absl::InvalidArgumentError(absl::StrCat("the key is not a point on ", curve));
  }
  return PublicKey(std::move(key));
}

bool PublicKey::Verifies(const char* digest, absl::string_view data,
                         absl::string_view signature) const {
  std::string der;
  if (EVP_PKEY_is_a(key_.get(), "EC") == 1) {
    const auto half = static_cast<size_t>((EVP_PKEY_get_bits(key_.get()) + 7) / 8);
    if (signature.size() != 2 * half) return false;
    der = DerSignature(signature.substr(0, half), signature.substr(half));
    signature = der;
  }
  const Owned<EVP_MD_CTX> context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  const bool is_valid = context != nullptr &&
                        EVP_DigestVerifyInit_ex(context.get(), nullptr, digest, nullptr, nullptr,
                                                key_.get(), nullptr) == 1 &&
                        EVP_DigestVerify(context.get(), InputBytes(signature), signature.size(),
                                         InputBytes(data), data.size()) == 1;
  ERR_clear_error();
  return is_valid;
}

}  // namespace ringleader::crypto

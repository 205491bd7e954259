#include "common/crypto/digest.h"

#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>

#include <array>
#include <memory>

#include "common/base/check.h"
#include "common/crypto/openssl_bytes.h"

namespace ringleader::crypto {
namespace {

using MacContext = std::unique_ptr<EVP_MAC_CTX, decltype(&EVP_MAC_CTX_free)>;

// OpenSSL 3 takes a global lock to look up an algorithm, so each thread keeps its contexts.
MacContext NewHmacContext(std::string digest) {
  static EVP_MAC* const kHmac = EVP_MAC_fetch(nullptr, "HMAC", nullptr);
  CHECK(kHmac != nullptr);
  MacContext context(EVP_MAC_CTX_new(kHmac), EVP_MAC_CTX_free);
  const std::array parameters = {
      OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, digest.data(), 0),
      OSSL_PARAM_construct_end()};
  CHECK(context != nullptr && EVP_MAC_CTX_set_params(context.get(), parameters.data()) == 1);
  return context;
}

std::string ComputeHmac(EVP_MAC_CTX* context, absl::string_view key, absl::string_view data) {
  std::string mac(kSha256Bytes, '\0');
  size_t size = 0;
  CHECK(EVP_MAC_init(context, InputBytes(key), key.size(), nullptr) == 1);
  CHECK(EVP_MAC_update(context, InputBytes(data), data.size()) == 1);
  CHECK(EVP_MAC_final(context, OutputBytes(mac.data()), &size, mac.size()) == 1);
  mac.resize(size);
  return mac;
}

}  // namespace

std::string Sha256(absl::string_view data) {
  static const EVP_MD* const kSha256 = EVP_MD_fetch(nullptr, "SHA256", nullptr);
  std::string digest(kSha256Bytes, '\0');
  CHECK(EVP_Digest(InputBytes(data), data.size(), OutputBytes(digest.data()), nullptr, kSha256,
                   nullptr) == 1);
  return digest;
}

std::string HmacSha256(absl::string_view key, absl::string_view data) {
  thread_local const MacContext context = NewHmacContext("SHA256");
  return ComputeHmac(context.get(), key, data);
}

std::string HmacSha1(absl::string_view key, absl::string_view data) {
  thread_local const MacContext context = NewHmacContext("SHA1");
  return ComputeHmac(context.get(), key, data);
}

std::string HkdfSha256(absl::string_view key, absl::string_view salt, absl::string_view info,
                       size_t size_bytes) {
  const std::unique_ptr<EVP_PKEY_CTX, decltype(&EVP_PKEY_CTX_free)> owner(
      EVP_PKEY_CTX_new_id(EVP_PKEY_HKDF, nullptr), EVP_PKEY_CTX_free);
  EVP_PKEY_CTX* context = owner.get();
  CHECK(context != nullptr && EVP_PKEY_derive_init(context) == 1);
  CHECK(EVP_PKEY_CTX_set_hkdf_md(context, EVP_sha256()) == 1);
  CHECK(EVP_PKEY_CTX_set1_hkdf_key(context, InputBytes(key), static_cast<int>(key.size())) == 1);
  CHECK(EVP_PKEY_CTX_set1_hkdf_salt(context, InputBytes(salt), static_cast<int>(salt.size())) == 1);
  CHECK(EVP_PKEY_CTX_add1_hkdf_info(context, InputBytes(info), static_cast<int>(info.size())) == 1);
  std::string derived(size_bytes, '\0');
  CHECK(EVP_PKEY_derive(context, OutputBytes(derived.data()), &size_bytes) == 1);
  return derived;
}

bool ConstantTimeEquals(absl::string_view a, absl::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(InputBytes(a), InputBytes(b), a.size()) == 0;
}

}  // namespace ringleader::crypto

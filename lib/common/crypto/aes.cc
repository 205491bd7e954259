#include "common/crypto/aes.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>

#include <array>
#include <limits>
#include <memory>

#include "common/base/check.h"
#include "common/crypto/openssl_bytes.h"

namespace ringleader::crypto {
namespace {

constexpr size_t kAesBlockBytes = 16;

using CipherContext = std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)>;

// OpenSSL 3 takes a global lock to look up an algorithm, so each thread keeps its contexts.
CipherContext NewCipherContext(const EVP_CIPHER* cipher) {
  CipherContext context(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
  CHECK(context != nullptr);
  CHECK(EVP_CipherInit_ex(context.get(), cipher, nullptr, nullptr, nullptr, 1) == 1);
  return context;
}

// A null `output` passes associated data.
void UpdateCipher(EVP_CIPHER_CTX* context, absl::string_view input, char* output) {
  if (input.empty()) return;
  CHECK_LE(input.size(), static_cast<size_t>(std::numeric_limits<int>::max()));
  int written = 0;
  CHECK(EVP_CipherUpdate(context, OutputBytes(output), &written, InputBytes(input),
                         static_cast<int>(input.size())) == 1);
}

EVP_CIPHER_CTX* StartGcm(absl::string_view key, absl::string_view nonce,
                         absl::string_view associated, bool encrypts) {
  CHECK_EQ(key.size(), kKeyBytes);
  CHECK_EQ(nonce.size(), kGcmNonceBytes);
  thread_local const CipherContext context = NewCipherContext(EVP_aes_256_gcm());
  // Expanding a key costs more than encrypting a log entry, so the context keeps the last one.
  thread_local std::array<char, kKeyBytes> last_key;
  thread_local bool has_key = false;
  const bool is_same = has_key && CRYPTO_memcmp(last_key.data(), key.data(), kKeyBytes) == 0;
  CHECK(EVP_CipherInit_ex(context.get(), nullptr, nullptr, is_same ? nullptr : InputBytes(key),
                          InputBytes(nonce), encrypts ? 1 : 0) == 1);
  key.copy(last_key.data(), kKeyBytes);
  has_key = true;
  UpdateCipher(context.get(), associated, nullptr);
  return context.get();
}

bool FinishGcm(EVP_CIPHER_CTX* context) {
  std::array<unsigned char, kAesBlockBytes> unused{};
  int written = 0;
  return EVP_CipherFinal_ex(context, unused.data(), &written) == 1;
}

}  // namespace

void GcmSeal(absl::string_view key, absl::string_view nonce, absl::string_view associated,
             absl::string_view plaintext, std::string* out) {
  EVP_CIPHER_CTX* context = StartGcm(key, nonce, associated, /*encrypts=*/true);
  const size_t start = out->size();
  out->resize(start + plaintext.size() + kGcmTagBytes);
  UpdateCipher(context, plaintext, out->data() + start);
  CHECK(FinishGcm(context));
  CHECK(EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, kGcmTagBytes,
                            out->data() + start + plaintext.size()) == 1);
}

absl::StatusOr<std::string> GcmOpen(absl::string_view key, absl::string_view nonce,
                                    absl::string_view associated, absl::string_view sealed) {
  if (sealed.size() < kGcmTagBytes) return absl::DataLossError("the ciphertext is truncated");
  EVP_CIPHER_CTX* context = StartGcm(key, nonce, associated, /*encrypts=*/false);
  std::string plaintext(sealed.size() - kGcmTagBytes, '\0');
  UpdateCipher(context, sealed.substr(0, plaintext.size()), plaintext.data());
  std::array<char, kGcmTagBytes> tag{};
  sealed.copy(tag.data(), tag.size(), plaintext.size());
  CHECK(EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, kGcmTagBytes, tag.data()) == 1);
  if (!FinishGcm(context)) {
    return absl::DataLossError("the ciphertext is damaged or belongs to another key");
  }
  return plaintext;
}

void CtrApply(absl::string_view key, uint64_t offset, absl::Span<char> data) {
  CHECK_EQ(key.size(), kKeyBytes);
  std::array<unsigned char, kAesBlockBytes> counter{};
  const uint64_t block = offset / kAesBlockBytes;
  for (size_t byte = 0; byte < sizeof(block); ++byte) {
    counter[counter.size() - 1 - byte] = static_cast<unsigned char>(block >> (8 * byte));
  }
  thread_local const CipherContext context = NewCipherContext(EVP_aes_256_ctr());
  CHECK(EVP_CipherInit_ex(context.get(), nullptr, nullptr, InputBytes(key), counter.data(), 1) ==
        1);
  std::array<char, kAesBlockBytes> skipped{};
  UpdateCipher(context.get(), {skipped.data(), offset % kAesBlockBytes}, skipped.data());
  UpdateCipher(context.get(), {data.data(), data.size()}, data.data());
}

}  // namespace ringleader::crypto

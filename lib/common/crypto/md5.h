// MD5, only for file formats that prescribe it as a checksum. Thread-safe.
#ifndef RINGLEADER_COMMON_CRYPTO_MD5_H_
#define RINGLEADER_COMMON_CRYPTO_MD5_H_

#include <openssl/evp.h>

#include <memory>
#include <string>

#include "absl/strings/string_view.h"
#include "common/base/check.h"

namespace ringleader::crypto {

// Md5Stream digests data that arrives in pieces. Not thread-safe.
class Md5Stream {
 public:
  Md5Stream() { CHECK(context_ != nullptr && EVP_DigestInit(context_.get(), EVP_md5()) == 1); }

  void Add(absl::string_view data) {
    CHECK(EVP_DigestUpdate(context_.get(), data.data(), data.size()) == 1);
  }
  // May be called once.
  std::string Finish() {
    std::string digest(16, '\0');
    CHECK(EVP_DigestFinal(context_.get(), reinterpret_cast<unsigned char*>(digest.data()),
                          nullptr) == 1);
    return digest;
  }

 private:
  std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> context_{EVP_MD_CTX_new(), EVP_MD_CTX_free};
};

inline std::string Md5(absl::string_view data) {
  Md5Stream stream;
  stream.Add(data);
  return stream.Finish();
}

}  // namespace ringleader::crypto

#endif  // RINGLEADER_COMMON_CRYPTO_MD5_H_

#include "gateway/redis/scripts/script_name.h"

#include <openssl/sha.h>

#include "absl/strings/escaping.h"
#include "common/base/check.h"

namespace ringleader::redis {

std::string ScriptName(absl::string_view text) {
  unsigned char digest[SHA_DIGEST_LENGTH];
  CHECK(SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest) != nullptr);
  return absl::BytesToHexString({reinterpret_cast<const char*>(digest), sizeof(digest)});
}

}  // namespace ringleader::redis

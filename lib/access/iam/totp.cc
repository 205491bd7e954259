#include "access/iam/totp.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/base/coding.h"
#include "common/crypto/digest.h"

namespace ringleader::iam {

std::string TotpCode(absl::string_view seed, int64_t step) {
  std::string counter;
  PutFixed64(static_cast<uint64_t>(step), counter);
  std::reverse(counter.begin(), counter.end());
  const std::string mac = crypto::HmacSha1(seed, counter);
  uint32_t number = 0;
  for (const unsigned char byte : mac.substr(mac.back() & 0x0f, 4)) number = number << 8 | byte;
  return absl::StrCat(absl::Dec((number & 0x7fffffff) % 1000000, absl::kZeroPad6));
}

std::string Base32(absl::string_view bytes) {
  constexpr absl::string_view kAlphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
  std::string text;
  uint32_t pending = 0;
  int bits = 0;
  for (const unsigned char byte : bytes) {
    pending = pending << 8 | byte;
    for (bits += 8; bits >= 5; bits -= 5) text += kAlphabet[(pending >> (bits - 5)) & 31];
  }
  if (bits > 0) text += kAlphabet[(pending << (5 - bits)) & 31];
  return text;
}

}  // namespace ringleader::iam

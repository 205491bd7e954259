#include "model/json/base64.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"

namespace ringleader::model {
absl::StatusOr<std::string> DecodeBase64(absl::string_view text) {
  if (text.size() % 4 != 0) {
    return absl::InvalidArgumentError(absl::StrCat(
        "Base64 encoded length is expected a multiple of 4 bytes but found: ", text.size()));
  }
  size_t padding = 0;
  while (padding < 2 && padding < text.size() && text[text.size() - 1 - padding] == '=') ++padding;
  // Abseil also skips white space, pads with dots and ignores spare bits. The first shows in the
  // length, and the others in the last group.
  std::string bytes;
  const size_t last = text.size() - std::min<size_t>(text.size(), 4);
  if (absl::Base64Unescape(text, &bytes) && bytes.size() + padding == text.size() / 4 * 3 &&
      absl::Base64Escape(absl::ClippedSubstr(bytes, last / 4 * 3)) == text.substr(last))
    return bytes;
  for (const char& letter : text.substr(0, text.size() - padding)) {
    if (absl::ascii_isalnum(letter) || letter == '+' || letter == '/') continue;
    return absl::InvalidArgumentError(
        absl::StrCat("Invalid Base64 character: '", absl::string_view(&letter, 1), "'"));
  }
  return absl::InvalidArgumentError("Invalid last non-pad Base64 character dectected");
}

}  // namespace ringleader::model

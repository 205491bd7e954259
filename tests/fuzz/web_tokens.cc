// No input passes as a web identity token under a key whose private half was discarded, and every
// token that parses has the claims that the later checks rely on. The input is a token or a key
// set, and also a header and a payload before their encoding, which reaches the JSON code more
// often.
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "access/oidc/web_token.h"
#include "tests/fuzz/fuzz.h"

namespace ringleader::oidc {
namespace {

constexpr const char* kKeySet =
    R"({"keys":[{"kty":"EC","kid":"one","crv":"P-256","x":"4alTIxOMAp7qddErioz9KHLJep1mVkX04JXObwjKpSA","y":"vUFo2QwMW6JNAM2KDQ4UgXDgkaUz3KNktu3htncaJKM"}]})";

void CheckToken(absl::string_view text) {
  static const auto* const kKeys = new std::vector<SigningKey>(ParseKeySet(kKeySet).value());
  CHECK_EQ(kKeys->size(), 1U);
  const absl::StatusOr<WebToken> token = WebToken::Parse(text);
  if (!token.ok()) return;
  CHECK(!token->issuer.empty() && !token->subject.empty() && !token->audiences.empty());
  CHECK(absl::StrCat(token->signed_part, ".", absl::WebSafeBase64Escape(token->signature)) ==
        absl::StripAsciiWhitespace(text));
  CHECK(!VerifyToken(*token, *kKeys, 0).ok());
}

}  // namespace
}  // namespace ringleader::oidc

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace ringleader;
  const absl::string_view text = fuzz::View(data, size);
  oidc::CheckToken(text);
  oidc::ParseKeySet(text).IgnoreError();
  oidc::KeySetUrl(text, "https://a.test").IgnoreError();
  fuzz::Input input(text);
  const std::string header = absl::WebSafeBase64Escape(input.Text());
  const std::string payload = absl::WebSafeBase64Escape(input.Text());
  oidc::CheckToken(
      absl::StrCat(header, ".", payload, ".", absl::WebSafeBase64Escape(input.Rest())));
  return 0;
}

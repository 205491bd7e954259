// Parses and verifies the tokens of OpenID Connect: JSON Web Tokens (RFC 7519) with an RSA or ECDSA
// signature (RFC 7515, RFC 7518), and their key sets (RFC 7517). The checks follow RFC 8725. Keys
// and URLs in a token's header are never used. Thread-safe.
#ifndef RINGLEADER_ACCESS_OIDC_WEB_TOKEN_H_
#define RINGLEADER_ACCESS_OIDC_WEB_TOKEN_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/crypto/public_key.h"

namespace ringleader::oidc {

inline constexpr size_t kWebTokenBytesMax = 20000;

struct SigningKey {
  std::string id;
  std::string type;       // "RSA", or a curve such as "P-256"
  std::string algorithm;  // empty: any that suits the type
  crypto::PublicKey key;
};

// Skips keys for encryption, and keys that are weak or of an unknown type. Returns INVALID_ARGUMENT
// if the text is not a key set.
absl::StatusOr<std::vector<SigningKey>> ParseKeySet(absl::string_view json);

// Returns the URL of the key set from the discovery document of `issuer`, or INVALID_ARGUMENT.
absl::StatusOr<std::string> KeySetUrl(absl::string_view json, absl::string_view issuer);

// Nothing in it may be trusted before VerifyToken has accepted it.
struct WebToken {
  // Returns InvalidIdentityToken for a malformed or unsigned token, or an unknown algorithm.
  static absl::StatusOr<WebToken> Parse(absl::string_view text);

  std::string algorithm;
  std::string key_id;
  std::string signed_part;
  std::string signature;

  std::string issuer;
  std::string subject;
  std::vector<std::string> audiences;
  std::string authorized_party;  // the claim azp: the client to which it was issued, or empty
  double expires_s = 0;
  double not_before_s = 0;
  std::multimap<std::string, std::string> claims;  // those with scalars or lists of them
  // From the claims under https://aws.amazon.com/tags.
  std::vector<std::pair<std::string, std::string>> tags;
  std::vector<std::string> transitive_tag_keys;
};

// Checks the signature under the issuer's keys, and then the times. Returns InvalidIdentityToken or
// ExpiredTokenException. The caller checks the issuer and the audience.
absl::Status VerifyToken(const WebToken& token, const std::vector<SigningKey>& keys, int64_t now_s);

}  // namespace ringleader::oidc

#endif  // RINGLEADER_ACCESS_OIDC_WEB_TOKEN_H_

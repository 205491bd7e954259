#include "access/oidc/web_token.h"

#include <simdjson.h>

#include <algorithm>
#include <array>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "access/identity/errors.h"
#include "common/base/status.h"

namespace ringleader::oidc {
namespace {

using Json = simdjson::dom::element;
using Members = std::map<std::string, Json>;

constexpr size_t kSubjectBytesMax = 255;
constexpr size_t kSigningKeysMax = 100;
constexpr int64_t kIssuerClockSkewS = 60;

struct Algorithm {
  absl::string_view name;
  absl::string_view key_type;
  const char* digest;
};

// "none" and the HMAC algorithms are absent on purpose: anyone could sign with a public key.
constexpr auto kAlgorithms = std::to_array<Algorithm>({{"RS256", "RSA", "SHA256"},
                                                       {"RS384", "RSA", "SHA384"},
                                                       {"RS512", "RSA", "SHA512"},
                                                       {"ES256", "P-256", "SHA256"},
                                                       {"ES384", "P-384", "SHA384"},
                                                       {"ES512", "P-521", "SHA512"}});

template <typename... Parts>
absl::Status Invalid(const Parts&... parts) {
  return access::Error(access::Code::kInvalidWebToken, "The web identity token ", parts...);
}

// Accepts only the one encoding that JOSE permits, without padding or white space.
bool DecodePart(absl::string_view text, std::string& bytes) {
  return absl::WebSafeBase64Unescape(text, &bytes) && absl::WebSafeBase64Escape(bytes) == text;
}

// Returns no members for anything but an object with distinct names. Parsers disagree about which
// of two equal names counts.
Members MembersOf(Json json) {
  simdjson::dom::object object;
  if (json.get(object) != simdjson::SUCCESS) return {};
  Members members;
  for (const simdjson::dom::key_value_pair member : object) {
    if (!members.emplace(member.key, member.value).second) return {};
  }
  return members;
}

// The members point into `parser`.
Members ParseObject(simdjson::dom::parser& parser, absl::string_view text) {
  Json root;
  const simdjson::padded_string padded(text.data(), text.size());
  return parser.parse(padded).get(root) == simdjson::SUCCESS ? MembersOf(root) : Members();
}

std::string TextOf(const Members& members, const std::string& name) {
  const auto found = members.find(name);
  if (found == members.end() || !found->second.is_string()) return "";
  return std::string(found->second.get_string().value_unsafe());
}

// Returns a scalar, or the scalars of a list, as text.
std::vector<std::string> ScalarsOf(Json json) {
  std::vector<std::string> scalars;
  const auto add = [&scalars](Json each) {
    if (each.is_string()) scalars.emplace_back(each.get_string().value_unsafe());
    if (each.is_bool() || each.is_number()) scalars.push_back(simdjson::minify(each));
  };
  if (simdjson::dom::array list; json.get(list) == simdjson::SUCCESS) {
    for (const Json each : list) add(each);
  }
  add(json);
  return scalars;
}

// A tag that was dropped could lift a Deny, so a malformed one fails the token.
absl::Status ReadTag(absl::string_view key, Json value, WebToken& token) {
  std::vector<std::string> values = ScalarsOf(value);
  if (values.size() != 1) return Invalid("must have one value for the tag ", key, ".");
  token.tags.emplace_back(key, std::move(values.front()));
  return absl::OkStatus();
}

// Tags are nested in one claim, or have one claim each, as Entra needs it.
absl::Status ReadTagClaim(absl::string_view name, Json json, WebToken& token) {
  if (!absl::ConsumePrefix(&name, "https://aws.amazon.com/tags")) return absl::OkStatus();
  if (absl::ConsumePrefix(&name, "/principal_tags/")) return ReadTag(name, json, token);
  if (name == "/transitive_tag_keys") {
    for (std::string& key : ScalarsOf(json)) token.transitive_tag_keys.push_back(std::move(key));
  }
  if (!name.empty()) return absl::OkStatus();
  const Members members = MembersOf(json);
  const auto given = members.find("principal_tags");
  const Members tags = given == members.end() ? Members() : MembersOf(given->second);
  if (tags.empty()) return Invalid("has session tags without distinct principal_tags.");
  for (const auto& [key, value] : tags) RETURN_IF_ERROR(ReadTag(key, value, token));
  if (const auto keys = members.find("transitive_tag_keys"); keys != members.end()) {
    token.transitive_tag_keys = ScalarsOf(keys->second);
  }
  return absl::OkStatus();
}

absl::Status ReadClaims(absl::string_view payload, WebToken& token) {
  simdjson::dom::parser parser;
  const Members claims = ParseObject(parser, payload);
  token.issuer = TextOf(claims, "iss");
  token.subject = TextOf(claims, "sub");
  token.authorized_party = TextOf(claims, "azp");
  if (claims.contains("aud")) token.audiences = ScalarsOf(claims.at("aud"));
  if (token.issuer.empty() || token.subject.empty() || token.audiences.empty() ||
      !claims.contains("exp") || claims.at("exp").get(token.expires_s) != simdjson::SUCCESS ||
      (claims.contains("nbf") && claims.at("nbf").get(token.not_before_s) != simdjson::SUCCESS)) {
    return Invalid("needs the claims iss, sub, aud and exp, each once, and numbers as its times.");
  }
  if (token.subject.size() > kSubjectBytesMax) {
    return Invalid("has a subject of more than ", kSubjectBytesMax, " bytes.");
  }
  for (const auto& [name, value] : claims) {
    RETURN_IF_ERROR(ReadTagClaim(name, value, token));
    for (std::string& scalar : ScalarsOf(value)) token.claims.emplace(name, std::move(scalar));
  }
  return absl::OkStatus();
}

absl::StatusOr<SigningKey> ReadKey(const Members& members) {
  const bool is_rsa = TextOf(members, "kty") == "RSA";
  const std::string type = is_rsa ? "RSA" : TextOf(members, "crv");
  std::string first;
  std::string second;
  // Some issuers pad the numbers of their keys.
  if ((!is_rsa && TextOf(members, "kty") != "EC") ||
      std::ranges::count(kAlgorithms, type, &Algorithm::key_type) == 0 ||
      (members.contains("use") && TextOf(members, "use") != "sig") ||
      !absl::WebSafeBase64Unescape(TextOf(members, is_rsa ? "n" : "x"), &first) ||
      !absl::WebSafeBase64Unescape(TextOf(members, is_rsa ? "e" : "y"), &second)) {
    return absl::InvalidArgumentError("not a signing key");
  }
  ASSIGN_OR_RETURN(crypto::PublicKey key, is_rsa ? crypto::PublicKey::Rsa(first, second)
                                                 : crypto::PublicKey::Ec(type, first, second));
  return SigningKey{TextOf(members, "kid"), type, TextOf(members, "alg"), std::move(key)};
}

}  // namespace

absl::StatusOr<std::vector<SigningKey>> ParseKeySet(absl::string_view json) {
  simdjson::dom::parser parser;
  const Members members = ParseObject(parser, json);
  simdjson::dom::array list;
  if (!members.contains("keys") || members.at("keys").get(list) != simdjson::SUCCESS ||
      list.size() > kSigningKeysMax) {
    return absl::InvalidArgumentError(absl::StrCat(
        "a key set must be a JSON object with a list \"keys\" of at most ", kSigningKeysMax));
  }
  std::vector<SigningKey> keys;
  for (const Json each : list) {
    if (auto key = ReadKey(MembersOf(each)); key.ok()) keys.push_back(*std::move(key));
  }
  return keys;
}

absl::StatusOr<std::string> KeySetUrl(absl::string_view json, absl::string_view issuer) {
  simdjson::dom::parser parser;
  const Members members = ParseObject(parser, json);
  std::string url = TextOf(members, "jwks_uri");
  if (!url.empty() && TextOf(members, "issuer") == issuer) return url;
  return absl::InvalidArgumentError(
      absl::StrCat("the discovery document needs a jwks_uri and the issuer ", issuer));
}

absl::StatusOr<WebToken> WebToken::Parse(absl::string_view text) {
  text = absl::StripAsciiWhitespace(text);  // SDKs send a token file with its final newline
  if (text.size() > kWebTokenBytesMax) return Invalid("exceeds ", kWebTokenBytesMax, " bytes.");
  const std::vector<absl::string_view> parts = absl::StrSplit(text, absl::MaxSplits('.', 3));
  WebToken token;
  std::string header;
  std::string payload;
  if (parts.size() != 3 || !DecodePart(parts[0], header) || !DecodePart(parts[1], payload) ||
      !DecodePart(parts[2], token.signature)) {
    return Invalid("must be three parts in URL-safe Base64, joined by dots.");
  }
  simdjson::dom::parser parser;
  const Members members = ParseObject(parser, header);
  token.algorithm = TextOf(members, "alg");
  token.key_id = TextOf(members, "kid");
  if (std::ranges::count(kAlgorithms, token.algorithm, &Algorithm::name) == 0 ||
      token.signature.empty()) {
    return Invalid("must be signed with RS256, RS384, RS512, ES256, ES384 or ES512.");
  }
  if (members.contains("crit")) return Invalid("has critical extensions, which are not supported.");
  token.signed_part = std::string(text.substr(0, text.rfind('.')));
  RETURN_IF_ERROR(ReadClaims(payload, token));
  return token;
}

absl::Status VerifyToken(const WebToken& token, const std::vector<SigningKey>& keys,
                         int64_t now_s) {
  const auto* algorithm = std::ranges::find(kAlgorithms, token.algorithm, &Algorithm::name);
  const auto has_signed = [&](const SigningKey& key) {
    return (token.key_id.empty() || key.id == token.key_id) && key.type == algorithm->key_type &&
           (key.algorithm.empty() || key.algorithm == token.algorithm) &&
           key.key.Verifies(algorithm->digest, token.signed_part, token.signature);
  };
  if (algorithm == kAlgorithms.end() || std::ranges::none_of(keys, has_signed)) {
    return Invalid("has no valid ", token.algorithm, " signature of any key of ", token.issuer,
                   ". An RSA key needs at least 2048 bits.");
  }
  if (static_cast<double>(now_s) >= token.expires_s) {
    return access::Error(access::Code::kExpiredWebToken, "The web identity token has expired.");
  }
  if (static_cast<double>(now_s + kIssuerClockSkewS) < token.not_before_s) {
    return Invalid("is not valid yet. Check the clocks of the issuer and the coordinators.");
  }
  return absl::OkStatus();
}

}  // namespace ringleader::oidc

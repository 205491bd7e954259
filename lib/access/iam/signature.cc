#include "access/iam/signature.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "access/identity/errors.h"
#include "common/base/status.h"
#include "common/crypto/digest.h"

namespace ringleader::iam {
namespace {

using access::Code;
using access::Error;
using Views = std::vector<absl::string_view>;

constexpr absl::string_view kAlgorithm = "AWS4-HMAC-SHA256";
constexpr const char* kAmzDateFormat = "%E4Y%m%d%ET%H%M%SZ";
constexpr size_t kSignedHeadersMax = 64;
constexpr size_t kScopeBytesMax = 128;

std::string HexSha256(absl::string_view data) {
  return absl::BytesToHexString(crypto::Sha256(data));
}

// An unsigned header of these would let a captured request be replayed with another meaning. Some
// clients do not sign the target, which is safe if TLS keeps the request from being captured.
absl::Status CheckSignedHeaders(const HttpRequest& request, absl::string_view signed_headers) {
  const Views names = absl::StrSplit(signed_headers, ';');
  if (names.size() > kSignedHeadersMax ||
      std::adjacent_find(names.begin(), names.end(), std::greater_equal<>()) != names.end()) {
    return Error(Code::kIncompleteSignature, "SignedHeaders must list at most ", kSignedHeadersMax,
                 " names, sorted and each once.");
  }
  for (const absl::string_view name : {"host", "x-amz-date", "x-amz-target"}) {
    if (name == "x-amz-target" && (request.is_tls || request.Header(name).empty())) continue;
    if (std::binary_search(names.begin(), names.end(), name)) continue;
    return Error(Code::kIncompleteSignature, "'", name, "' must be a signed header.");
  }
  return absl::OkStatus();
}

// Clients send the query already encoded as the signature needs it.
std::string CanonicalQuery(const HttpRequest& request) {
  const absl::string_view query = absl::ClippedSubstr(request.target, request.path().size() + 1);
  std::vector<std::pair<absl::string_view, absl::string_view>> pairs;
  for (const absl::string_view pair : absl::StrSplit(query, '&', absl::SkipEmpty())) {
    pairs.push_back(absl::StrSplit(pair, absl::MaxSplits('=', 1)));
  }
  std::sort(pairs.begin(), pairs.end());
  return absl::StrJoin(pairs, "&", absl::PairFormatter("="));
}

std::string CanonicalRequest(const HttpRequest& request, absl::string_view signed_headers) {
  std::string text =
      absl::StrCat(request.method, "\n", request.path(), "\n", CanonicalQuery(request), "\n");
  for (const absl::string_view name : absl::StrSplit(signed_headers, ';')) {
    absl::StrAppend(&text, name, ":");
    absl::string_view separator = "";
    for (const auto& [each, given] : request.headers) {
      if (each != name) continue;
      std::string value = given;
      absl::RemoveExtraAsciiWhitespace(&value);
      absl::StrAppend(&text, std::exchange(separator, ","), value);
    }
    text += '\n';
  }
  absl::StrAppend(&text, "\n", signed_headers, "\n", HexSha256(request.body));
  return text;
}

// Deriving the key costs more than the rest of the verification, and it changes only daily.
const std::string& SigningKey(absl::string_view secret, absl::string_view scope) {
  constexpr size_t kCachedKeysMax = 1024;
  thread_local absl::flat_hash_map<std::pair<std::string, std::string>, std::string> cache;
  if (cache.size() >= kCachedKeysMax) cache.clear();
  std::string& key = cache[std::pair(std::string(secret), std::string(scope))];
  if (!key.empty()) return key;
  key = absl::StrCat("AWS4", secret);
  for (const absl::string_view part : absl::StrSplit(scope, '/')) {
    key = crypto::HmacSha256(key, part);
  }
  return key;
}

absl::Status CheckDate(absl::string_view date, absl::string_view scope, int64_t now_s) {
  absl::Time time;
  if (date.size() != 16 || !absl::ParseTime(kAmzDateFormat, date, &time, nullptr) ||
      scope.substr(0, scope.find('/')) != date.substr(0, 8)) {
    return Error(Code::kIncompleteSignature,
                 "X-Amz-Date must have the form 20240501T120000Z and the credential's date.");
  }
  const absl::Time now = absl::FromUnixSeconds(now_s);
  if (absl::AbsDuration(now - time) <= absl::Seconds(kClockSkewMaxS)) return absl::OkStatus();
  return Error(Code::kWrongSignature,
               time < now ? "Signature expired: " : "Signature not yet current: ", date,
               " is more than 15 minutes from the server's time, ",
               absl::FormatTime(kAmzDateFormat, now, absl::UTCTimeZone()), ".");
}

}  // namespace

absl::StatusOr<Signature> ParseSignature(const HttpRequest& request) {
  absl::string_view header = request.Header("authorization");
  if (header.empty()) {
    return Error(Code::kMissingCredentials, "Request is missing Authentication Token");
  }
  if (!absl::ConsumePrefix(&header, kAlgorithm) || !absl::ConsumePrefix(&header, " ")) {
    return Error(Code::kIncompleteSignature, "Authorization must use ", kAlgorithm, ".");
  }
  Signature signature;
  absl::string_view credential;
  for (absl::string_view part : absl::StrSplit(header, absl::ByAnyChar(", "), absl::SkipEmpty())) {
    if (absl::ConsumePrefix(&part, "Credential=")) {
      credential = part;
    } else if (absl::ConsumePrefix(&part, "SignedHeaders=")) {
      signature.signed_headers = part;
    } else if (absl::ConsumePrefix(&part, "Signature=")) {
      signature.value = part;
    }
  }
  const Views parts = absl::StrSplit(credential, absl::MaxSplits('/', 4));
  if (parts.size() != 5 || parts[4] != "aws4_request" || credential.size() > 2 * kScopeBytesMax ||
      signature.value.empty()) {
    return Error(Code::kIncompleteSignature,
                 "Authorization requires Credential=KEY/DATE/REGION/SERVICE/aws4_request, "
                 "SignedHeaders and Signature.");
  }
  signature.key_id = parts[0];
  signature.service = parts[3];
  signature.scope = credential.substr(parts[0].size() + 1);
  RETURN_IF_ERROR(CheckSignedHeaders(request, signature.signed_headers));
  return signature;
}

absl::Status VerifySignature(const HttpRequest& request, const Signature& signature,
                             absl::string_view secret, int64_t now_s) {
  const absl::string_view date = request.Header("x-amz-date");
  RETURN_IF_ERROR(CheckDate(date, signature.scope, now_s));
  const std::string to_sign =
      absl::StrCat(kAlgorithm, "\n", date, "\n", signature.scope, "\n",
                   HexSha256(CanonicalRequest(request, signature.signed_headers)));
  const std::string expected =
      absl::BytesToHexString(crypto::HmacSha256(SigningKey(secret, signature.scope), to_sign));
  if (crypto::ConstantTimeEquals(expected, signature.value)) return absl::OkStatus();
  return Error(Code::kWrongSignature,
               "The request signature does not match. Check the secret access key, and that no "
               "proxy changes the signed headers.");
}

}  // namespace ringleader::iam

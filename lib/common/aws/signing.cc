#include "common/aws/signing.h"

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "common/crypto/digest.h"
#include "common/http/url_prefixes.h"

namespace ringleader {

void SignCall(const AwsKeys& keys, absl::string_view region, absl::string_view service,
              HttpCall& call) {
  const RequestTarget target = TargetOfUrl(call.url);
  const std::string time = absl::FormatTime(
      "%Y%m%dT%H%M%SZ", absl::FromUnixMicros(SystemClock().WallMicros()), absl::UTCTimeZone());
  const std::string body_digest = absl::BytesToHexString(crypto::Sha256(call.body));
  call.headers["host"] = target.host;
  call.headers["x-amz-date"] = time;
  call.headers["x-amz-content-sha256"] = body_digest;
  if (!keys.token.empty()) call.headers["x-amz-security-token"] = keys.token;
  // Every service but S3 escapes the path a second time.
  std::string canonical =
      absl::StrCat(call.method, "\n",
                   service == "s3" ? target.path : UriEscape(target.path, /*keeps_slashes=*/true),
                   "\n", target.query, "\n");
  std::string names;
  for (auto& [name, value] : call.headers) {
    absl::RemoveExtraAsciiWhitespace(&value);
    if (value.empty()) continue;
    absl::StrAppend(&canonical, name, ":", value, "\n");
    absl::StrAppend(&names, names.empty() ? "" : ";", name);
  }
  absl::StrAppend(&canonical, "\n", names, "\n", body_digest);
  const std::string scope =
      absl::StrCat(time.substr(0, 8), "/", region, "/", service, "/aws4_request");
  std::string key = "AWS4" + keys.secret;
  for (const absl::string_view part : absl::StrSplit(scope, '/'))
    key = crypto::HmacSha256(key, part);
  const std::string signature =
      crypto::HmacSha256(key, absl::StrCat("AWS4-HMAC-SHA256\n", time, "\n", scope, "\n",
                                           absl::BytesToHexString(crypto::Sha256(canonical))));
  call.headers["authorization"] =
      absl::StrCat("AWS4-HMAC-SHA256 Credential=", keys.id, "/", scope, ", SignedHeaders=", names,
                   ", Signature=", absl::BytesToHexString(signature));
}

}  // namespace ringleader

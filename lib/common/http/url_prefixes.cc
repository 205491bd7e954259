#include "common/http/url_prefixes.h"

#include <curl/curl.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/net/address.h"

namespace ringleader {
namespace {

// Returns an empty string for a part that the URL lacks.
std::string PartOf(CURLU* url, CURLUPart part, unsigned flags = CURLU_DEFAULT_PORT) {
  char* text = nullptr;
  if (curl_url_get(url, part, &text, flags) != CURLUE_OK) return "";
  std::string copy(text);
  curl_free(text);
  return copy;
}

// Returns SCHEME://HOST:PORT/PATH. Servers differ in how they read escapes, backslashes and
// semicolons in a path, so these are refused.
absl::StatusOr<std::string> NormalizeUrl(const std::string& text, bool allows_http) {
  const std::unique_ptr<CURLU, void (*)(CURLU*)> url(curl_url(), curl_url_cleanup);
  if (url == nullptr || !std::ranges::all_of(text, absl::ascii_isgraph) ||
      text.find_first_of("%\\;?#@") != std::string::npos ||
      curl_url_set(url.get(), CURLUPART_URL, text.c_str(), 0) != CURLUE_OK) {
    return absl::InvalidArgumentError(absl::StrCat(
        "'", text, "' is not a URL with only a scheme, a host, a port and a path without escapes"));
  }
  const std::string scheme = PartOf(url.get(), CURLUPART_SCHEME);
  const std::string address = absl::StrCat(absl::AsciiStrToLower(PartOf(url.get(), CURLUPART_HOST)),
                                           ":", PartOf(url.get(), CURLUPART_PORT));
  if (scheme != "https" && (scheme != "http" || !(allows_http || IsLoopback(address)))) {
    return absl::InvalidArgumentError(
        absl::StrCat("'", text, "' must use https, or http", allows_http ? "" : " on loopback"));
  }
  return absl::StrCat(scheme, "://", address, PartOf(url.get(), CURLUPART_PATH));
}

}  // namespace

std::string HostOfUrl(const std::string& url) {
  const std::unique_ptr<CURLU, void (*)(CURLU*)> parsed(curl_url(), curl_url_cleanup);
  if (parsed == nullptr || curl_url_set(parsed.get(), CURLUPART_URL, url.c_str(), 0) != CURLUE_OK)
    return "";
  return absl::AsciiStrToLower(PartOf(parsed.get(), CURLUPART_HOST));
}

RequestTarget TargetOfUrl(const std::string& url) {
  const std::unique_ptr<CURLU, void (*)(CURLU*)> parsed(curl_url(), curl_url_cleanup);
  if (parsed == nullptr ||
      curl_url_set(parsed.get(), CURLUPART_URL, url.c_str(), CURLU_PATH_AS_IS) != CURLUE_OK)
    return {};
  const std::string port = PartOf(parsed.get(), CURLUPART_PORT, CURLU_NO_DEFAULT_PORT);
  return {absl::StrCat(PartOf(parsed.get(), CURLUPART_HOST), port.empty() ? "" : ":", port),
          PartOf(parsed.get(), CURLUPART_PATH), PartOf(parsed.get(), CURLUPART_QUERY)};
}

// libcurl takes a length of 0 for a text that ends with a null.
std::string UriEscape(absl::string_view text, bool keeps_slashes) {
  if (text.empty()) return "";
  const std::unique_ptr<char, void (*)(void*)> escaped(
      curl_easy_escape(nullptr, text.data(), static_cast<int>(text.size())), curl_free);
  CHECK(escaped != nullptr);
  return keeps_slashes ? absl::StrReplaceAll(escaped.get(), {{"%2F", "/"}}) : escaped.get();
}

std::string UriUnescape(absl::string_view text) {
  if (text.empty()) return "";
  int size = 0;
  const std::unique_ptr<char, void (*)(void*)> plain(
      curl_easy_unescape(nullptr, text.data(), static_cast<int>(text.size()), &size), curl_free);
  CHECK(plain != nullptr);
  return std::string(plain.get(), size);
}

bool IsLoopbackUrl(const std::string& url) { return IsLoopback(HostOfUrl(url) + ":1"); }

absl::StatusOr<UrlPrefixes> UrlPrefixes::Create(const std::vector<std::string>& prefixes,
                                                bool allows_http) {
  UrlPrefixes allowed;
  for (const std::string& prefix : prefixes) {
    absl::string_view url = prefix;
    const bool has_any_port = absl::ConsumeSuffix(&url, ":*");
    ASSIGN_OR_RETURN(const std::string normal,
                     NormalizeUrl(absl::StrCat(url, has_any_port ? ":1" : ""), allows_http));
    allowed.prefixes_.push_back(has_any_port && normal.ends_with(":1/")
                                    ? normal.substr(0, normal.size() - 2)
                                    : absl::StrCat(absl::StripSuffix(normal, "/"), "/"));
  }
  allowed.allows_http_ = allows_http;
  return allowed;
}

absl::StatusOr<std::string> UrlPrefixes::Allow(const std::string& url) const {
  absl::StatusOr<std::string> normal = NormalizeUrl(url, allows_http_);
  if (!normal.ok()) return absl::PermissionDeniedError(normal.status().message());
  const auto covers = [&](const std::string& prefix) {
    return absl::StartsWith(*normal + "/", prefix);
  };
  if (std::ranges::none_of(prefixes_, covers)) {
    return absl::PermissionDeniedError(absl::StrCat(url, " is under no listed prefix"));
  }
  return normal;
}

}  // namespace ringleader

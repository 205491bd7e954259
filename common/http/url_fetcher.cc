#include "common/http/url_fetcher.h"

#include <curl/curl.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "common/net/address.h"

namespace ringleader {
namespace {

// Returns an empty string for a part that the URL lacks.
std::string PartOf(CURLU* url, CURLUPart part) {
  char* text = nullptr;
  if (curl_url_get(url, part, &text, CURLU_DEFAULT_PORT) != CURLUE_OK) return "";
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

struct FetchedBody {
  std::string text;
  uint64_t bytes_max = 0;
};

size_t AppendToBody(char* bytes, size_t /*size*/, size_t count, void* body) {
  auto& [text, bytes_max] = *static_cast<FetchedBody*>(body);
  if (text.size() + count > bytes_max) return 0;
  text.append(bytes, count);
  return count;
}

}  // namespace

absl::StatusOr<UrlFetcher> UrlFetcher::Create(const std::vector<std::string>& prefixes,
                                              std::string authority_file, bool allows_http) {
  UrlFetcher fetcher;
  for (const std::string& prefix : prefixes) {
    absl::string_view url = prefix;
    const bool has_any_port = absl::ConsumeSuffix(&url, ":*");
    ASSIGN_OR_RETURN(const std::string normal,
                     NormalizeUrl(absl::StrCat(url, has_any_port ? ":1" : ""), allows_http));
    fetcher.prefixes_.push_back(has_any_port && normal.ends_with(":1/")
                                    ? normal.substr(0, normal.size() - 2)
                                    : absl::StrCat(absl::StripSuffix(normal, "/"), "/"));
  }
  fetcher.authority_file_ = std::move(authority_file);
  fetcher.allows_http_ = allows_http;
  return fetcher;
}

absl::StatusOr<std::string> UrlFetcher::Allow(const std::string& url) const {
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

absl::StatusOr<std::string> UrlFetcher::Get(const std::string& url, uint64_t bytes_max,
                                            Duration timeout) const {
  const absl::StatusOr<std::string> normal = Allow(url);
  if (!normal.ok()) return normal.status();
  const std::unique_ptr<CURL, void (*)(CURL*)> curl(curl_easy_init(), curl_easy_cleanup);
  if (curl == nullptr) return absl::UnavailableError("libcurl cannot be initialized");
  FetchedBody body{.text = {}, .bytes_max = bytes_max};
  curl_easy_setopt(curl.get(), CURLOPT_URL, normal->c_str());
  curl_easy_setopt(curl.get(), CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl.get(), CURLOPT_TIMEOUT_MS, int64_t{timeout / std::chrono::milliseconds(1)});
  curl_easy_setopt(curl.get(), CURLOPT_WRITEFUNCTION, AppendToBody);
  curl_easy_setopt(curl.get(), CURLOPT_WRITEDATA, &body);
  // A proxy of the environment must not see, or answer for, loopback.
  const absl::string_view rest = absl::string_view(*normal).substr(normal->find("//") + 2);
  if (IsLoopback(rest.substr(0, rest.find('/')))) curl_easy_setopt(curl.get(), CURLOPT_PROXY, "");
  if (!authority_file_.empty()) {
    curl_easy_setopt(curl.get(), CURLOPT_CAINFO, authority_file_.c_str());
    curl_easy_setopt(curl.get(), CURLOPT_CAPATH, nullptr);
  }
  const CURLcode result = curl_easy_perform(curl.get());
  int64_t status = 0;
  curl_easy_getinfo(curl.get(), CURLINFO_RESPONSE_CODE, &status);
  if (result == CURLE_OK && status == 200) return std::move(body.text);
  return absl::UnavailableError(absl::StrCat(
      url, ": ",
      result == CURLE_WRITE_ERROR ? absl::StrCat("the response exceeds ", bytes_max, " bytes")
      : result != CURLE_OK
          ? curl_easy_strerror(result)
          : absl::StrCat("HTTP status ", status,
                         status / 100 == 3 ? "; redirects are not followed" : "")));
}

}  // namespace ringleader

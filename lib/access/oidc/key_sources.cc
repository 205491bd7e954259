#include "access/oidc/key_sources.h"

#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "access/oidc/web_token.h"
#include "common/base/status.h"
#include "common/env/text_file.h"
#include "common/http/http_client.h"
#include "common/http/url_prefixes.h"

namespace ringleader::oidc {
namespace {

constexpr uint64_t kDocumentBytesMax = 256 << 10;
constexpr Duration kFetchTimeout = std::chrono::seconds(10);

using ByIssuer = std::map<std::string, std::string>;

// Loads the key sets of issuers from the places that the operator has allowed.
struct KeySetSource {
  FileSystem& files;
  UrlPrefixes prefixes;
  HttpCall call;  // without a URL
  ByIssuer key_files = {};
  ByIssuer key_urls = {};
  ByIssuer token_files = {};

  absl::StatusOr<std::string> operator()(const std::string& issuer) const {
    if (key_files.contains(issuer))
      return ReadTextFile(files, key_files.at(issuer), kDocumentBytesMax);
    if (key_urls.contains(issuer)) return Fetch(issuer, key_urls.at(issuer));
    ASSIGN_OR_RETURN(const std::string discovery,
                     FetchListed(issuer, absl::StrCat(absl::StripSuffix(issuer, "/"),
                                                      "/.well-known/openid-configuration")));
    ASSIGN_OR_RETURN(const std::string url, KeySetUrl(discovery, issuer));
    return FetchListed(issuer, url);
  }

  // A query cannot lead to another path. Azure AD B2C names its policy in one.
  absl::StatusOr<std::string> FetchListed(const std::string& issuer, const std::string& url) const {
    const size_t query = url.find('?');
    const absl::StatusOr<std::string> normal = prefixes.Allow(url.substr(0, query));
    if (normal.ok()) return Fetch(issuer, absl::StrCat(*normal, absl::ClippedSubstr(url, query)));
    return absl::PermissionDeniedError(
        absl::StrCat(normal.status().message(),
                     ". Add it to the coordinators' --oidc-url-prefixes, or name the "
                     "keys with --oidc-key-urls or --oidc-key-files"));
  }

  absl::StatusOr<std::string> Fetch(const std::string& issuer, const std::string& url) const {
    HttpCall get = call;
    get.url = url;
    get.uses_proxy = !IsLoopbackUrl(url);
    if (token_files.contains(issuer)) {
      ASSIGN_OR_RETURN(const std::string token,
                       ReadTextFile(files, token_files.at(issuer), kWebTokenBytesMax));
      get.headers["authorization"] = absl::StrCat("Bearer ", absl::StripAsciiWhitespace(token));
    }
    HttpReply reply = HttpClient().Send(std::move(get));
    const bool wants_token = reply.status == 401 || reply.status == 403;
    RETURN_IF_ERROR(Annotate(
        reply.Check(), url + (wants_token ? " needs a valid token in --oidc-token-files" : "")));
    return std::move(reply.body);
  }
};

// Reads the entries ISSUER_URL=VALUE of an option, and checks each value.
absl::StatusOr<ByIssuer> ReadByIssuer(
    const std::vector<std::string>& entries, absl::string_view option, absl::string_view value_name,
    const std::function<absl::Status(const std::string&)>& check) {
  ByIssuer values;
  for (const std::string& entry : entries) {
    const std::pair<std::string, std::string> parts =
        absl::StrSplit(entry, absl::MaxSplits('=', 1));
    if (parts.second.empty() || !values.insert(parts).second) {
      return absl::InvalidArgumentError(absl::StrCat(
          option, ": '", entry, "' must be ISSUER_URL=", value_name, ", once for each issuer"));
    }
    RETURN_IF_ERROR(Annotate(check(parts.second), option));
  }
  return values;
}

absl::Status CheckKeyUrl(const std::string& url) {
  return UrlPrefixes::Create({url.substr(0, url.find('?'))}).status();
}

absl::Status CheckKeyFile(FileSystem& files, const std::string& path) {
  ASSIGN_OR_RETURN(const std::string text, ReadTextFile(files, path, kDocumentBytesMax));
  const auto keys = ParseKeySet(text);
  if (!keys.ok()) return Annotate(keys.status(), path);
  if (!keys->empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(path + " has no RSA key of at least 2048 bits, and no EC key");
}

}  // namespace

void KeySources::Define(OptionSet& options) {
  options.Add({.name = "oidc-key-files",
               .help = "The signing keys of OpenID Connect issuers, as ISSUER_URL=JWKS_FILE."},
              &key_files);
  options.Add(
      {.name = "oidc-url-prefixes",
       .help = "The URLs under which the keys of other issuers may be fetched; by default none."},
      &url_prefixes);
  options.Add({.name = "oidc-key-urls",
               .help = "Key sets that are fetched without discovery, as ISSUER_URL=JWKS_URL."},
              &key_urls);
  options.Add({.name = "oidc-token-files",
               .help = "Bearer tokens for fetching an issuer's keys, as ISSUER_URL=FILE."},
              &token_files);
  options.Add({.name = "oidc-ca-file",
               .help = "The certificate authorities of those URLs; by default the system's."},
              &authority_file);
  options.Add({.name = "oidc-system-ca",
               .help = "Trusts the system's authorities beside those of --oidc-ca-file."},
              &trusts_system);
}

absl::StatusOr<KeySetLoader> KeySources::Open(FileSystem& files) const {
  const auto exists = [&files](const std::string& path) { return files.FileSize(path).status(); };
  if (!authority_file.empty()) RETURN_IF_ERROR(Annotate(exists(authority_file), "--oidc-ca-file"));
  const absl::StatusOr<UrlPrefixes> prefixes = UrlPrefixes::Create(url_prefixes);
  RETURN_IF_ERROR(Annotate(prefixes.status(), "--oidc-url-prefixes"));
  KeySetSource source{files,
                      *prefixes,
                      {.url = "",
                       .response_bytes_max = kDocumentBytesMax,
                       .timeout = kFetchTimeout,
                       .authority_file = authority_file,
                       .trusts_system = trusts_system}};
  ASSIGN_OR_RETURN(source.key_files, ReadByIssuer(key_files, "--oidc-key-files", "JWKS_FILE",
                                                  std::bind_front(CheckKeyFile, std::ref(files))));
  ASSIGN_OR_RETURN(source.key_urls,
                   ReadByIssuer(key_urls, "--oidc-key-urls", "JWKS_URL", CheckKeyUrl));
  ASSIGN_OR_RETURN(source.token_files,
                   ReadByIssuer(token_files, "--oidc-token-files", "FILE", exists));
  return KeySetLoader(std::move(source));
}

}  // namespace ringleader::oidc

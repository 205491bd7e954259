#include "access/oidc/key_sources.h"

#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "access/oidc/web_token.h"
#include "common/base/status.h"
#include "common/http/url_fetcher.h"

namespace ringleader::oidc {
namespace {

constexpr uint64_t kDocumentBytesMax = 256 << 10;
// Two requests fit into the time that a coordinator waits for the metadata leader.
constexpr Duration kFetchTimeout = std::chrono::seconds(2);

absl::StatusOr<std::string> FetchKeySet(const UrlFetcher& fetcher, const std::string& issuer) {
  const auto get = [&fetcher](const std::string& url) -> absl::StatusOr<std::string> {
    absl::StatusOr<std::string> body = fetcher.Get(url, kDocumentBytesMax, kFetchTimeout);
    if (!absl::IsPermissionDenied(body.status())) return body;
    return absl::PermissionDeniedError(
        absl::StrCat(body.status().message(),
                     ". Start the coordinators with --oidc-url-prefixes or --oidc-key-files"));
  };
  ASSIGN_OR_RETURN(
      const std::string discovery,
      get(absl::StrCat(absl::StripSuffix(issuer, "/"), "/.well-known/openid-configuration")));
  ASSIGN_OR_RETURN(const std::string url, KeySetUrl(discovery, issuer));
  return get(url);
}

absl::Status CheckKeyFile(FileSystem& files, const std::string& path) {
  ASSIGN_OR_RETURN(const std::string text, ReadFile(files, path, kDocumentBytesMax));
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
  options.Add({.name = "oidc-ca-file",
               .help = "The certificate authorities of those URLs; by default the system's."},
              &authority_file);
}

absl::StatusOr<KeySetLoader> KeySources::Open(FileSystem& files) const {
  std::map<std::string, std::string> paths;
  for (const std::string& entry : key_files) {
    const std::pair<std::string, std::string> parts =
        absl::StrSplit(entry, absl::MaxSplits('=', 1));
    if (parts.second.empty() || !paths.insert(parts).second) {
      return absl::InvalidArgumentError(absl::StrCat(
          "--oidc-key-files: '", entry, "' must be ISSUER_URL=JWKS_FILE, once for each issuer"));
    }
    RETURN_IF_ERROR(Annotate(CheckKeyFile(files, parts.second), "--oidc-key-files"));
  }
  if (!authority_file.empty()) {
    RETURN_IF_ERROR(Annotate(files.FileSize(authority_file).status(), "--oidc-ca-file"));
  }
  const absl::StatusOr<UrlFetcher> fetcher = UrlFetcher::Create(url_prefixes, authority_file);
  if (!fetcher.ok()) return Annotate(fetcher.status(), "--oidc-url-prefixes");
  return KeySetLoader([&files, paths, urls = *fetcher](const std::string& issuer) {
    const auto path = paths.find(issuer);
    return path == paths.end() ? FetchKeySet(urls, issuer)
                               : ReadFile(files, path->second, kDocumentBytesMax);
  });
}

}  // namespace ringleader::oidc

// UrlPrefixes is the set of URLs that an operator allows a process to call. URLs are compared after
// parsing, so neither a user name before the host nor ".." in the path leads elsewhere. Immutable
// and thread-safe.
#ifndef RINGLEADER_COMMON_HTTP_URL_PREFIXES_H_
#define RINGLEADER_COMMON_HTTP_URL_PREFIXES_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace ringleader {

// Returns the host in lower case and without its port, or an empty text for a malformed URL.
std::string HostOfUrl(const std::string& url);
bool IsLoopbackUrl(const std::string& url);

// Returns the parts of a URL as a request has them. They are empty for a malformed URL.
struct RequestTarget {
  std::string host;  // with its port, unless that is the scheme's default
  std::string path;
  std::string query;
};
RequestTarget TargetOfUrl(const std::string& url);

// Escapes all but unreserved characters, and '/' unless `keeps_slashes`.
std::string UriEscape(absl::string_view text, bool keeps_slashes);
// Decodes the escapes, and leaves a malformed one as it is.
std::string UriUnescape(absl::string_view text);

class UrlPrefixes {
 public:
  // A prefix is an https URL, or an http URL of a loopback address. It covers its own path and the
  // paths below it. `allows_http` admits http URLs of any host. Returns INVALID_ARGUMENT for a
  // malformed prefix.
  static absl::StatusOr<UrlPrefixes> Create(const std::vector<std::string>& prefixes,
                                            bool allows_http = false);

  // Returns `url` as SCHEME://HOST:PORT/PATH, or PERMISSION_DENIED if it is outside the prefixes.
  absl::StatusOr<std::string> Allow(const std::string& url) const;

 private:
  UrlPrefixes() = default;

  std::vector<std::string> prefixes_;  // normalized, each with a final slash
  bool allows_http_ = false;
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_HTTP_URL_PREFIXES_H_

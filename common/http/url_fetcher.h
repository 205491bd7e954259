// UrlFetcher gets small documents through libcurl, only from URLs under prefixes that the operator
// lists. It follows no redirect. URLs are compared after parsing, so neither a user name before the
// host nor ".." in the path leads elsewhere. Immutable and thread-safe.
#ifndef RINGLEADER_COMMON_HTTP_URL_FETCHER_H_
#define RINGLEADER_COMMON_HTTP_URL_FETCHER_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/env/clock.h"

namespace ringleader {

class UrlFetcher {
 public:
  // A prefix is an https URL, or an http URL of a loopback address. It covers its own path and the
  // paths below it. `authority_file` replaces the system's certificate authorities, unless it is
  // empty. `allows_http` admits http URLs of any host. Returns INVALID_ARGUMENT for a malformed
  // prefix.
  static absl::StatusOr<UrlFetcher> Create(const std::vector<std::string>& prefixes,
                                           std::string authority_file, bool allows_http = false);

  // Returns `url` as SCHEME://HOST:PORT/PATH, or PERMISSION_DENIED if it is outside the prefixes.
  absl::StatusOr<std::string> Allow(const std::string& url) const;

  // Returns the body of a response with the status 200, and blocks. Returns PERMISSION_DENIED for a
  // URL outside the prefixes, and UNAVAILABLE for every other failure.
  absl::StatusOr<std::string> Get(const std::string& url, uint64_t bytes_max,
                                  Duration timeout) const;

 private:
  UrlFetcher() = default;

  std::vector<std::string> prefixes_;  // normalized, each with a final slash
  std::string authority_file_;
  bool allows_http_ = false;
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_HTTP_URL_FETCHER_H_

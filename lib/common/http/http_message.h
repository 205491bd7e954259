// Requests and responses of HTTP/1.1 as values, and how a response's head reads on the wire.
#ifndef RINGLEADER_COMMON_HTTP_HTTP_MESSAGE_H_
#define RINGLEADER_COMMON_HTTP_HTTP_MESSAGE_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "common/env/clock.h"
#include "common/net/network.h"

namespace ringleader {

// In the order they came, or are to be sent.
using HttpHeaders = std::vector<std::pair<std::string, std::string>>;

struct HttpRequest {
  std::string method;   // "GET"
  std::string target;   // as sent: "/metrics?name=up"
  HttpHeaders headers;  // names in lower case
  std::string body;
  std::string peer;            // the caller's address, host:port
  std::string source_ip = {};  // of the TCP peer, without port or brackets
  bool is_tls = false;
  PeerRole role = PeerRole::kNone;  // from the caller's certificate, if the server asks for one
  Duration socket_wait{0};          // before the server read it; a few milliseconds count as 0
  // Becomes true when the caller closes its side of the connection. It may be null.
  std::shared_ptr<const std::atomic<bool>> has_left = nullptr;

  // The first header of that name (in lower case); empty if there is none.
  absl::string_view Header(absl::string_view name) const;
  // The target without its query.
  absl::string_view path() const;
};

struct HttpResponse {
  int status = 200;
  std::string content_type = "text/plain; charset=utf-8";  // empty: none is sent
  HttpHeaders headers;  // beyond Content-Type and what the server adds
  std::string body;
  bool close = false;          // this connection ends with this answer
  bool is_repeatable = false;  // the request had no effect, so the server may refuse it after all
};

// Everything before the body: status line, Date (`wall_micros` since 1970), the response's headers,
// Content-Length, Connection, the empty line. Line ends inside names and values become spaces.
std::string EncodeHead(const HttpResponse& response, absl::string_view reason, bool close,
                       int64_t wall_micros);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_HTTP_HTTP_MESSAGE_H_

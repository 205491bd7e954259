// OptionalTlsStream is an Asio stream over a socket that may switch to TLS before its first read.
// One type for both keeps a protocol's templates from being compiled twice. It belongs to the
// socket's strand, and the socket outlives it.
#ifndef RINGLEADER_COMMON_HTTP_TLS_STREAM_H_
#define RINGLEADER_COMMON_HTTP_TLS_STREAM_H_

#include <boost/asio/async_result.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <optional>
#include <utility>

#include "common/net/tls/tls_context.h"

namespace ringleader {

template <typename Socket>
class OptionalTlsStream {
 public:
  using executor_type = typename Socket::executor_type;

  explicit OptionalTlsStream(Socket& socket) : socket_(socket) {}

  executor_type get_executor() { return socket_.get_executor(); }
  bool is_tls() const { return tls_.has_value(); }
  // Requires a completed handshake.
  PeerRole peer_role() { return TlsContext::PeerRoleOf(tls_->native_handle()); }

  // Takes ownership of `session` and performs the server's side of the handshake.
  template <typename Handler>
  void StartTls(SSL* session, Handler&& handler) {
    tls_.emplace(socket_, session);
    tls_->async_handshake(boost::asio::ssl::stream_base::server, std::forward<Handler>(handler));
  }

  // Asio prescribes the next two names.
  template <typename Buffers, typename Handler>
  void async_read_some(const Buffers& buffers, Handler&& handler) {
    if (is_tls()) return tls_->async_read_some(buffers, std::forward<Handler>(handler));
    socket_.async_read_some(buffers, std::forward<Handler>(handler));
  }

  template <typename Buffers, typename Handler>
  void async_write_some(const Buffers& buffers, Handler&& handler) {
    if (is_tls()) return tls_->async_write_some(buffers, std::forward<Handler>(handler));
    socket_.async_write_some(buffers, std::forward<Handler>(handler));
  }

 private:
  Socket& socket_;
  std::optional<boost::asio::ssl::stream<Socket&>> tls_;
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_HTTP_TLS_STREAM_H_

// The admission of an HttpServer's connections: their limit, and the order of TLS handshakes.
#include <netinet/tcp.h>
#include <unistd.h>

#include "common/http/http_server_internal.h"

namespace ringleader {
namespace {

// The kernel's times advance in steps of up to this length.
constexpr Duration kKernelTickMax = std::chrono::milliseconds(10);
constexpr Duration kFreedConnectionPoll = std::chrono::milliseconds(2);
constexpr int kFreedConnectionPollsMax = 500;
constexpr size_t kSampledConnections = 128;

}  // namespace

Duration HttpServer::Connection::InspectSocket() {
  tcp_info info = {};
  socklen_t size = sizeof(info);
  if (getsockopt(socket_.native_handle(), IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return {};
  if (info.tcpi_state == TCP_CLOSE_WAIT || info.tcpi_state == TCP_CLOSE) *has_left_ = true;
  const Duration waited = std::chrono::milliseconds(info.tcpi_last_data_recv);
  return waited > kKernelTickMax ? waited : Duration(0);
}

// A request may have arrived since the connection was chosen. Closing would reset it.
void HttpServer::Connection::Replace() {
  if (closed_) return;
  Error ignored;
  const bool has_request = open_.size() > (body_open_ ? 1U : 0U);
  const bool has_unread = reading_ && !receiving_ && socket_.available(ignored) > 0;
  if (lingering_ || !(has_request || has_unread)) return Close();
  if (has_request) {
    open_.back().close_after = no_more_reads_ = true;
  } else {
    Expect(read_deadline_, kLinger);
  }
}

// Chooses among a sample, because a look at thousands would cost more than a request.
std::shared_ptr<HttpServer::Connection> HttpServer::Core::QuietestLocked() {
  std::shared_ptr<Connection> quietest;
  auto at = connections_.upper_bound(last_sampled_);
  for (size_t left = std::min(connections_.size(), kSampledConnections); left > 0; --left, ++at) {
    if (at == connections_.end()) at = connections_.begin();
    last_sampled_ = at->first;
    const std::shared_ptr<Connection>& connection = at->second;
    const uint64_t since = connection->quiet_since();
    if (since == 0 || connection->is_replaced) continue;
    if (quietest == nullptr || since < quietest->quiet_since()) quietest = connection;
  }
  return quietest;
}

// A connection holds its buffers until its last task has run. Meanwhile, further peers wait in the
// kernel's backlog.
bool HttpServer::Core::AwaitFreedConnections() const {
  const size_t allocated_max = options_.connections_max + options_.connections_max / 8 + 16;
  for (int polls = 0; allocated >= allocated_max && polls < kFreedConnectionPollsMax; ++polls)
    BlockFor(kFreedConnectionPoll);
  return allocated < allocated_max;
}

void HttpServer::Core::Accepted(const AcceptedSocket& accepted) {
  Socket socket(asio::make_strand(io_));
  Error error;
  socket.assign(accepted.family == AF_INET ? Tcp::v4() : Tcp::v6(), accepted.descriptor, error);
  if (error) {
    close(accepted.descriptor);
    return;
  }
  const bool has_memory = AwaitFreedConnections();
  MutexLock lock(mutex_);
  ++accepted_;
  if (stopping_) return;
  if (!has_memory || connections_.size() - replaced_ >= options_.connections_max) {
    ++turned_away_;
    const std::shared_ptr<Connection> quietest = has_memory ? QuietestLocked() : nullptr;
    if (quietest == nullptr) return;
    quietest->is_replaced = true;
    ++replaced_;
    asio::post(quietest->strand(), [quietest] { quietest->Replace(); });
  }
  auto connection =
      std::make_shared<Connection>(shared_from_this(), std::move(socket), accepted.peer);
  connections_[connection.get()] = connection;
  if (accepted.transport != AcceptedSocket::kTls) {
    return asio::post(connection->strand(), [connection, transport = accepted.transport] {
      connection->Start(transport);
    });
  }
  handshakes_.Push(connection, SystemClock().Now());
  if (!is_handshake_posted_) PostHandshakeLocked();
}

// Only one start is among the tasks at a time, so each waits behind the requests that are ready.
void HttpServer::Core::PostHandshakeLocked() {
  std::shared_ptr<Connection> next;
  while (next == nullptr && !handshakes_.empty() && !stopping_) {
    const bool has_ended = handshakes_.oldest().expired();
    next = (has_ended ? handshakes_.PopOldest() : handshakes_.PopNext(SystemClock().Now())).lock();
  }
  is_handshake_posted_ = next != nullptr;
  if (next == nullptr) return;
  asio::post(next->strand(), [this, next] {
    next->Start(AcceptedSocket::kTls);
    MutexLock lock(mutex_);
    PostHandshakeLocked();
  });
}

void HttpServer::Core::Closed(Connection* connection) {
  pacer.NoteClosed();
  MutexLock lock(mutex_);
  if (connection->is_replaced) --replaced_;
  connections_.erase(connection);
  changed_.NotifyAll();
}

}  // namespace ringleader

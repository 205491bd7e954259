// The classes behind HttpServer. Only its two sources include this file, because Boost is slow to
// compile.
//
// Threads: `threads` threads run one io_context. A connection lives on its strand: its fields need
// no lock. Core's registry of connections has one.
//
// Invariants of a connection
//   1. `open_` are the requests without a complete answer on its way, in the order they came; bytes
//      leave from its front only.
//   2. At most one read and one write are under way, each with a deadline while it awaits the peer.
//   3. It is in the registry from Start to Close, and Close runs on the strand.
#ifndef RINGLEADER_COMMON_HTTP_HTTP_SERVER_INTERNAL_H_
#define RINGLEADER_COMMON_HTTP_HTTP_SERVER_INTERNAL_H_

#include <atomic>
#include <boost/asio.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http.hpp>
#include <deque>
#include <map>
#include <optional>
#include <thread>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/mutex.h"
#include "common/flow/byte_budget.h"
#include "common/flow/standing_queue.h"
#include "common/http/http_server.h"
#include "common/http/tls_stream.h"
#include "common/net/connection_pacer.h"
#include "common/net/socket_acceptor.h"

namespace ringleader {

namespace asio = boost::asio;
namespace http = boost::beast::http;
using Tcp = asio::ip::tcp;
using Strand = asio::strand<asio::io_context::executor_type>;
using Socket = asio::basic_stream_socket<Tcp, Strand>;
using Error = boost::system::error_code;

inline constexpr size_t kReadBytes = 16 << 10;
// What a peer still sends after its last answer is read and dropped for so long: closing at once
// would make the system throw the answer away.
inline constexpr std::chrono::seconds kLinger{2};

class HttpServer::Core : public std::enable_shared_from_this<Core> {
 public:
  Core(const HttpServerOptions& options, HttpHandler handler)
      : options_(options), handler_(std::move(handler)) {
    CHECK_GE(options.threads, 1);
    CHECK_GE(options.connections_max, 1u);
    CHECK_GE(options.pipeline_max, 1u);
    CHECK_GE(options.memory_bytes_max, options.body_bytes_max);
    if (options.policy.tls != nullptr)
      tls_.emplace(options.policy.tls, options.asks_for_certificate);
  }

  absl::Status Listen(absl::string_view address);
  void Stop();

  int port() const { return port_; }
  HttpServerStatistics statistics() const;

  // The rest is for connections.
  const HttpServerOptions& options() const { return options_; }
  const HttpHandler& handler() const { return handler_; }
  // Null: the server has no TLS.
  TlsContext* tls() { return tls_.has_value() ? &*tls_ : nullptr; }

  // False, and nothing was taken: the bodies of all connections would be too much.
  bool TakeMemory(uint64_t bytes);
  void GiveMemory(uint64_t bytes) { memory_bytes_ -= bytes; }
  // For telling who has been quiet the longest; never 0.
  uint64_t NextTurn() { return ++turn_; }
  void Closed(Connection* connection);
  // Runs `task` on the connection's strand, unless the server has stopped: then it is dropped.
  void Post(const Strand& strand, absl::AnyInvocable<void()> task);

  ConnectionPacer pacer{SystemClock()};
  std::atomic<uint64_t> requests{0}, refused{0}, timed_out{0};
  std::atomic<size_t> allocated{0};  // connections, including closed ones that are not freed yet

 private:
  void Accepted(const AcceptedSocket& accepted);
  std::shared_ptr<Connection> QuietestLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool AwaitFreedConnections() const;
  void PostHandshakeLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void ForAll(void (Connection::*act)());

  const HttpServerOptions options_;
  HttpHandler handler_;
  std::optional<TlsContext> tls_;
  asio::io_context io_;
  asio::executor_work_guard<asio::io_context::executor_type> work_{io_.get_executor()};
  std::unique_ptr<SocketAcceptor> acceptor_;
  int port_ = 0;
  std::atomic<uint64_t> memory_bytes_{0};
  std::atomic<uint64_t> turn_{0};
  std::vector<std::thread> threads_;

  mutable Mutex mutex_;
  Condition changed_;
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;  // nothing may be posted any more
  std::map<Connection*, std::shared_ptr<Connection>> connections_ ABSL_GUARDED_BY(mutex_);
  Connection* last_sampled_ ABSL_GUARDED_BY(mutex_) = nullptr;  // only a place among those
  size_t replaced_ ABSL_GUARDED_BY(mutex_) = 0;                 // of those
  // The connections whose handshake has not begun. In a storm the newest goes first, because its
  // peer will still wait.
  flow::StandingQueue<std::weak_ptr<Connection>> handshakes_ ABSL_GUARDED_BY(mutex_){
      {.in_order_for = std::chrono::milliseconds(250)}};
  bool is_handshake_posted_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t accepted_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t turned_away_ ABSL_GUARDED_BY(mutex_) = 0;
};

class HttpServer::Connection : public std::enable_shared_from_this<Connection> {
 public:
  Connection(std::shared_ptr<Core> core, Socket socket, const HostPort& peer)
      : core_(std::move(core)),
        socket_(std::move(socket)),
        peer_(absl::StrCat(peer.host, ":", peer.port)),
        source_ip_(peer.host),
        buffer_(core_->options().header_bytes_max + 2 * kReadBytes),
        read_deadline_{asio::steady_timer(socket_.get_executor())},
        write_deadline_{asio::steady_timer(socket_.get_executor())},
        quiet_since_(core_->NextTurn()) {
    ++core_->allocated;
  }
  ~Connection() { --core_->allocated; }

  Strand strand() { return socket_.get_executor(); }
  // 0: a request of it is at the handler.
  uint64_t quiet_since() const { return quiet_since_; }
  std::atomic<bool> is_replaced = false;  // a newer one has taken its place; set under Core's lock

  // --- On the strand ----------------------------------------------------------------------------

  void Start(AcceptedSocket::Transport transport);
  // Lets open requests be answered, then closes.
  void Finish();
  // Closes, after the answer to a request that has already arrived.
  void Replace();
  void Close();
  void Answer(uint64_t id, HttpResponse response);

 private:
  class Responder;
  using TimerClock = asio::steady_timer::clock_type;
  // Setting a timer costs a system call, and a request moves its connection's deadlines three
  // times. So the timer is set again only if it would fire too late, or after it has fired too
  // early.
  struct Deadline {
    asio::steady_timer timer;
    std::optional<TimerClock::time_point> due;  // none: nothing is awaited
    bool is_timer_set = false;
  };
  struct Open {
    uint64_t id = 0;
    uint64_t memory_bytes = 0;
    bool head_only = false;
    bool close_after = false;
    bool answered = false;
    std::vector<std::string> out;  // not yet handed to the write under way
  };

  void Read();
  void ReadHeader();
  Error ParseBuffered();
  void HeaderRead(const Error& error);
  void BodyRead(const Error& error);
  void ThrottleBody(uint64_t bytes_left);
  // Updates `has_left_`, and returns how long ago the last bytes arrived.
  Duration InspectSocket();
  void ChunksRead(const Error& error);
  void Dispatch(Open& open);
  void ReadFailed(const Error& error);
  void Refuse(int status, absl::string_view why);
  void Enqueue(uint64_t id, HttpResponse response);
  void CountUnsent(HttpResponse& response);
  void Write();
  bool WriteAtOnce(std::vector<asio::const_buffer>& pieces);
  void Written(const Error& error);
  bool InterruptSlowRequest();
  void Linger();
  void Discard();
  void Expect(Deadline& deadline, Duration after);
  void SetTimer(Deadline& deadline, TimerClock::time_point at);
  void TimerFired(Deadline& deadline);
  Open& AddOpen(uint64_t memory_bytes);

  const std::shared_ptr<Core> core_;
  Socket socket_;
  OptionalTlsStream<Socket> stream_{socket_};
  const std::string peer_;
  const std::string source_ip_;
  const std::shared_ptr<std::atomic<bool>> has_left_ = std::make_shared<std::atomic<bool>>(false);
  PeerRole role_ = PeerRole::kNone;
  boost::beast::flat_buffer buffer_;
  std::optional<http::request_parser<http::string_body>> parser_;
  Deadline read_deadline_;
  Deadline write_deadline_;
  std::atomic<uint64_t> quiet_since_;

  std::deque<Open> open_;
  uint64_t next_id_ = 0;
  uint64_t open_bytes_ = 0;
  std::vector<std::string> writing_;
  uint64_t unsent_bytes_ = 0;                       // of large responses
  std::optional<flow::ByteBudget::Reader> unsent_;  // counts them
  bool reading_ = false;
  bool receiving_ = false;  // the first byte of a request is here and the last is not
  bool body_open_ = false;  // that request is the last of `open_`: its header is complete
  bool is_late_ = false;    // that request has missed its deadline
  bool no_more_reads_ = false;
  bool write_under_way_ = false;
  bool close_after_write_ = false;
  bool finishing_ = false;  // the server is being stopped
  bool lingering_ = false;
  bool closed_ = false;
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_HTTP_HTTP_SERVER_INTERNAL_H_

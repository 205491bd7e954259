#include "gateway/redis/io/event_loop.h"

#include <array>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>
#include <map>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/env/turn.h"
#include "common/http/tls_stream.h"
#include "common/net/address.h"

namespace ringleader::redis {
namespace {

namespace asio = boost::asio;
using Tcp = asio::ip::tcp;
using AnyProtocol = asio::generic::stream_protocol;
using LoopExecutor = asio::io_context::executor_type;
using Socket = asio::basic_stream_socket<AnyProtocol, LoopExecutor>;
using SocketError = boost::system::error_code;
using Received = absl::AnyInvocable<void(absl::string_view)>;

constexpr size_t kReadBufferBytes = 16 << 10;
constexpr Duration kAcceptPause = std::chrono::milliseconds(100);

class SocketStream : public Stream, public std::enable_shared_from_this<SocketStream> {
 public:
  // With `tls`, the first read finds out whether the peer begins a handshake.
  SocketStream(Socket socket, std::string peer_ip, TlsContext* tls, const ListenerPolicy& policy)
      : socket_(std::move(socket)), peer_ip_(std::move(peer_ip)), tls_(tls), policy_(policy) {}

  void Read(Received done) override {
    if (tls_ != nullptr) return PeekThenRead(std::move(done));
    stream_.async_read_some(asio::buffer(buffer_),
                            [self = shared_from_this(), done = std::move(done)](
                                const SocketError& error, size_t bytes) mutable {
                              done(absl::string_view(self->buffer_.data(), error ? 0 : bytes));
                            });
  }

  void Write(std::string bytes, absl::AnyInvocable<void(bool)> done) override {
    writing_ = std::move(bytes);
    asio::async_write(stream_, asio::buffer(writing_),
                      [self = shared_from_this(), done = std::move(done)](const SocketError& error,
                                                                          size_t) mutable {
                        std::string().swap(self->writing_);
                        done(!error);
                      });
  }

  void Close() override {
    SocketError ignored;
    socket_.close(ignored);
  }

  const std::string& peer_ip() const override { return peer_ip_; }
  bool is_tls() const override { return stream_.is_tls(); }

 private:
  void PeekThenRead(Received done) {
    socket_.async_receive(asio::buffer(buffer_.data(), 1), Socket::message_peek,
                          [self = shared_from_this(), done = std::move(done)](
                              const SocketError& error, size_t) mutable {
                            error ? done({}) : self->ChooseTransport(std::move(done));
                          });
  }

  void ChooseTransport(Received done) {
    TlsContext* const tls = std::exchange(tls_, nullptr);
    if (buffer_[0] == kTlsHandshakeByte) {
      SSL* const session = tls->NewSession();
      if (session == nullptr) return done({});
      return stream_.StartTls(session, [self = shared_from_this(),
                                        done = std::move(done)](const SocketError& error) mutable {
        error ? done({}) : self->Read(std::move(done));
      });
    }
    if (policy_.allows_plain) {
      ++policy_.counters->served_plain;
      return Read(std::move(done));
    }
    ++policy_.counters->refused_plain;
    // Closing with unread input would reset the connection and lose the error.
    Read([self = shared_from_this(), done = std::move(done)](absl::string_view) mutable {
      self->Write("-ERR this port requires TLS: use rediss:// or --tls\r\n",
                  [done = std::move(done)](bool) mutable { done({}); });
    });
  }

  Socket socket_;
  OptionalTlsStream<Socket> stream_{socket_};
  const std::string peer_ip_;
  TlsContext* tls_;
  const ListenerPolicy& policy_;
  std::string writing_;
  std::array<char, kReadBufferBytes> buffer_;
};

class AsioLoop final : public EventLoop, private Executor {
 public:
  ~AsioLoop() override { Stop(); }

  absl::Status Listen(absl::string_view address, const ListenerPolicy& policy) override;

  void Start(Threads& threads, Accepted accepted) override {
    accepted_ = std::move(accepted);
    Accept();
    thread_ = threads.Start("redis");
    SetTurnPolicy(*thread_, TurnPolicy::kAlwaysBlocks);
    thread_->Post([this] {
      SetCurrent(this);
      const auto work = asio::make_work_guard(io_);
      RunInTurns(io_, *Turn::Current());
    });
  }

  std::shared_ptr<Stream> Adopt(int descriptor) override {
    return std::make_shared<SocketStream>(
        Socket(io_.get_executor(), AnyProtocol(AF_UNIX, 0), descriptor), "", nullptr, policy_);
  }

  Executor& executor() override { return *this; }

 private:
  void Stop() override {
    io_.stop();
    thread_.reset();
    SocketError ignored;
    acceptor_.close(ignored);
  }

  void Post(Task task) override { asio::post(io_, std::move(task)); }

  TimerId PostAfter(Duration delay, Task task) override {
    const TimerId id = ++last_timer_;
    asio::steady_timer& timer = timers_.try_emplace(id, io_, delay).first->second;
    timer.async_wait([this, id, task = std::move(task)](const SocketError&) mutable {
      if (timers_.erase(id) > 0) task();
    });
    return id;
  }

  void Cancel(TimerId timer) override { timers_.erase(timer); }
  bool IsCurrent() const override { return Current() == this; }

  void Accept();
  void Admit(Socket socket);

  ListenerPolicy policy_;
  std::optional<TlsContext> tls_;
  asio::io_context io_{1};
  asio::basic_socket_acceptor<Tcp, LoopExecutor> acceptor_{io_};
  Tcp::endpoint peer_;
  Accepted accepted_;
  std::map<TimerId, asio::steady_timer> timers_;
  TimerId last_timer_ = 0;
  std::unique_ptr<Executor> thread_;
};

absl::Status AsioLoop::Listen(absl::string_view address, const ListenerPolicy& policy) {
  policy_ = policy;
  if (policy.tls != nullptr) tls_.emplace(policy.tls, /*asks_for_certificate=*/false);
  ASSIGN_OR_RETURN(const HostPort parsed, ParseAddress(address));
  SocketError error;
  const auto found =
      Tcp::resolver(io_).resolve(parsed.host, absl::StrCat(parsed.port),
                                 Tcp::resolver::passive | Tcp::resolver::numeric_service, error);
  if (!error) acceptor_.open(found.begin()->endpoint().protocol(), error);
  if (!error) acceptor_.set_option(Tcp::acceptor::reuse_address(true), error);
  if (!error) acceptor_.bind(found.begin()->endpoint(), error);
  if (!error) acceptor_.listen(asio::socket_base::max_listen_connections, error);
  if (!error) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat(address, " can't be listened on: ", error.message()));
}

void AsioLoop::Accept() {
  using TcpSocket = asio::basic_stream_socket<Tcp, LoopExecutor>;
  acceptor_.async_accept(io_.get_executor(), peer_,
                         [this](const SocketError& error, TcpSocket socket) {
                           if (error) {  // usually there is no free descriptor
                             PostAfter(kAcceptPause, [this] { Accept(); });
                             return;
                           }
                           Admit(Socket(std::move(socket)));
                           Accept();
                         });
}

void AsioLoop::Admit(Socket socket) {
  std::string ip = peer_.address().to_string();
  if (!policy_.networks.Allows(ip)) {
    ++policy_.counters->refused_network;
    return;
  }
  SocketError ignored;
  socket.set_option(Tcp::no_delay(true), ignored);
  socket.set_option(asio::socket_base::keep_alive(true), ignored);
  accepted_(std::make_shared<SocketStream>(std::move(socket), std::move(ip),
                                           tls_.has_value() ? &*tls_ : nullptr, policy_));
}

}  // namespace

std::unique_ptr<EventLoop> EventLoop::Create() { return std::make_unique<AsioLoop>(); }

}  // namespace ringleader::redis

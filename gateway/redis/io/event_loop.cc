#include "gateway/redis/io/event_loop.h"

#include <netdb.h>
#include <netinet/tcp.h>
#include <unistd.h>

#include <array>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>
#include <map>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/strip.h"
#include "common/env/turn.h"
#include "common/http/tls_stream.h"

namespace ringleader::redis {
namespace {

namespace asio = boost::asio;
using AnyProtocol = asio::generic::stream_protocol;
using LoopExecutor = asio::io_context::executor_type;
using Socket = asio::basic_stream_socket<AnyProtocol, LoopExecutor>;
using SocketError = boost::system::error_code;
using Received = absl::AnyInvocable<void(absl::string_view)>;

// Subscribers and blocked clients are idle for long. Keepalives stop a firewall from forgetting
// them, and end the connection of a vanished one after 90 s, before it swallows an element.
void EnableKeepalives(int descriptor) {
  const auto set = [descriptor](int level, int name, int value) {
    setsockopt(descriptor, level, name, &value, sizeof(value));  // a Unix socket refuses them
  };
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, 60);
  set(IPPROTO_TCP, TCP_KEEPINTVL, 10);
  set(IPPROTO_TCP, TCP_KEEPCNT, 3);
}

constexpr size_t kReadBufferBytes = 16 << 10;

class SocketStream : public Stream, public std::enable_shared_from_this<SocketStream> {
 public:
  SocketStream(Socket socket, const AcceptedSocket& accepted, TlsContext* tls)
      : socket_(std::move(socket)),
        peer_ip_(accepted.peer.host),
        peer_port_(accepted.peer.port),
        descriptor_(accepted.descriptor),
        first_(accepted.transport),
        tls_(tls) {}

  void Read(Received done) override {
    const AcceptedSocket::Transport first = std::exchange(first_, AcceptedSocket::kPlain);
    if (first == AcceptedSocket::kTls) return ShakeHandsThenRead(std::move(done));
    if (first == AcceptedSocket::kRefusedPlain) return RefusePlain(std::move(done));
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
  int peer_port() const override { return peer_port_; }
  int descriptor() const override { return descriptor_; }

  HostPort local_address() const override {
    SocketError error;
    const AnyProtocol::endpoint local = socket_.local_endpoint(error);
    std::array<char, NI_MAXHOST> host{};
    std::array<char, NI_MAXSERV> service{};
    uint32_t port = 0;
    if (error ||
        getnameinfo(local.data(), static_cast<socklen_t>(local.size()), host.data(), host.size(),
                    service.data(), service.size(), NI_NUMERICHOST | NI_NUMERICSERV) != 0 ||
        !absl::SimpleAtoi(service.data(), &port)) {
      return {};
    }
    return {std::string(absl::StripPrefix(host.data(), "::ffff:")), static_cast<uint16_t>(port)};
  }

  bool is_tls() const override { return stream_.is_tls(); }

 private:
  void ShakeHandsThenRead(Received done) {
    SSL* const session = tls_->NewSession();
    if (session == nullptr) {
      Close();
      return Read(std::move(done));
    }
    stream_.StartTls(session, [self = shared_from_this(),
                               done = std::move(done)](const SocketError& error) mutable {
      error ? done({}) : self->Read(std::move(done));
    });
  }

  // Closing with unread input would reset the connection and lose the error.
  void RefusePlain(Received done) {
    Read([self = shared_from_this(), done = std::move(done)](absl::string_view) mutable {
      self->Write("-ERR this port requires TLS: use rediss:// or --tls\r\n",
                  [done = std::move(done)](bool) mutable { done({}); });
    });
  }

  Socket socket_;
  OptionalTlsStream<Socket> stream_{socket_};
  const std::string peer_ip_;
  const int peer_port_;
  const int descriptor_;
  AcceptedSocket::Transport first_;  // what the first read has to do
  TlsContext* const tls_;
  std::string writing_;
  std::array<char, kReadBufferBytes> buffer_;
};

class AsioLoop final : public EventLoop, private Executor {
 public:
  AsioLoop(Threads& threads, absl::string_view name) : thread_(threads.Start(name)) {
    SetTurnPolicy(*thread_, TurnPolicy::kAlwaysBlocks);
    thread_->Post([this] {
      SetCurrent(this);
      const auto work = asio::make_work_guard(io_);
      RunInTurns(io_, *Turn::Current());
    });
  }

  ~AsioLoop() override { AsioLoop::Stop(); }

  std::shared_ptr<Stream> Serve(const AcceptedSocket& accepted, TlsContext* tls) override {
    Socket socket(io_.get_executor());
    SocketError error;  // after an error, the first read ends the stream
    socket.assign(AnyProtocol(accepted.family, 0), accepted.descriptor, error);
    if (error) close(accepted.descriptor);
    if (!error) EnableKeepalives(accepted.descriptor);
    return std::make_shared<SocketStream>(std::move(socket), accepted, tls);
  }

  std::shared_ptr<Stream> Adopt(int descriptor) override {
    return Serve({.descriptor = descriptor, .family = AF_UNIX, .peer = {}}, nullptr);
  }

  Executor& executor() override { return *this; }

 private:
  void Stop() override {
    io_.stop();
    thread_.reset();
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

  asio::io_context io_{1};
  std::map<TimerId, asio::steady_timer> timers_;
  TimerId last_timer_ = 0;
  std::unique_ptr<Executor> thread_;
};

}  // namespace

std::unique_ptr<EventLoop> EventLoop::Start(Threads& threads, absl::string_view name) {
  return std::make_unique<AsioLoop>(threads, name);
}

}  // namespace ringleader::redis

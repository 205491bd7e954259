#include "common/net/socket_acceptor.h"

#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <system_error>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/env/open_files.h"
#include "common/env/system_calls.h"
#include "common/net/connection_pacer.h"
#include "common/net/grpc_errors.h"

namespace ringleader {
namespace {

constexpr int kSweepEveryMs = 500;
constexpr Duration kPaceEvery = std::chrono::milliseconds(1);
// Small, so that a flood cannot displace a connection before its first byte was looked for.
constexpr int kAcceptsPerRound = 32;
constexpr Duration kAcceptPause = std::chrono::milliseconds(20);

void SetSocketOption(int socket, int level, int name, int value) {
  setsockopt(socket, level, name, &value, sizeof(value));
}

// Returns 0, or the error number of the last address if none could be bound. A taken port is always
// an error: another process would get a part of the connections.
int BindAll(const std::string& host, const std::function<int()>& port,
            const std::function<int(const addrinfo&)>& bind_one) {
  const addrinfo hints = {.ai_socktype = SOCK_STREAM};
  addrinfo* found = nullptr;
  if (getaddrinfo(host.c_str(), nullptr, &hints, &found) != 0) return ENOENT;
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(found, freeaddrinfo);
  absl::flat_hash_set<std::string> seen;
  int outcome = ENOENT;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    if (!seen.emplace(reinterpret_cast<const char*>(each->ai_addr), each->ai_addrlen).second)
      continue;
    static_assert(offsetof(sockaddr_in, sin_port) == offsetof(sockaddr_in6, sin6_port));
    reinterpret_cast<sockaddr_in*>(each->ai_addr)->sin_port = htons(static_cast<uint16_t>(port()));
    const int error = bind_one(*each);
    if (error == EADDRINUSE) return error;
    if (outcome != 0) outcome = error;
  }
  return outcome;
}

}  // namespace

HostPort NumericAddress(const sockaddr_storage& address, socklen_t size) {
  std::array<char, NI_MAXHOST> host = {};
  std::array<char, NI_MAXSERV> service = {};
  uint32_t port = 0;
  if (getnameinfo(reinterpret_cast<const sockaddr*>(&address), size, host.data(), host.size(),
                  service.data(), service.size(), NI_NUMERICHOST | NI_NUMERICSERV) != 0 ||
      !absl::SimpleAtoi(service.data(), &port)) {
    return {};
  }
  return {CanonicalIp(host.data()), static_cast<uint16_t>(port)};
}

absl::StatusOr<std::unique_ptr<SocketAcceptor>> SocketAcceptor::Bind(
    absl::string_view address, SocketAcceptorOptions options) {
  const absl::StatusOr<HostPort> parsed = ParseAddress(address);
  if (!parsed.ok()) return ListenError(address, "");
  std::unique_ptr<SocketAcceptor> acceptor(new SocketAcceptor(std::move(options)));
  acceptor->port_ = parsed->port;
  const auto port = [&acceptor] { return acceptor->port_; };
  const auto bind_one = [&acceptor](const addrinfo& each) {
    return acceptor->Listen(each.ai_addr, each.ai_addrlen);
  };
  // As in gRPC, a wildcard stands for both address families where the machine has both.
  int error = IsWildcard(address) ? BindAll("::", port, bind_one) : ENOENT;
  if (error != 0) error = BindAll(parsed->host, port, bind_one);
  if (error == 0 && OpenPipe(acceptor->stop_pipe_) != 0) error = errno;
  if (error != 0) return ListenError(address, std::generic_category().message(error));
  return acceptor;
}

// Returns 0 or an error number. Accepted sockets inherit the TCP options.
int SocketAcceptor::Listen(const sockaddr* address, unsigned size) {
  const int listener = OpenStreamSocket(address->sa_family);
  if (listener < 0) return errno;
  SetSocketOption(listener, SOL_SOCKET, SO_REUSEADDR, 1);
  SetSocketOption(listener, IPPROTO_TCP, TCP_NODELAY, 1);
#ifdef TCP_USER_TIMEOUT
  SetSocketOption(listener, IPPROTO_TCP, TCP_USER_TIMEOUT,
                  static_cast<int>(options_.unacknowledged_max / std::chrono::milliseconds(1)));
#endif
  if (address->sa_family == AF_INET6) SetSocketOption(listener, IPPROTO_IPV6, IPV6_V6ONLY, 0);
  sockaddr_storage bound = {};
  socklen_t bound_size = sizeof(bound);
  if (bind(listener, address, size) != 0 || listen(listener, SOMAXCONN) != 0 ||
      getsockname(listener, reinterpret_cast<sockaddr*>(&bound), &bound_size) != 0) {
    const int error = errno;
    close(listener);
    return error;
  }
  port_ = NumericAddress(bound, bound_size).port;
  listeners_.push_back(listener);
  return 0;
}

void SocketAcceptor::Stop() {
  if (!thread_.joinable()) return;
  CHECK_EQ(write(stop_pipe_[1], "", 1), 1);
  thread_.join();
}

SocketAcceptor::~SocketAcceptor() {
  Stop();
  if (options_.pacer != nullptr) options_.pacer->CloseWaiting();
  for (Pending& pending : pending_) Forget(pending);
  for (const int listener : listeners_) close(listener);
  for (const int end : stop_pipe_) {
    if (end >= 0) close(end);
  }
}

void SocketAcceptor::Start(Serve serve) {
  CHECK(!thread_.joinable());
  serve_ = std::move(serve);
  thread_ = std::thread([this] { Run(); });
  NameThread(thread_, "accept");
}

void SocketAcceptor::Confirm(const HostPort& peer) {
  MutexLock lock(mutex_);
  if (!unconfirmed_.empty()) unconfirmed_.erase(std::pair(peer.host, peer.port));
}

void SocketAcceptor::Run() {
  std::vector<pollfd> polled;
  for (;;) {
    polled.clear();
    for (const Pending& pending : pending_) {
      // A served socket is watched only for its end.
      polled.push_back({pending.socket, static_cast<int16_t>(pending.is_served ? 0 : POLLIN), 0});
    }
    const size_t first_listener = polled.size();
    const bool is_pacing = options_.pacer != nullptr && !options_.pacer->is_empty();
    if (!is_pacing || !options_.pacer->is_full()) {
      for (const int listener : listeners_) polled.push_back({listener, POLLIN, 0});
    }
    polled.push_back({stop_pipe_[0], POLLIN, 0});
    // In a storm of connections, one round for many costs less than waking for each.
    if (is_pacing) BlockFor(kPaceEvery);
    const int timeout_ms = pending_.empty() ? -1 : kSweepEveryMs;
    if (poll(polled.data(), polled.size(), is_pacing ? 0 : timeout_ms) < 0) {
      BlockFor(kAcceptPause);
    }
    if (polled.back().revents != 0) return;
    for (size_t i = 0; i < first_listener; ++i) {
      if (polled[i].revents == 0) continue;
      pending_[i].is_served ? Forget(pending_[i]) : HandOff(pending_[i]);
    }
    Sweep();
    for (size_t i = first_listener; i + 1 < polled.size(); ++i) {
      if (polled[i].revents != 0) AcceptFrom(polled[i].fd);
    }
    if (is_pacing) options_.pacer->Release(serve_);
  }
}

void SocketAcceptor::Pass(const AcceptedSocket& accepted) {
  if (options_.pacer == nullptr) return serve_(accepted);
  const bool is_first = options_.pacer->is_empty();
  options_.pacer->Add(accepted);
  if (is_first) options_.pacer->Release(serve_);
}

void SocketAcceptor::AcceptFrom(int listener) {
  ConnectionCounters& counters = *options_.policy.counters;
  for (int i = 0; i < kAcceptsPerRound; ++i) {
    sockaddr_storage address = {};
    socklen_t size = sizeof(address);
    const int accepted = AcceptConnection(listener, reinterpret_cast<sockaddr*>(&address), &size);
    if (accepted < 0) {
      // The listener stays readable while descriptors or memory are short.
      if (i == 0) BlockFor(kAcceptPause);
      return;
    }
    const HostPort peer = NumericAddress(address, size);
    if (!options_.policy.networks.Allows(peer.host)) {
      ++counters.refused_network;
      close(accepted);
      continue;
    }
    if (options_.policy.tls == nullptr) {
      Pass({accepted, address.ss_family, peer});
      continue;
    }
    if (pending_.size() >= options_.pending_max) Sweep();
    if (pending_.size() >= options_.pending_max) {
      ++counters.refused_overload;
      shutdown(pending_.front().socket, SHUT_RDWR);
      Forget(pending_.front());
      pending_.pop_front();
    }
    pending_.push_back({.socket = accepted,
                        .family = address.ss_family,
                        .peer = peer,
                        .since = SystemClock().Now()});
    MutexLock lock(mutex_);
    unconfirmed_.emplace(peer.host, peer.port);
  }
}

// Serves a connection whose first byte has arrived. The acceptor keeps a duplicate descriptor, by
// which it can end the connection whatever the server has done with its own.
void SocketAcceptor::HandOff(Pending& pending) {
  char first = 0;
  if (recv(pending.socket, &first, 1, MSG_PEEK) != 1) return Forget(pending);
  AcceptedSocket accepted{pending.socket, pending.family, pending.peer};
  if (first == kTlsHandshakeByte) {
    accepted.transport = AcceptedSocket::kTls;
  } else if (!options_.passes_plain && options_.policy.allows_plain) {
    ++options_.policy.counters->served_plain;
  } else if (!options_.passes_plain) {
    ++options_.policy.counters->refused_plain;
    accepted.transport = AcceptedSocket::kRefusedPlain;
  }
  if (options_.server_screens) {
    pending.socket = -1;
    Confirm(pending.peer);
    return Pass(accepted);
  }
  if (accepted.transport == AcceptedSocket::kRefusedPlain) return Forget(pending);
  // Lower descriptors may be reserved for storage.
  const int duplicate = fcntl(pending.socket, F_DUPFD_CLOEXEC, pending.socket);
  if (duplicate < 0) return Forget(pending);
  pending.socket = duplicate;
  pending.is_served = true;
  pending.since = SystemClock().Now();
  serve_(accepted);
}

void SocketAcceptor::Sweep() {
  const Instant now = SystemClock().Now();
  for (Pending& pending : pending_) {
    bool is_confirmed = false;
    {
      MutexLock lock(mutex_);
      is_confirmed = !unconfirmed_.contains(std::pair(pending.peer.host, pending.peer.port));
    }
    const bool is_old = WaiterElapsed(pending.since, now) > options_.pending_time_max;
    if ((pending.is_served && is_confirmed) || is_old) Forget(pending);
  }
  std::erase_if(pending_, [](const Pending& pending) { return pending.socket < 0; });
}

// Closes the acceptor's descriptor, which ends a connection that has not been served.
void SocketAcceptor::Forget(Pending& pending) {
  if (pending.socket < 0) return;
  close(std::exchange(pending.socket, -1));
  Confirm(pending.peer);
}

}  // namespace ringleader

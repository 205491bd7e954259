#include "tests/bench/programs/http_pool.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/env/clock.h"
#include "common/net/address.h"

namespace ringleader::bench {
namespace {

// Returns the body once the response is complete.
std::optional<absl::string_view> BodyOf(absl::string_view response) {
  constexpr absl::string_view kEnd = "\r\n\r\n";
  constexpr char kLength[] = "\r\ncontent-length:";
  const size_t end = response.find(kEnd);
  if (end == absl::string_view::npos) return std::nullopt;
  const std::string head = absl::AsciiStrToLower(response.substr(0, end));
  const size_t field = head.find(kLength);
  CHECK(field != std::string::npos) << "a response has no Content-Length: " << head;
  const absl::string_view body = response.substr(end + kEnd.size());
  if (body.size() < std::strtoul(&head[field + sizeof kLength - 1], nullptr, 10))
    return std::nullopt;
  return body;
}

}  // namespace

absl::StatusOr<std::unique_ptr<HttpPool>> HttpPool::Create(absl::string_view address,
                                                           size_t connections) {
  ASSIGN_OR_RETURN(const HostPort parsed, ParseAddress(address));
  sockaddr_in server{.sin_family = AF_INET, .sin_port = htons(parsed.port)};
  if (inet_pton(AF_INET, parsed.host.c_str(), &server.sin_addr) != 1)
    return absl::InvalidArgumentError(absl::StrCat(parsed.host, " is not an IPv4 address"));
  return std::unique_ptr<HttpPool>(new HttpPool(server, connections));
}

HttpPool::HttpPool(const sockaddr_in& server, size_t connections)
    : server_(server), epoll_(epoll_create1(EPOLL_CLOEXEC)), connections_(connections) {
  CHECK_GE(epoll_, 0);
  for (Connection& connection : connections_) idle_.push_back(&connection);
  thread_ = std::thread(&HttpPool::Poll, this);
}

HttpPool::~HttpPool() {
  stops_ = true;
  thread_.join();
  for (const Connection& connection : connections_) {
    if (connection.socket >= 0) close(connection.socket);
  }
  close(epoll_);
}

void HttpPool::Send(std::string request, Done done) {
  MutexLock lock(mutex_);
  waiting_.push_back({std::move(request), std::move(done)});
  StartWaiting();
}

// A failure to connect or to send shows in the next read, which reports it.
void HttpPool::StartWaiting() {
  for (; !idle_.empty() && !waiting_.empty(); idle_.pop_front(), waiting_.pop_front()) {
    Connection& connection = *idle_.front();
    const std::string& request = waiting_.front().request;
    connection.done = std::move(waiting_.front().done);
    if (connection.socket < 0) Connect(connection);
    if (send(connection.socket, request.data(), request.size(), MSG_NOSIGNAL) !=
        std::ssize(request))
      shutdown(connection.socket, SHUT_RDWR);
  }
}

void HttpPool::Connect(Connection& connection) {
  connection.socket = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  CHECK_GE(connection.socket, 0);
  const int on = 1;
  setsockopt(connection.socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  (void)connect(connection.socket, reinterpret_cast<const sockaddr*>(&server_), sizeof server_);
  epoll_event event{.events = EPOLLIN, .data = {.ptr = &connection}};
  CHECK_EQ(epoll_ctl(epoll_, EPOLL_CTL_ADD, connection.socket, &event), 0);
}

void HttpPool::Poll() {
  constexpr int kStopCheckMs = 100;
  std::array<epoll_event, 64> events{};
  while (!stops_) {
    const int count = epoll_wait(epoll_, events.data(), events.size(), kStopCheckMs);
    for (int i = 0; i < count; ++i) Receive(*static_cast<Connection*>(events[i].data.ptr));
  }
}

void HttpPool::Receive(Connection& connection) {
  std::array<char, 64 << 10> piece;
  const ssize_t bytes = recv(connection.socket, piece.data(), piece.size(), 0);
  if (bytes > 0) {
    connection.received.append(piece.data(), static_cast<size_t>(bytes));
    const std::optional<absl::string_view> body = BodyOf(connection.received);
    if (!body.has_value()) return;
    if (Done done = Release(connection, /*is_broken=*/false)) {
      absl::StartsWith(connection.received, "HTTP/1.1 200") ? done(*body)
                                                            : done(absl::UnknownError(*body));
    }
  } else if (Done done = Release(connection, /*is_broken=*/true)) {
    done(absl::UnavailableError("the server refused or closed the connection"));
  }
  connection.received.clear();
}

HttpPool::Done HttpPool::Release(Connection& connection, bool is_broken) {
  MutexLock lock(mutex_);
  if (is_broken) close(std::exchange(connection.socket, -1));
  Done done = std::exchange(connection.done, nullptr);
  if (done != nullptr) idle_.push_back(&connection);
  StartWaiting();
  return done;
}

std::string DynamoDbRequest(absl::string_view operation, absl::string_view body) {
  // dynalite checks the form of a signature, but not its value.
  constexpr absl::string_view kHead =
      "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/x-amz-json-1.0\r\n"
      "X-Amz-Date: 20250101T000000Z\r\nAuthorization: AWS4-HMAC-SHA256 "
      "Credential=local/20250101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, "
      "Signature=0\r\n"
      "Amz-Sdk-Request: attempt=1\r\nX-Amz-Target: DynamoDB_20120810.";
  static std::atomic<int64_t> calls = SystemClock().WallMicros();
  return absl::StrCat(kHead, operation, "\r\nAmz-Sdk-Invocation-Id: ", ++calls,
                      "\r\nContent-Length: ", body.size(), "\r\n\r\n", body);
}

}  // namespace ringleader::bench

// HttpPool is the load generator's HTTP/1.1 client: a fixed number of keep-alive connections with
// one request each. It does far less than libcurl, because it shares the processor with the servers
// that it measures. Responses must have a Content-Length.
//
// Threads: any thread may call Send. Callbacks run on the pool's thread, without its lock.
#ifndef RINGLEADER_TESTS_BENCH_PROGRAMS_HTTP_POOL_H_
#define RINGLEADER_TESTS_BENCH_PROGRAMS_HTTP_POOL_H_

#include <netinet/in.h>

#include <atomic>
#include <deque>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "common/base/mutex.h"

namespace ringleader::bench {

// Returns a complete request for HttpPool::Send, as the first attempt of an SDK's call.
std::string DynamoDbRequest(absl::string_view operation, absl::string_view body);

class HttpPool {
 public:
  // Gets the body of a response with status 200, or an error that quotes the body.
  using Done = absl::AnyInvocable<void(absl::StatusOr<absl::string_view>)>;

  // `address` is an IPv4 address and a port.
  static absl::StatusOr<std::unique_ptr<HttpPool>> Create(absl::string_view address,
                                                          size_t connections);
  ~HttpPool();

  // Sends a complete request as soon as a connection is free.
  void Send(std::string request, Done done);

 private:
  struct Exchange {
    std::string request;
    Done done;
  };
  struct Connection {
    int socket = -1;
    Done done;             // null while the connection is idle
    std::string received;  // only the pool's thread uses it
  };

  HttpPool(const sockaddr_in& server, size_t connections);
  void StartWaiting() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Connect(Connection& connection) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Poll();
  void Receive(Connection& connection);
  // Frees the connection for the next request, and returns the callback of the last one.
  Done Release(Connection& connection, bool is_broken);

  const sockaddr_in server_;
  const int epoll_;
  std::vector<Connection> connections_;
  std::atomic<bool> stops_{false};
  Mutex mutex_;
  // Connections take turns, so that the server closes none as idle.
  std::deque<Connection*> idle_ ABSL_GUARDED_BY(mutex_);
  std::deque<Exchange> waiting_ ABSL_GUARDED_BY(mutex_);
  std::thread thread_;
};

}  // namespace ringleader::bench

#endif  // RINGLEADER_TESTS_BENCH_PROGRAMS_HTTP_POOL_H_

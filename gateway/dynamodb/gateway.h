// Gateway serves the DynamoDB API over HTTP (docs/dynamodb.md).
//
//   Gateway gateway({}, SystemThreads(), SystemClock(), Random(SystemEntropy()));
//   RETURN_IF_ERROR(gateway.Listen("127.0.0.1:8000"));
//   gateway.Attach({.door = door});
//   ...
//   gateway.Stop();
//
// Threads: requests are parsed and validated on the HTTP server's threads, or on a bulk executor if
// they have waited for their admission. A response is built
// there if the item is cached, on a bulk executor if it is large, and otherwise on the executor of
// the connection's worker. Any thread may call any method. The gateway is stopped before the
// DataDoor is destroyed, and is destroyed after it.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_GATEWAY_H_
#define RINGLEADER_GATEWAY_DYNAMODB_GATEWAY_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/env/executor.h"
#include "common/env/random.h"
#include "common/http/http_server.h"
#include "common/metrics/counters.h"
#include "common/metrics/metrics.h"
#include "gateway/dynamodb/local_options.h"

namespace ringleader::gateway {
class CallPath;
class DataDoor;
}  // namespace ringleader::gateway

namespace ringleader::iam {
class ActionService;
}  // namespace ringleader::iam

namespace ringleader::dynamodb {

class Backend;
class BackendState;
enum class ErrorType : uint8_t;
struct Field;

// Serves a request whose path is /console or below it, on one of the HTTP server's threads.
using ConsoleHandler =
    std::function<void(const HttpRequest&, const std::string& request_id, HttpRespond)>;

struct GatewayOptions {
  int threads = 2;
  // The origins whose pages a browser lets call the API; "*" is every origin.
  std::vector<std::string> cors_origins;
  // The host names of the console without TLS, besides localhost and IP addresses.
  std::vector<std::string> console_hosts = {};
  ListenerPolicy listener = {};
  bool isolates = false;  // see operations/isolation.h
  LocalOptions local = {};
  // It should exceed the time for which clients and load balancers keep an idle connection, so that
  // they do not send on one that is being closed.
  Duration idle_max = std::chrono::seconds(120);
  size_t connections_max = 0;  // 0: as many as fit into half of the memory budget
};

// The parts of the process that a gateway uses once they exist.
struct GatewayParts {
  gateway::DataDoor& door;
  iam::ActionService* access = nullptr;  // null in an open cluster
  ConsoleHandler console = nullptr;      // null: there is no console
  // Returns why a load balancer should not send requests here, or an empty string. Any thread.
  std::function<std::string()> trouble = nullptr;
};

class Gateway {
 public:
  // Requests get ServiceUnavailable until Attach. The threads and the clock outlive the gateway.
  Gateway(GatewayOptions options, Threads& threads, Clock& clock, Random random);
  ~Gateway();

  // FAILED_PRECONDITION: the address cannot be bound.
  absl::Status Listen(absl::string_view address);
  // May be called once.
  void Attach(GatewayParts parts);
  // Serves one request. The HTTP server calls it, and so does the simulator, which has no sockets.
  void Handle(HttpRequest request, HttpRespond respond);

  // Makes every further response close its connection, so that clients reconnect elsewhere.
  void ShedConnections() { sheds_connections_ = true; }
  // Frees the port, finishes the open requests, and closes every connection.
  void Stop();

  uint64_t requests() const;
  uint64_t connections() const {
    return server_ == nullptr ? 0 : server_->statistics().connections;
  }
  void Collect(MetricSink& sink) const;

 private:
  struct Route;
  struct Reply;

  void HandleConsole(const HttpRequest& request, HttpRespond respond);
  // Tells a caching client that has only hits which cluster its endpoint leads to.
  void ConfirmLabel(const HttpRequest& request, HttpRespond respond) const;
  // Returns the prefix of operations/isolation.h, or an empty string.
  std::string TablePrefix(const HttpRequest& request) const;
  // Invokes a request for items when it has its turn, or throttles it.
  void Admit(HttpRequest request, Reply reply);
  void Invoke(HttpRequest request, Reply reply);
  // Parses the decompressed body, and runs its operation.
  void Start(const HttpRequest& request, std::string body, Reply reply);
  // Sets the reply's caller if the request needs authorization.
  absl::Status Authenticate(const HttpRequest& request, Reply& reply);
  // Returns the call's own backend, or an error if its caller may not start it.
  absl::StatusOr<std::shared_ptr<Backend>> Authorize(const Field& request, bool is_caching,
                                                     Reply& reply);
  void Finish(Reply& reply, absl::StatusOr<std::string> body);
  void Send(Reply& reply, ErrorType error);
  static void End(const Reply& reply, ErrorType error);
  HttpResponse Refusal(int status, absl::string_view reason);
  HttpHeaders CorsHeaders(const HttpRequest& request) const;
  Route& RouteOf(absl::string_view target);
  // Adds the headers that every response has.
  void Stamp(HttpResponse& response, std::string request_id);
  std::string NewRequestId();

  const GatewayOptions options_;
  Threads& threads_;
  Clock& clock_;
  const std::string request_id_prefix_;
  std::atomic<uint64_t> next_request_id_{0};
  std::vector<std::unique_ptr<Route>> routes_;  // the last one takes unknown operations
  const std::unique_ptr<BackendState> backend_state_;
  // The next six are set before `is_attached_`. Each worker has a bulk executor and a backend.
  std::vector<std::unique_ptr<Executor>> bulk_;
  std::vector<std::unique_ptr<Backend>> backends_;
  iam::ActionService* access_ = nullptr;
  ConsoleHandler console_;
  std::shared_ptr<gateway::CallPath> calls_;
  std::function<std::string()> trouble_;
  std::atomic<bool> is_attached_{false};
  std::atomic<bool> sheds_connections_{false};
  std::unique_ptr<HttpServer> server_;
};

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_GATEWAY_H_

// Gateway serves the DynamoDB API over HTTP (docs/dynamodb.md).
//
//   ASSIGN_OR_RETURN(auto gateway, Gateway::Start("127.0.0.1:8000", {}));
//   gateway->Attach(coordinator->data_door());
//   ...
//   gateway->Stop();
//
// Threads: requests are parsed and validated on the HTTP server's threads. A response is built
// there if the item is cached, and otherwise on the DataDoor's executor. Any thread may call any
// method. The gateway is stopped before the DataDoor is destroyed, and is destroyed after it.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_GATEWAY_H_
#define RINGLEADER_GATEWAY_DYNAMODB_GATEWAY_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/http/http_server.h"
#include "common/metrics/counters.h"
#include "common/metrics/metrics.h"

namespace ringleader::coordinator {
class DataDoor;
}  // namespace ringleader::coordinator

namespace ringleader::iam {
class ActionService;
}  // namespace ringleader::iam

namespace ringleader::dynamodb {

class Backend;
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
};

class Gateway {
 public:
  // Listens at once and returns ServiceUnavailable until Attach. FAILED_PRECONDITION: the address
  // cannot be bound.
  static absl::StatusOr<std::unique_ptr<Gateway>> Start(absl::string_view address,
                                                        GatewayOptions options);
  ~Gateway();

  // May be called once. `access` is null in an open cluster.
  void Attach(coordinator::DataDoor& door, iam::ActionService* access, ConsoleHandler console);
  // Lets open requests finish for a short time, then closes every connection.
  void Stop() { server_->Stop(); }

  void Collect(MetricSink& sink) const;

 private:
  struct Route;
  struct Reply;

  explicit Gateway(GatewayOptions options);

  void Handle(HttpRequest request, HttpRespond respond);
  void HandleConsole(const HttpRequest& request, HttpRespond respond);
  void Invoke(HttpRequest request, Reply reply);
  // Sets the reply's caller if the request needs authorization.
  absl::Status Authenticate(const HttpRequest& request, Reply& reply);
  // Returns the backend of an authenticated call, if the caller may start the operation.
  absl::StatusOr<std::shared_ptr<Backend>> Authorize(const Field& request, Reply& reply);
  void Finish(Reply& reply, absl::StatusOr<std::string> body);
  HttpResponse Refusal(int status, absl::string_view reason);
  HttpHeaders CorsHeaders(const HttpRequest& request) const;
  Route& RouteOf(absl::string_view target);
  // Adds the headers that every response has.
  void Stamp(HttpResponse& response, std::string request_id);
  std::string NewRequestId();

  const GatewayOptions options_;
  const std::string request_id_prefix_;
  std::atomic<uint64_t> next_request_id_{0};
  std::atomic<uint64_t> inflated_bytes_{0};     // of the gzip bodies of requests without a response
  std::vector<std::unique_ptr<Route>> routes_;  // the last one takes unknown operations
  std::unique_ptr<Backend> owned_backend_;
  iam::ActionService* access_ = nullptr;  // set before `backend_`
  ConsoleHandler console_;                // set before `backend_`
  std::atomic<Backend*> backend_{nullptr};
  std::unique_ptr<HttpServer> server_;
};

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_GATEWAY_H_

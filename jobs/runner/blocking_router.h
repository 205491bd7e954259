// BlockingRouter lets a thread of its own use a Router as a sequence of waiting calls. No method
// may be called on the router's executor, which must run for as long as a method does.
#ifndef RINGLEADER_JOBS_RUNNER_BLOCKING_ROUTER_H_
#define RINGLEADER_JOBS_RUNNER_BLOCKING_ROUTER_H_

#include <vector>

#include "absl/functional/function_ref.h"
#include "client/routing/router.h"

namespace ringleader::backup {

class BlockingRouter {
 public:
  BlockingRouter(client::Router& router, Executor& executor)
      : router_(router), executor_(executor) {}

  // Executes the requests concurrently and returns their responses in order.
  std::vector<data::v1::Response> ExecuteAll(std::vector<data::v1::Request> requests);
  // Returns the response, or its error as a status of the client library.
  absl::StatusOr<data::v1::Response> Execute(data::v1::Request request);
  void ReadMap(absl::FunctionRef<void(const client::ClusterMap&)> read);
  void Pause(Duration duration);

 private:
  client::Router& router_;
  Executor& executor_;
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_RUNNER_BLOCKING_ROUTER_H_

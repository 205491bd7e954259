#include "jobs/runner/blocking_router.h"

#include <utility>

#include "client/await.h"
#include "client/errors.h"

namespace ringleader::backup {

std::vector<data::v1::Response> BlockingRouter::ExecuteAll(
    std::vector<data::v1::Request> requests) {
  std::vector<data::v1::Response> responses(requests.size());
  if (requests.empty()) return responses;
  client::Awaited<bool> answered;
  auto done = answered.Done();
  size_t unanswered = requests.size();  // only the router's executor changes it
  for (size_t i = 0; i < requests.size(); ++i) {
    requests[i].set_unmetered(true);
    router_.Execute(std::move(requests[i]), [&, i](data::v1::Response response) {
      responses[i] = std::move(response);
      if (--unanswered == 0) std::exchange(done, nullptr)(true);
    });
  }
  answered.Wait();
  return responses;
}

absl::StatusOr<data::v1::Response> BlockingRouter::Execute(data::v1::Request request) {
  data::v1::Response response = std::move(ExecuteAll({std::move(request)}).front());
  if (response.error() != data::v1::ERROR_NONE) return client::StatusOfResponse(response);
  return response;
}

void BlockingRouter::ReadMap(absl::FunctionRef<void(const client::ClusterMap&)> read) {
  client::Awaited<bool> ran;
  executor_.Post([this, read, done = ran.Done()]() mutable {
    read(router_.map());
    done(true);
  });
  ran.Wait();
}

void BlockingRouter::Pause(Duration duration) {
  client::Awaited<bool> passed;
  executor_.PostAfter(duration, [done = passed.Done()]() mutable { done(true); });
  passed.Wait();
}

}  // namespace ringleader::backup

#include "jobs/runner/blocking_router.h"

#include <memory>
#include <utility>

#include "client/errors.h"
#include "common/base/status.h"

namespace ringleader::backup {

absl::StatusOr<std::vector<data::v1::Response>> BlockingRouter::ExecuteAll(
    std::vector<data::v1::Request> requests) {
  using Responses = std::vector<data::v1::Response>;
  struct Collector {  // only the router's executor changes it
    Responses responses;
    size_t unanswered = 0;
    Waits::Done<Responses> done;
  };
  if (requests.empty()) return Responses();
  return waits_.For<Responses>([this, &requests](Waits::Done<Responses> done) {
    const auto all = std::make_shared<Collector>(
        Collector{Responses(requests.size()), requests.size(), std::move(done)});
    for (size_t i = 0; i < requests.size(); ++i) {
      requests[i].set_unmetered(true);
      router_.Execute(std::move(requests[i]), [all, i](data::v1::Response response) {
        all->responses[i] = std::move(response);
        if (--all->unanswered == 0) all->done(std::move(all->responses));
      });
    }
  });
}

absl::StatusOr<data::v1::Response> BlockingRouter::Execute(data::v1::Request request) {
  ASSIGN_OR_RETURN(std::vector<data::v1::Response> responses, ExecuteAll({std::move(request)}));
  data::v1::Response& response = responses.front();
  if (response.error() != data::v1::ERROR_NONE) return client::StatusOfResponse(response);
  return std::move(response);
}

}  // namespace ringleader::backup

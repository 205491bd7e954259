#include "jobs/steps/blocking_router.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "client/calls/errors.h"
#include "common/base/status.h"

namespace ringleader::backup {
namespace {

using Responses = std::vector<data::v1::Response>;

// The caller sends the first requests. Only the router's executor changes the other fields.
struct RequestWindow : std::enable_shared_from_this<RequestWindow> {
  client::RequestSender* router = nullptr;
  std::vector<data::v1::Request> requests;
  Responses responses;
  size_t next = 0;
  size_t answered = 0;
  Waits::Done<Responses> done;

  void Send(size_t index) {
    requests[index].set_unmetered(true);
    router->Execute(std::move(requests[index]),
                    [self = shared_from_this(), index](data::v1::Response response) {
                      self->responses[index] = std::move(response);
                      self->Advance(self->responses[index]);
                    });
  }

  // During an outage, every further request would wait for its own timeout.
  void Advance(const data::v1::Response& response) {
    const bool has_failed =
        response.error() != data::v1::ERROR_NONE && response.error() != data::v1::ERROR_VALIDATION;
    for (; has_failed && next < requests.size(); ++next, ++answered) {
      responses[next].set_error(data::v1::ERROR_UNAVAILABLE);
      responses[next].set_message(response.message());
    }
    if (next < requests.size()) Send(next++);
    if (++answered == requests.size()) done(std::move(responses));
  }
};

}  // namespace

absl::StatusOr<Responses> BlockingRouter::ExecuteAll(std::vector<data::v1::Request> requests,
                                                     size_t outstanding_max) {
  if (requests.empty()) return Responses();
  records_ += requests.size();
  return waits_.For<Responses>([&](Waits::Done<Responses> done) {
    const size_t first_count = std::min(requests.size(), outstanding_max);
    const auto window = std::make_shared<RequestWindow>();
    window->router = &router_;
    window->responses.resize(requests.size());
    window->requests = std::move(requests);
    window->next = first_count;
    window->done = std::move(done);
    for (size_t i = 0; i < first_count; ++i) window->Send(i);
  });
}

absl::StatusOr<data::v1::Response> BlockingRouter::Execute(data::v1::Request request) {
  ASSIGN_OR_RETURN(std::vector<data::v1::Response> responses, ExecuteAll({std::move(request)}));
  data::v1::Response& response = responses.front();
  if (response.error() != data::v1::ERROR_NONE) return client::StatusOfResponse(response);
  records_ += response.page().items_size() + response.changes().records_size();
  return std::move(response);
}

absl::StatusOr<client::PagedScan::Items> BlockingRouter::NextPages(
    std::vector<client::PagedScan>& scans) {
  std::vector<data::v1::Request> requests;
  for (const client::PagedScan& scan : scans) {
    if (!scan.is_done) requests.push_back(scan.Next());
  }
  ASSIGN_OR_RETURN(Responses pages, ExecuteAll(std::move(requests)));
  for (const data::v1::Response& page : pages) {
    if (page.error() != data::v1::ERROR_NONE) return client::StatusOfResponse(page);
  }
  client::PagedScan::Items items;
  size_t next = 0;
  for (client::PagedScan& scan : scans) {
    if (scan.is_done) continue;
    for (std::string& item : scan.Take(std::move(pages[next++]))) items.Add(std::move(item));
  }
  records_ += items.size();
  return items;
}

}  // namespace ringleader::backup

// BlockingRouter lets a thread of its own use a Router as a sequence of waiting calls. No method
// may be called on the router's executor. Thread-safe.
#ifndef RINGLEADER_JOBS_STEPS_BLOCKING_ROUTER_H_
#define RINGLEADER_JOBS_STEPS_BLOCKING_ROUTER_H_

#include <atomic>
#include <vector>

#include "client/routing/reads/paged_scan.h"
#include "client/routing/request_sender.h"
#include "jobs/runner/waits.h"

namespace ringleader::backup {

using jobs::Waits;

class BlockingRouter {
 public:
  BlockingRouter(client::RequestSender& router, Waits& waits) : router_(router), waits_(waits) {}

  // Executes the requests concurrently and returns their responses in order. After an error other
  // than a validation error, those that `outstanding_max` has held back fail as unavailable.
  absl::StatusOr<std::vector<data::v1::Response>> ExecuteAll(
      std::vector<data::v1::Request> requests, size_t outstanding_max = SIZE_MAX);
  // Returns the response, or its error as a status of the client library.
  absl::StatusOr<data::v1::Response> Execute(data::v1::Request request);
  // Reads the next page of each unfinished scan concurrently, and returns all their items. After an
  // error, no scan has advanced.
  absl::StatusOr<client::PagedScan::Items> NextPages(std::vector<client::PagedScan>& scans);
  // Returns the number of requests, items and records since the previous call.
  uint64_t TakeRecordCount() { return records_.exchange(0); }

 private:
  client::RequestSender& router_;
  Waits& waits_;
  std::atomic<uint64_t> records_ = 0;
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_STEPS_BLOCKING_ROUTER_H_

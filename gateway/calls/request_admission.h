// RequestAdmission decides whether a call for items starts, waits or is throttled, whichever
// protocol has brought it (docs/overload.md).
//
// The requests for one operation and table form a flow, and so do the queries of one form. Each
// flow has a Window for the bytes of its requests and their expected responses, and a
// StandingQueue before it.
//
// The requests for a dead partition would fill their flow's window, and stop those for the others.
// If none ends for a while, the running ones are therefore **set aside**: they leave the window,
// and only their requests still count.
//
// Invariants:
//   1. `start` is called once for each request, without the lock.
//   2. A flow with waiting requests has a running one, whose end starts the next.
//
// Thread-safe.
#ifndef RINGLEADER_GATEWAY_CALLS_REQUEST_ADMISSION_H_
#define RINGLEADER_GATEWAY_CALLS_REQUEST_ADMISSION_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/strings/string_view.h"
#include "common/base/mutex.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "common/flow/byte_budget.h"
#include "common/flow/standing_queue.h"
#include "common/flow/window.h"

namespace ringleader::gateway {

class RequestAdmission {
  struct Flow;

 public:
  // The state of a call, besides its body and its response.
  static constexpr uint64_t kRequestOverheadBytes = 4 << 10;

  // The same while it waits in a batch.
  static constexpr uint64_t kBatchedOverheadBytes = 512;

  // The place of a running request, or one for each request of a batch. Each must be returned to
  // Leave.
  struct Ticket {
    Flow* flow = nullptr;
    uint64_t bytes = 0;          // of each request
    uint64_t request_bytes = 0;  // without the expected response
    uint64_t round = 0;          // it has been set aside if its flow is in a later one
    Instant started;
  };
  // Receives no ticket if the request is throttled. A request that has waited gets this call on the
  // thread of another request.
  using Start = absl::AnyInvocable<void(std::optional<Ticket>, bool has_waited)>;
  struct Arrival {
    absl::string_view operation;  // a constant
    std::string table;
    uint64_t body_bytes = 0;
    Duration socket_wait{0};
    flow::DepartureFlag has_left = nullptr;
    uint8_t form = 0;
    // These two are the same for all requests of a flow.
    bool is_patient = false;  // its callers wait for each answer, so they need only slow down
    bool has_pages = false;   // its responses may be large
    bool is_native =
        false;  // its callers answer the nodes' own throttling, so only memory limits it
    Duration timeout = Duration::max();  // until the caller's deadline
    uint32_t requests = 1;               // of a batch, whose bodies have `body_bytes` together
  };
  using PostAfter = std::function<void(Duration, Task)>;

  // All flows together run at most `bytes_max`, besides one request each. As much again may wait,
  // and twice as much may be set aside. `on_overload` gets the table of an overloaded flow several
  // times a second, and must not call this object. No task of `post_after` may run after the object
  // is destroyed.
  RequestAdmission(const Clock& clock, uint64_t bytes_max, const flow::ByteBudget& budget,
                   PostAfter post_after, std::function<void(const std::string& table)> on_overload)
      : clock_(clock),
        bytes_max_(bytes_max),
        budget_(budget),
        post_after_(std::move(post_after)),
        on_overload_(std::move(on_overload)) {}

  void Enter(const Arrival& arrival, Start start);
  // The `response_bytes` of a failure are those that it had collected.
  // `other_waits` is the part of the request's time that it has not spent in a queue. Several
  // `requests` of a batch may leave together, and the other arguments then describe one of them.
  void Leave(const Ticket& ticket, bool has_succeeded, uint64_t response_bytes,
             Duration other_waits = Duration(0), uint32_t requests = 1);
  // Returns the bytes that may wait.
  uint64_t bytes_max() const { return bytes_max_; }
  // Drops the waiting requests without a call of `start`, and reports nothing from then on.
  void Close();

 private:
  struct Waiting {
    uint64_t body_bytes = 0;
    uint32_t requests = 1;
    Start start;
  };
  struct Flow {
    std::string table;
    uint64_t response_bytes = 0;  // that the next request is expected to get
    bool is_native = false;
    flow::Window window;
    flow::StandingQueue<Waiting> waiting;
    // These two count in the window's period.
    uint64_t late_arrivals = 0;  // they have waited in their sockets
    bool is_overloaded = false;
    int late_periods = 0;  // in a row
    uint64_t run_position = 0;
    uint64_t round = 0;
    uint64_t request_bytes = 0;  // in the window
    uint64_t tickets = 0;        // in the window or set aside
    Instant moved = {};          // when a request last entered or left the window
  };
  using Decisions = std::vector<std::pair<Start, std::optional<Ticket>>>;

  Flow& FlowOf(const Arrival& arrival, const Instant& now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool Throttles(Flow& flow, const Arrival& arrival, const Instant& now)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool HasRoom(const Flow& flow) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Ticket Take(Flow& flow, uint64_t body_bytes, uint32_t requests, const Instant& now)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  static uint64_t BytesOf(const Waiting& waiting);
  void Adapt(Flow& flow, const Instant& now) const;
  void Advance(Flow& flow, const Instant& now, Decisions& decisions)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void SetAside(Flow& flow) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void ReviewSoon() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Review();

  const Clock& clock_;
  const uint64_t bytes_max_;
  const flow::ByteBudget& budget_;
  const PostAfter post_after_;
  const std::function<void(const std::string&)> on_overload_;
  Mutex mutex_;
  // By operation, table and form. A flow with a ticket is never erased.
  std::map<std::tuple<absl::string_view, std::string, uint8_t>, Flow> flows_
      ABSL_GUARDED_BY(mutex_);
  size_t flows_kept_ ABSL_GUARDED_BY(mutex_) = 0;  // when idle ones were last erased
  uint64_t running_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t waiting_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t aside_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  bool awaits_review_ ABSL_GUARDED_BY(mutex_) = false;
  bool is_closed_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_CALLS_REQUEST_ADMISSION_H_

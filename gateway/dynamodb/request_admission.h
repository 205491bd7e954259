// RequestAdmission decides, before a request is authenticated or parsed, whether it starts, waits
// or is throttled (gateway/admission.md).
//
// The requests for one operation and table form a flow. A flow has a window: the bytes of requests
// and expected responses that may be running. The window shrinks while most answers are slow, so a
// queue forms here, where a refusal is cheap, and not in the threads and streams behind it.
//
// Invariants:
//   1. `start` is called once for each request, without the lock.
//   2. A flow with waiting requests has a running one, whose end starts the next.
//
// Thread-safe.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_REQUEST_ADMISSION_H_
#define RINGLEADER_GATEWAY_DYNAMODB_REQUEST_ADMISSION_H_

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/strings/string_view.h"
#include "common/base/mutex.h"
#include "common/env/clock.h"

namespace ringleader::dynamodb {

// Returns the first table that a JSON request names, without parsing it. The result may be empty or
// wrong for an unusual request, which then only shares another flow.
absl::string_view GuessTableName(absl::string_view body);

class RequestAdmission {
  struct Flow;

 public:
  // The place of a running request, which must be returned to Leave.
  struct Ticket {
    Flow* flow = nullptr;
    uint64_t bytes = 0;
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
    std::shared_ptr<const std::atomic<bool>> has_left = nullptr;
  };

  // All flows together run at most `bytes_max`, besides one request each. `on_overload` gets the
  // table of an overloaded flow several times a second, and must not call this object.
  RequestAdmission(const Clock& clock, uint64_t bytes_max,
                   std::function<void(const std::string& table)> on_overload)
      : clock_(clock), bytes_max_(bytes_max), on_overload_(std::move(on_overload)) {}

  void Enter(Arrival arrival, Start start);
  void Leave(const Ticket& ticket, bool has_succeeded, uint64_t response_bytes);

 private:
  struct Waiting {
    uint64_t body_bytes = 0;
    std::shared_ptr<const std::atomic<bool>> has_left;
    Instant queued;
    Start start;
  };
  // The events of about 100 ms.
  struct Period {
    Instant began;
    uint64_t ended = 0;
    uint64_t samples = 0;  // successes that a node has answered
    uint64_t quick_samples = 0;
    uint64_t slow_samples = 0;
    uint64_t sampled_bytes = 0;
    uint64_t late_arrivals = 0;  // they have waited in their sockets
    bool is_overloaded = false;
  };
  struct Flow {
    std::string table;
    bool is_patient = false;  // its callers wait for each answer, so they need only slow down
    uint64_t window = 0;
    uint64_t response_bytes = 0;  // that the next request is expected to get
    uint64_t running = 0;
    uint64_t running_bytes = 0;
    std::deque<Waiting> waiting = {};
    size_t waiting_max = 0;  // once the queue has stood for a while
    Instant occupied = {};   // since when requests have waited for a window that is right
    std::optional<Instant> caller_left = {};  // when a waiting caller last gave up
    Period period = {};
    int slow_periods = 0;  // in a row
    int late_periods = 0;  // in a row
  };
  using Decisions = std::vector<std::pair<Start, std::optional<Ticket>>>;

  Flow& FlowOf(Arrival& arrival, const Instant& now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  static bool IsStanding(const Flow& flow, const Instant& now);
  static bool Throttles(Flow& flow, const Arrival& arrival, const Instant& now);
  bool HasRoom(const Flow& flow) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Ticket Take(Flow& flow, uint64_t body_bytes, const Instant& now)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Adapt(Flow& flow, const Instant& now) const;
  Decisions Advance(Flow& flow, const Instant& now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Clock& clock_;
  const uint64_t bytes_max_;
  const std::function<void(const std::string&)> on_overload_;
  Mutex mutex_;
  // By operation and table. A flow with a running request is never erased.
  std::map<std::pair<absl::string_view, std::string>, Flow> flows_ ABSL_GUARDED_BY(mutex_);
  size_t flows_kept_ ABSL_GUARDED_BY(mutex_) = 0;  // when idle ones were last erased
  uint64_t running_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_REQUEST_ADMISSION_H_

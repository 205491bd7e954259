// RequestAdmission decides, before a request is authenticated or parsed, whether it starts, waits
// or is throttled (docs/overload.md).
//
// The requests for one operation and table form a flow, and so do the queries of one form. Each
// flow has a Window for the bytes of its requests and their expected responses, and a
// StandingQueue before it.
//
// Invariants:
//   1. `start` is called once for each request, without the lock.
//   2. A flow with waiting requests has a running one, whose end starts the next.
//
// Thread-safe.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_REQUEST_ADMISSION_H_
#define RINGLEADER_GATEWAY_DYNAMODB_REQUEST_ADMISSION_H_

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
#include "common/flow/standing_queue.h"
#include "common/flow/window.h"

namespace ringleader::dynamodb {

// Returns the first table that a JSON request names, without parsing it. The result may be empty or
// wrong for an unusual request, which then only shares another flow.
absl::string_view GuessTableName(absl::string_view body);
// Returns a small number that is the same for queries that differ only in their values.
uint8_t GuessQueryForm(absl::string_view body);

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
    flow::DepartureFlag has_left = nullptr;
    uint8_t form = 0;
  };

  // All flows together run at most `bytes_max`, besides one request each. `on_overload` gets the
  // table of an overloaded flow several times a second, and must not call this object.
  RequestAdmission(const Clock& clock, uint64_t bytes_max,
                   std::function<void(const std::string& table)> on_overload)
      : clock_(clock), bytes_max_(bytes_max), on_overload_(std::move(on_overload)) {}

  void Enter(Arrival arrival, Start start);
  // `other_waits` is the part of the request's time that it has not spent in a queue.
  void Leave(const Ticket& ticket, bool has_succeeded, uint64_t response_bytes,
             Duration other_waits = Duration(0));

 private:
  struct Waiting {
    uint64_t body_bytes = 0;
    Start start;
  };
  struct Flow {
    std::string table;
    bool is_patient = false;      // its callers wait for each answer, so they need only slow down
    uint64_t response_bytes = 0;  // that the next request is expected to get
    flow::Window window;
    flow::StandingQueue<Waiting> waiting;
    // These two count in the window's period.
    uint64_t late_arrivals = 0;  // they have waited in their sockets
    bool is_overloaded = false;
    int late_periods = 0;  // in a row
    uint64_t run_position = 0;
  };
  using Decisions = std::vector<std::pair<Start, std::optional<Ticket>>>;

  Flow& FlowOf(Arrival& arrival, const Instant& now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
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
  // By operation, table and form. A flow with a running request is never erased.
  std::map<std::tuple<absl::string_view, std::string, uint8_t>, Flow> flows_
      ABSL_GUARDED_BY(mutex_);
  size_t flows_kept_ ABSL_GUARDED_BY(mutex_) = 0;  // when idle ones were last erased
  uint64_t running_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_REQUEST_ADMISSION_H_

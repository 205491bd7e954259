// GatewayCall is one call of a client, or one batch of calls, on its way through a gateway
// (gateway/design.md). Only Run makes one, so every protocol takes the same steps:
//
//   Run       charges the request, admits it, and runs the protocol's handler
//   Execute   authorizes a native request, and sends it unless the caller has given up
//   End       frees the call's place and its charge, and counts it
//
// A batch whose arrival has several `requests` is admitted and charged once. Each of its calls has
// its own Patience and its own End.
//
// Threads: one thread uses a call at a time. Any thread may call the const methods.
#ifndef RINGLEADER_GATEWAY_CALLS_GATEWAY_CALL_H_
#define RINGLEADER_GATEWAY_CALLS_GATEWAY_CALL_H_

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "access/call_guard.h"
#include "client/protocol/timing.h"
#include "gateway/calls/call_path.h"
#include "gateway/workers/data_path.h"

namespace ringleader::gateway {

// The action under which the audit trail shows a failed authentication of a gRPC call.
inline constexpr absl::string_view kDataAction = "ringleader:Data";

// Returns whether a request names a table that only the Redis port may use.
bool NamesReservedTable(const data::v1::Request& request);
// Returns the admission's view of a call that consists of this one request.
RequestAdmission::Arrival ArrivalOf(const data::v1::Request& request);

// Checks the event's action for its caller, if it has one. A change also needs a working audit
// trail.
absl::Status AuthorizeEvent(access::Authorizer* authorizer, const access::AuditEvent& event);

class GatewayCall {
  struct Private {};

 public:
  // Who makes the call. Without a guard and a caller, nothing is checked.
  struct Identity {
    std::shared_ptr<access::CallGuard> guard = nullptr;  // of a gRPC call
    access::CallerPtr caller = nullptr;                  // of a signed request
    access::Authorizer* authorizer = nullptr;            // set with `caller`
    std::string api_operation = {};                      // these two are as in access::ApiCall
    std::string consumed_capacity = {};
  };
  struct Terms {
    absl::string_view protocol;  // a constant, for `ringctl slow`
    RequestAdmission::Arrival arrival = {};
    Identity identity = {};
    CallPolicy policy = CallPolicy::kThrottled;
    bool is_read = false;
    // False for a call that starts at once, whatever the load. Other policies always do.
    bool is_queued = true;
    bool is_counted = true;     // false if the protocol counts each request of a batch itself
    uint64_t unread_bytes = 0;  // as in CallMemory::Charge
  };
  // How long a caller waits for its outcome.
  struct Patience {
    Duration timeout = Duration::max();  // from the arrival
    flow::DepartureFlag has_left = nullptr;
  };
  struct Outcome {
    serving::TableResult result = serving::TableResult::kOk;
    uint64_t response_bytes = 0;
    absl::string_view error = {};
    absl::string_view request_id = {};
    // A call on several tables counts for each, and not for the table of its arrival.
    std::vector<std::pair<absl::string_view, serving::TableResult>> tables = {};
    const data::v1::Timing* timing = client::TimingScope::current();  // of a slow last response
  };
  using Handler = absl::AnyInvocable<void(std::shared_ptr<GatewayCall>, bool is_admitted)>;
  // An error is that of Authorize.
  using Served = absl::AnyInvocable<void(absl::StatusOr<data::v1::Response>)>;

  // Runs `handler` once: at once, or on `executor` if the call was admitted after a wait. The
  // handler of a refused call may run on any thread, and must only end it.
  static void Run(std::shared_ptr<CallPath> path, Terms terms, Executor& executor, Handler handler);
  // Runs a call that consists of one request.
  static void Serve(std::shared_ptr<CallPath> path, Terms terms, DataPath& data,
                    data::v1::Request request, Served done);

  GatewayCall(Private, std::shared_ptr<CallPath> path, Terms terms);
  ~GatewayCall() {
    Leave({.result = serving::TableResult::kServerError, .timing = nullptr}, held_);
  }

  // Checks a request and binds it to the verdict, with the errors of access::AuthorizeRequest.
  absl::Status Authorize(data::v1::Request& request) const;
  // Authorizes a request, and executes it as DataPath::Execute does.
  void Execute(DataPath& path, data::v1::Request request, client::ResponseCallback done) const;
  void Execute(DataPath& path, const Patience& patience, data::v1::Request request,
               client::ResponseCallback done) const;
  // Executes a part of a call that had to be authorized as a whole.
  void ExecuteAuthorized(DataPath& path, data::v1::Request request,
                         client::ResponseCallback done) const;

  // Holds the memory of further results until End. Returns false if there is no room.
  [[nodiscard]] bool Hold(uint64_t bytes) {
    return charge_.TryCover(charge_.result_bytes() + bytes);
  }
  // Does the same for a finished response, which replaces those results.
  [[nodiscard]] bool HoldResponse(uint64_t bytes);
  CallMemory::Charge& charge() { return charge_; }

  void End(const Outcome& outcome);
  // Counts the call before its end, as a stream does at its first message. Only the first counts.
  // It is not for a batch.
  void Count(const Outcome& outcome);

  // Returns the time since the request reached the process.
  Duration Elapsed() const { return HolderElapsed(received_, path_->clock().Now()); }
  // Returns whether nobody waits for the call's outcome any more.
  bool IsAbandoned() const { return IsAbandoned(patience()); }
  bool IsAbandoned(const Patience& patience) const;
  // Returns that of the arrival.
  Patience patience() const { return {terms_.arrival.timeout, terms_.arrival.has_left}; }
  const Identity& identity() const { return terms_.identity; }
  const std::string& table() const { return terms_.arrival.table; }
  // A protocol may learn these three only when it parses the admitted request.
  void Identify(Identity identity) { terms_.identity = std::move(identity); }
  void set_table(std::string table) { terms_.arrival.table = std::move(table); }
  void set_is_read(bool is_read) { terms_.is_read = is_read; }

 private:
  void Send(DataPath& path, const Patience& patience, data::v1::Request request,
            client::ResponseCallback done) const;
  void Record(const Outcome& outcome);
  void Leave(const Outcome& outcome, uint32_t calls);
  void NoteRefusal() const;
  void NoteSlow(const Outcome& outcome, Duration elapsed) const;

  const std::shared_ptr<CallPath> path_;
  Terms terms_;
  const Instant received_;
  Duration waited_;  // in its socket and for its admission
  std::optional<RequestAdmission::Ticket> ticket_;
  uint32_t open_ = terms_.arrival.requests;       // the calls that have not ended
  uint32_t held_ = open_;                         // and those that still hold their places
  uint64_t largest_bytes_ = 0;                    // of their responses
  std::shared_ptr<serving::TableCounts> counts_;  // of the arrival's table, once it is needed
  uint64_t wanted_bytes_ = 0;                     // of its response, also if that had no room
  CallMemory::Charge charge_;
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_CALLS_GATEWAY_CALL_H_

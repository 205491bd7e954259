// GatewayCall is one call of a client on its way through a gateway, whichever protocol has brought
// it (gateway/design.md). A protocol parses a request, and then takes these steps:
//
//   Admit       once; the call starts, waits or is throttled
//   Authorize   each native request
//   Execute     each native request, unless the caller's deadline has passed or it has left
//   Hold        the memory of the results that it collects
//   End, Count  once, with the outcome
//
// Threads: one thread uses a call at a time. Any thread may call the const methods.
#ifndef RINGLEADER_GATEWAY_CALLS_GATEWAY_CALL_H_
#define RINGLEADER_GATEWAY_CALLS_GATEWAY_CALL_H_

#include <memory>
#include <optional>
#include <string>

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

class GatewayCall : public std::enable_shared_from_this<GatewayCall> {
 public:
  // Who makes the call. Without a guard and a caller, nothing is checked.
  struct Identity {
    std::shared_ptr<access::CallGuard> guard = nullptr;  // of a gRPC call
    access::CallerPtr caller = nullptr;                  // of a signed request
    access::Authorizer* authorizer = nullptr;            // set with `caller`
    std::string api_operation = {};                      // these two are as in access::ApiCall
    std::string consumed_capacity = {};
  };
  // `has_waited`: the thread is that of another call, so the work must move to an executor.
  using Start = absl::AnyInvocable<void(bool is_admitted, bool has_waited)>;

  GatewayCall(std::shared_ptr<CallPath> path, RequestAdmission::Arrival arrival, bool is_read);
  ~GatewayCall();

  void Identify(Identity identity) { identity_ = std::move(identity); }
  void Admit(Start start);
  // Checks a request and binds it to the verdict, with the errors of access::AuthorizeRequest.
  absl::Status Authorize(data::v1::Request& request) const;
  // Executes an authorized request as DataPath::Execute does.
  void Execute(DataPath& path, data::v1::Request request, client::ResponseCallback done) const;
  // Returns false if the budget has no room. The bytes are held until End.
  [[nodiscard]] bool Hold(uint64_t bytes);
  // Does the same for a response that consists of the results held so far.
  [[nodiscard]] bool HoldAtLeast(uint64_t bytes) {
    return bytes <= collected_bytes_ || Hold(bytes - collected_bytes_);
  }
  // Frees the call's place. `timing` is that of the last response, if it was slow.
  void End(bool has_succeeded, uint64_t response_bytes,
           const data::v1::Timing* timing = client::TimingScope::current());
  // Admits, executes and ends a call that consists of one authorized request.
  void Serve(DataPath& path, data::v1::Request request, client::ResponseCallback done);

  // Counts the call for a table. A call on several tables counts for each.
  void Count(absl::string_view table, serving::TableResult result, Duration elapsed) const;
  // Offers the call to `ringctl slow`. `error` is empty after a success.
  void NoteSlow(absl::string_view protocol, absl::string_view request_id, absl::string_view error,
                Duration elapsed) const;

  // Returns the time since the request reached the process.
  Duration Elapsed() const { return HolderElapsed(received_, path_->clock().Now()); }
  // Returns whether nobody waits for the call's outcome any more.
  bool IsAbandoned() const;
  const Identity& identity() const { return identity_; }
  const std::string& table() const { return arrival_.table; }
  // A protocol may learn these two only when it parses the admitted request.
  void set_table(std::string table) { arrival_.table = std::move(table); }
  void set_is_read(bool is_read) { is_read_ = is_read; }

 private:
  const std::shared_ptr<CallPath> path_;
  RequestAdmission::Arrival arrival_;
  const Instant received_;
  bool is_read_;
  Identity identity_;
  Duration waited_;  // in its socket and for its admission
  std::optional<RequestAdmission::Ticket> ticket_;
  uint64_t collected_bytes_ = 0;
  flow::ByteBudget::Charge held_;  // beyond the ticket's bytes
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_CALLS_GATEWAY_CALL_H_

// RequestSender is a router as its callers see it: it executes requests and shows the cluster map.
// Only the code that constructs a router needs router.h, which also states the guarantees.
//
// Threads: any thread may call Execute, options and Now. The other methods and all callbacks run on
// the router's executor. A callback must not block.
#ifndef RINGLEADER_CLIENT_ROUTING_REQUEST_SENDER_H_
#define RINGLEADER_CLIENT_ROUTING_REQUEST_SENDER_H_

#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "client/routing/map.h"
#include "client/routing/router_options.h"
#include "common/env/executor.h"

namespace ringleader::client {

class Router;

using ResponseCallback = absl::AnyInvocable<void(data::v1::Response&&)>;

// Asks the metadata leader what is to be said of a table: ERROR_NONE, it can be used;
// TABLE_NOT_FOUND or TABLE_IN_USE. A status: nobody could say.
using TableAnswer = absl::AnyInvocable<void(absl::StatusOr<data::v1::Error>)>;
using TableQuestion =
    absl::AnyInvocable<void(const std::string& name, Duration timeout, TableAnswer answer)>;

class RequestSender {
 public:
  virtual ~RequestSender() = default;

  // Executes the request within its timeout_ms, and calls `done` once. The response has the
  // request's id. Only after ERROR_UNKNOWN_OUTCOME may a failed write have been applied.
  virtual void Execute(data::v1::Request request, ResponseCallback done) = 0;
  virtual const RouterOptions& options() const = 0;

  // See LiveMap.
  virtual const ClusterMap& map() const = 0;
  virtual void WhenMapChanges(Duration timeout, Task task) = 0;
  virtual Duration Now() const = 0;

  // Returns true while the requests for a node go through a coordinator (destinations.h).
  virtual bool IsLeftAlone(const std::string& address) const = 0;
  // Returns the address of the coordinator that is in use.
  virtual std::string PickCoordinator() const = 0;
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_ROUTING_REQUEST_SENDER_H_

// A call of the console's page that is authenticated, but not yet authorized.
#ifndef RINGLEADER_GATEWAY_CONSOLE_CALL_H_
#define RINGLEADER_GATEWAY_CONSOLE_CALL_H_

#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "access/authorizer.h"
#include "gateway/calls/call_path.h"

namespace ringleader::console {

struct ConsoleCall {
  std::string method;
  std::string body;
  access::CallerPtr caller;                  // null: the call needs no permission
  access::Authorizer* authorizer = nullptr;  // set if there is a caller
  std::shared_ptr<gateway::CallPath> path;
  flow::DepartureFlag has_left;
};

// Runs once, on any thread, with the response's JSON or an error of dynamodb/errors.h.
using CallDone = absl::AnyInvocable<void(absl::StatusOr<std::string>)>;

}  // namespace ringleader::console

#endif  // RINGLEADER_GATEWAY_CONSOLE_CALL_H_

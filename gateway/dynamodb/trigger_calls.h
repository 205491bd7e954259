// Makes a call of the Triggers service for a caller of the Lambda API or of the console. It needs
// the same rights as the native call, and leaves an audit event. Thread-safe.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_TRIGGER_CALLS_H_
#define RINGLEADER_GATEWAY_DYNAMODB_TRIGGER_CALLS_H_

#include <string>

#include "access/authorizer.h"
#include "gateway/dynamodb/backend.h"
#include "ringleader/coordinator/v1/triggers.pb.h"

namespace ringleader::dynamodb {

struct TriggerCall {
  std::string method;
  meta::TriggerRequest request = {};
  access::CallerPtr caller = nullptr;        // null: the call needs no permission
  access::Authorizer* authorizer = nullptr;  // set if there is a caller
};

// `done` runs once, on any thread. Its errors are those of errors.h.
void CallTriggers(gateway::DataPath& path, TriggerCall call, Callback<meta::TriggerResponse> done);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_TRIGGER_CALLS_H_

// The operations of the DynamoDB API. Each takes a request that has passed the checks of its shape.
// It either returns an error, or returns OK and calls `reply` exactly once, at once or later.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_OPERATIONS_H_
#define RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_OPERATIONS_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "dynamodb/request/shape.h"
#include "gateway/dynamodb/backend.h"
#include "gateway/dynamodb/sdk_call.h"

namespace ringleader::dynamodb {

// One request in progress. One thread uses it at a time.
struct Call {
  Backend& backend;
  Field request;
  std::string region;           // for the ARNs in the response
  std::string host;             // the address by which the client reached the gateway
  Callback<std::string> reply;  // takes the JSON body
  std::shared_ptr<Backend> own_backend = nullptr;  // holds `backend` if only this call uses it
  std::string signed_region = {};                  // empty if the request has no signature
  SdkCall sdk = {};
};
using CallPtr = std::shared_ptr<Call>;

#define OPERATION(name, ...) absl::Status name(const CallPtr& call);
#include "dynamodb/request/operation_list.inc"
#undef OPERATION

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_OPERATIONS_H_

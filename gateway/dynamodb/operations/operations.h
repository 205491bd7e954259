// The operations of the DynamoDB API. Each takes a request that has passed the checks of its shape.
// It either returns an error, or returns OK and calls `reply` exactly once, at once or later.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_OPERATIONS_H_
#define RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_OPERATIONS_H_

#include <algorithm>
#include <map>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "dynamodb/errors.h"
#include "dynamodb/request/arn.h"
#include "dynamodb/request/shape.h"
#include "gateway/dynamodb/backend.h"
#include "gateway/dynamodb/sdk_call.h"

namespace ringleader::dynamodb {

// The worst error of a batch's or a transaction's parts, for each of its tables. The response's own
// error does not show it. ErrorType is ordered from success to the faults of the server.
using TableErrors = std::map<std::string, ErrorType>;

// One request in progress. One thread uses it at a time.
struct Call {
  // Records the outcome of a part, for the metrics of its table. Precedes `reply`.
  void NoteOutcome(absl::string_view table, ErrorType error) const {
    if (table_errors == nullptr) return;
    ErrorType& worst = (*table_errors)[TableNameOf(table)];
    worst = std::max(worst, error);
  }

  Backend& backend;
  Field request;
  std::string region;           // for the ARNs in the response
  std::string host;             // the address by which the client reached the gateway
  Callback<std::string> reply;  // takes the JSON body
  std::shared_ptr<Backend> own_backend = nullptr;  // holds `backend` if only this call uses it
  std::string signed_region = {};                  // empty if the request has no signature
  SdkCall sdk = {};
  std::shared_ptr<TableErrors> table_errors = nullptr;
};
using CallPtr = std::shared_ptr<Call>;

#define OPERATION(name, ...) absl::Status name(const CallPtr& call);
#include "dynamodb/request/operation_list.inc"
#undef OPERATION

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_OPERATIONS_H_

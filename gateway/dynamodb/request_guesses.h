// What admission needs to know about a request of the DynamoDB API, before it is authenticated or
// parsed. Thread-safe.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_REQUEST_GUESSES_H_
#define RINGLEADER_GATEWAY_DYNAMODB_REQUEST_GUESSES_H_

#include "absl/strings/string_view.h"
#include "gateway/calls/request_admission.h"

namespace ringleader::dynamodb {

// `operation` is a constant. The table may be empty or wrong for an unusual request, which then
// only shares another flow.
gateway::RequestAdmission::Arrival GuessArrival(absl::string_view operation,
                                                absl::string_view body);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_REQUEST_GUESSES_H_

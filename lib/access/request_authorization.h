// Authorizes native data requests. Every way to reach an item ends in such a request, so HTTP, gRPC
// and cache fills all get the same verdict. Thread-safe.
#ifndef RINGLEADER_ACCESS_REQUEST_AUTHORIZATION_H_
#define RINGLEADER_ACCESS_REQUEST_AUTHORIZATION_H_

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "access/authorizer.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::access {

// The DynamoDB API call that a native request is part of. The default is a native client's request.
struct ApiCall {
  absl::string_view operation = {};          // such as "BatchGetItem" or "ExecuteStatement"
  absl::string_view consumed_capacity = {};  // its ReturnConsumedCapacity
};

// Checks every action of `request`, and binds the request to the verdict:
//   - If the verdict depends on the table's keys, tags or policy, the request then names it by id.
//   - Write sessions and request tokens become the principal's own, so that nobody can replay
//     another's result. A request must therefore pass through here only once.
//
// Returns PERMISSION_DENIED, INVALID_ARGUMENT for a malformed request, NOT_FOUND for a table or
// stream that is gone, or UNAVAILABLE for one that this process does not know.
absl::Status AuthorizeRequest(Authorizer& authorizer, const CallerPtr& caller,
                              data::v1::Request& request, const ApiCall& api = {});

// Returns whether a caller who may execute `get` may also be granted a lease on its item.
bool MayLease(const Caller& caller, const data::v1::Request& get);

// Returns the response to a request that authentication or authorization refused.
data::v1::Response RefusalResponse(uint64_t request_id, const absl::Status& status);

}  // namespace ringleader::access

#endif  // RINGLEADER_ACCESS_REQUEST_AUTHORIZATION_H_

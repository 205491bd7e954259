// AWS's query protocol, which IAM and STS use: a form as the request, and XML as the response.
// Thread-safe.
#ifndef RINGLEADER_ACCESS_IAM_QUERY_PROTOCOL_H_
#define RINGLEADER_ACCESS_IAM_QUERY_PROTOCOL_H_

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/http/http_message.h"
#include "ringleader/access/v1/access.pb.h"

namespace ringleader::iam {

// Returns whether a POST is a form with an action rather than a request of the DynamoDB API.
bool IsQueryRequest(const HttpRequest& request);

// Returns the Action parameter without decoding the form, for use before authentication.
absl::string_view ClaimedAction(absl::string_view body);

// Returns INVALID_ARGUMENT if the form is too long or malformed.
absl::StatusOr<access::v1::CallRequest> ParseForm(absl::string_view body);

access::v1::CallResponse ErrorResponse(const absl::Status& status);

// Fills the status, the content type and the body.
void WriteResponse(absl::string_view action, const access::v1::CallResponse& result,
                   absl::string_view request_id, HttpResponse& response);

}  // namespace ringleader::iam

#endif  // RINGLEADER_ACCESS_IAM_QUERY_PROTOCOL_H_

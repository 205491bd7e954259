// Serves the query APIs of IAM and STS, which share the port of the DynamoDB API. Thread-safe.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_IAM_ENDPOINT_H_
#define RINGLEADER_GATEWAY_DYNAMODB_IAM_ENDPOINT_H_

#include <string>

#include "common/http/http_server.h"
#include "ringleader/access/v1/access.pb.h"

namespace ringleader::iam {
class ActionService;
}  // namespace ringleader::iam

namespace ringleader::dynamodb {

access::v1::Origin OriginOf(const HttpRequest& request, const std::string& request_id);

// `service` is null in an open cluster. `response` has the headers of every response.
void ServeIamRequest(iam::ActionService* service, const HttpRequest& request,
                     const std::string& request_id, HttpResponse response, HttpRespond respond);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_IAM_ENDPOINT_H_

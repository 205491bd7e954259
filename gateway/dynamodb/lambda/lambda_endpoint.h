// Serves Lambda's calls on event source mappings, which share the port of the DynamoDB API and
// manage triggers (docs/triggers.md). Thread-safe.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_LAMBDA_LAMBDA_ENDPOINT_H_
#define RINGLEADER_GATEWAY_DYNAMODB_LAMBDA_LAMBDA_ENDPOINT_H_

#include <string>

#include "common/http/http_server.h"
#include "gateway/dynamodb/backend.h"

namespace ringleader::iam {
class ActionService;
}  // namespace ringleader::iam

namespace ringleader::dynamodb {

struct LambdaContext {
  Backend* backend = nullptr;            // null while the gateway starts
  iam::ActionService* access = nullptr;  // null in an open cluster
  std::string region;
  std::string request_id;
};

bool IsLambdaRequest(const HttpRequest& request);

// `response` has the headers of every response.
void ServeLambdaRequest(const LambdaContext& context, const HttpRequest& request,
                        HttpResponse response, HttpRespond respond);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_LAMBDA_LAMBDA_ENDPOINT_H_

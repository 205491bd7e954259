// Collects the expressions of a request, whether they are given as expressions or as legacy
// parameters. The gateway parses them although the node does so again, because DynamoDB reports
// their errors before it looks for the table. Thread-safe.
#ifndef RINGLEADER_DYNAMODB_REQUEST_EXPRESSIONS_H_
#define RINGLEADER_DYNAMODB_REQUEST_EXPRESSIONS_H_

#include <optional>

#include "absl/status/statusor.h"
#include "dynamodb/request/shape.h"
#include "model/expression/projection.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::dynamodb {

struct RequestExpressions {
  std::optional<data::v1::Expressions> wire;  // none: the request has no expression
  std::optional<model::Projection> projection;
};

// `request` is the input of an item operation, or one table's entry of a BatchGetItem. Every error
// is a ValidationException.
absl::StatusOr<RequestExpressions> ReadExpressions(const Field& request);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_DYNAMODB_REQUEST_EXPRESSIONS_H_

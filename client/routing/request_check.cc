#include "client/routing/request_check.h"

#include "absl/strings/str_cat.h"
#include "client/protocol/transactions.h"
#include "client/routing/request_key.h"
#include "common/base/status.h"
#include "model/error.h"
#include "model/item_codec.h"

namespace ringleader::client {
namespace {

const data::v1::Expressions& ExpressionsOf(const data::v1::Request& request) {
  switch (request.operation_case()) {
    case data::v1::Request::kGet:
      return request.get().expressions();
    case data::v1::Request::kPut:
      return request.put().expressions();
    case data::v1::Request::kDelete:
      return request.delete_().expressions();
    case data::v1::Request::kUpdate:
      return request.update().expressions();
    case data::v1::Request::kQuery:
      return request.query().expressions();
    case data::v1::Request::kScan:
      return request.scan().expressions();
    case data::v1::Request::kSearch:
      return request.search().expressions();
    case data::v1::Request::kCheck:
      return request.check().expressions();
    default:
      return data::v1::Expressions::default_instance();
  }
}

absl::Status CheckTexts(const data::v1::Request& request) {
  const data::v1::Expressions& expressions = ExpressionsOf(request);
  RETURN_IF_ERROR(model::CheckUtf8(expressions.condition(), "ConditionExpression"));
  RETURN_IF_ERROR(model::CheckUtf8(expressions.update(), "UpdateExpression"));
  RETURN_IF_ERROR(model::CheckUtf8(expressions.projection(), "ProjectionExpression"));
  RETURN_IF_ERROR(model::CheckUtf8(expressions.filter(), "FilterExpression"));
  RETURN_IF_ERROR(model::CheckUtf8(expressions.key_condition(), "KeyConditionExpression"));
  RETURN_IF_ERROR(model::CheckUtf8(IndexNameOf(request), "IndexName"));
  for (const auto& [placeholder, name] : expressions.names()) {
    RETURN_IF_ERROR(model::CheckUtf8(placeholder, "a key of ExpressionAttributeNames"));
    RETURN_IF_ERROR(model::CheckUtf8(name, "a value of ExpressionAttributeNames"));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckSendable(const data::v1::Request& request) {
  const uint64_t bytes = request.ByteSizeLong();
  // A step repeats the keys of its actions.
  const uint64_t bytes_max = request.has_internal()   ? kTransactionRequestBytesMax + (1 << 19)
                             : IsTransaction(request) ? kTransactionRequestBytesMax
                                                      : kRequestBytesMax;
  if (bytes > bytes_max) {
    return model::ValidationError(
        absl::StrCat("The request has ", bytes, " bytes; at most ", bytes_max, " are allowed"));
  }
  if (!IsTransaction(request)) return CheckTexts(request);
  RETURN_IF_ERROR(CheckTransactionShape(request));
  RETURN_IF_ERROR(model::CheckUtf8(request.transact_write().request_token(), "ClientRequestToken"));
  for (const data::v1::Request& action : ActionsOf(request)) RETURN_IF_ERROR(CheckTexts(action));
  return absl::OkStatus();
}

}  // namespace ringleader::client

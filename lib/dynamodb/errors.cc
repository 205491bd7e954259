#include "dynamodb/errors.h"

#include <array>

#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "dynamodb/request/arn.h"
#include "model/item_codec.h"

namespace ringleader::dynamodb {
namespace {

constexpr absl::string_view kTypePayload = "ringleader.dynamodb/type";
constexpr absl::string_view kItemPayload = "ringleader.dynamodb/item";
constexpr absl::string_view kReasonsPayload = "ringleader.dynamodb/reasons";
constexpr absl::string_view kThrottlingReasonPayload = "ringleader.dynamodb/throttling-reason";
constexpr absl::string_view kThrottledResourcePayload = "ringleader.dynamodb/throttled-resource";
constexpr absl::string_view kApiNamespace = "com.amazonaws.dynamodb.v20120810";
constexpr absl::string_view kServiceNamespace = "com.amazon.coral.service";

struct ErrorForm {
  absl::string_view name;
  absl::string_view type_namespace;
  int http_status;
};

// In the order of ErrorType.
constexpr std::array<ErrorForm, kErrorTypes> kErrorForms = {{
    {"ok", "", 200},
    {"ValidationException", "com.amazon.coral.validate", 400},
    {"SerializationException", kServiceNamespace, 400},
    {"UnknownOperationException", kServiceNamespace, 400},
    {"AccessDeniedException", kServiceNamespace, 400},
    {"MissingAuthenticationTokenException", kServiceNamespace, 400},
    {"IncompleteSignatureException", kServiceNamespace, 400},
    {"InvalidSignatureException", kServiceNamespace, 400},
    {"UnrecognizedClientException", kServiceNamespace, 400},
    {"ExpiredTokenException", kServiceNamespace, 400},
    {"ConditionalCheckFailedException", kApiNamespace, 400},
    {"ResourceNotFoundException", kApiNamespace, 400},
    {"TableNotFoundException", kApiNamespace, 400},
    {"ResourceInUseException", kApiNamespace, 400},
    {"LimitExceededException", kApiNamespace, 400},
    {"TransactionCanceledException", kApiNamespace, 400},
    {"TransactionConflictException", kApiNamespace, 400},
    {"IdempotentParameterMismatchException", kApiNamespace, 400},
    {"DuplicateItemException", kApiNamespace, 400},
    {"ExpiredIteratorException", kApiNamespace, 400},
    {"TrimmedDataAccessException", kApiNamespace, 400},
    {"BackupNotFoundException", kApiNamespace, 400},
    {"BackupInUseException", kApiNamespace, 400},
    {"TableAlreadyExistsException", kApiNamespace, 400},
    {"TableInUseException", kApiNamespace, 400},
    {"InvalidRestoreTimeException", kApiNamespace, 400},
    {"PointInTimeRecoveryUnavailableException", kApiNamespace, 400},
    {"ExportNotFoundException", kApiNamespace, 400},
    {"ImportNotFoundException", kApiNamespace, 400},
    {"InvalidExportTimeException", kApiNamespace, 400},
    {"PolicyNotFoundException", kApiNamespace, 400},
    {"ThrottlingException", "com.amazon.coral.availability", 400},
    {"ProvisionedThroughputExceededException", kApiNamespace, 400},
    {"ServiceUnavailable", kApiNamespace, 503},
    {"InternalServerError", kApiNamespace, 500},
}};

const ErrorForm& FormOf(ErrorType type) { return kErrorForms[static_cast<size_t>(type)]; }

// The service model spells the member differently in the two errors.
void WriteThrottlingReasons(const absl::Status& status, absl::string_view region,
                            JsonWriter& json) {
  const auto reason = status.GetPayload(kThrottlingReasonPayload);
  const auto resource = status.GetPayload(kThrottledResourcePayload);
  if (!reason || !resource) return;
  json.Array(TypeOf(status) == ErrorType::kThrottling ? "throttlingReasons" : "ThrottlingReasons");
  json.Object().Text("reason", std::string(*reason));
  json.Text("resource", TableArn(region, std::string(*resource))).End().End();
}

}  // namespace

absl::Status ApiError(ErrorType type, absl::string_view message) {
  absl::Status status = absl::UnknownError(message);
  status.SetPayload(kTypePayload, absl::Cord(std::string(1, static_cast<char>(type))));
  return status;
}

absl::Status ConditionFailed(absl::string_view item_json) {
  absl::Status status =
      ApiError(ErrorType::kConditionalCheckFailed, "The conditional request failed");
  if (!item_json.empty()) status.SetPayload(kItemPayload, absl::Cord(item_json));
  return status;
}

absl::Status TransactionCanceled(absl::string_view message, absl::string_view reasons_json) {
  absl::Status status = ApiError(ErrorType::kTransactionCanceled, message);
  status.SetPayload(kReasonsPayload, absl::Cord(reasons_json));
  return status;
}

absl::Status Throttled(ErrorType type, absl::string_view message, absl::string_view reason,
                       absl::string_view resource) {
  absl::Status status = ApiError(type, message);
  status.SetPayload(kThrottlingReasonPayload, absl::Cord(reason));
  status.SetPayload(kThrottledResourcePayload, absl::Cord(resource));
  return status;
}

ErrorType TypeOf(const absl::Status& status) {
  if (status.ok()) return ErrorType::kNone;
  if (const auto type = status.GetPayload(kTypePayload)) return static_cast<ErrorType>((*type)[0]);
  if (model::IsSerializationError(status)) return ErrorType::kSerialization;
  return absl::IsInvalidArgument(status) ? ErrorType::kValidation : ErrorType::kInternalServerError;
}

std::string ThrottledTableOf(const absl::Status& status) {
  const std::string resource(status.GetPayload(kThrottledResourcePayload).value_or(absl::Cord()));
  return resource.substr(0, resource.find('/'));
}

absl::string_view ErrorName(ErrorType type) { return FormOf(type).name; }

int HttpStatusOf(ErrorType type) { return FormOf(type).http_status; }

void WriteErrorDetails(const absl::Status& status, JsonWriter& json) {
  if (const auto item = status.GetPayload(kItemPayload)) json.Raw("Item", std::string(*item));
  if (const auto reasons = status.GetPayload(kReasonsPayload)) {
    json.Raw("CancellationReasons", std::string(*reasons));
  }
}

std::string ErrorBody(const absl::Status& status, absl::string_view region) {
  const ErrorType type = TypeOf(status);
  const ErrorForm& form = FormOf(type);
  JsonWriter json;
  json.Text("__type", absl::StrCat(form.type_namespace, "#", form.name));
  // DynamoDB capitalizes this member in the errors of its service framework and of transactions.
  const bool is_capitalized =
      type == ErrorType::kSerialization || type == ErrorType::kAccessDenied ||
      type == ErrorType::kTransactionCanceled || type == ErrorType::kIdempotentParameterMismatch;
  if (!status.message().empty()) {
    json.Text(is_capitalized ? "Message" : "message", model::Readable(status.message()));
  }
  WriteErrorDetails(status, json);
  WriteThrottlingReasons(status, region, json);
  return json.Finish();
}

}  // namespace ringleader::dynamodb

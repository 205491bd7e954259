#include "gateway/dynamodb/request/wording.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "gateway/dynamodb/errors.h"
#include "model/json.h"

namespace ringleader::dynamodb {

bool IsItemWrite(absl::string_view operation) {
  return operation == "PutItem" || operation == "UpdateItem" || operation == "DeleteItem";
}

absl::Status InValidationEnvelope(const absl::Status& status) {
  if (TypeOf(status) != ErrorType::kValidation) return status;
  return ValidationError(absl::StrCat("1 validation error detected: ", status.message()));
}

absl::Status MixedParameters(absl::Span<const absl::string_view> legacy,
                             absl::Span<const absl::string_view> expressions) {
  return ValidationError(
      absl::StrCat("Can not use both expression and non-expression parameters in the same request: "
                   "Non-expression parameters: {",
                   absl::StrJoin(legacy, ", "), "} Expression parameters: {",
                   absl::StrJoin(expressions, ", "), "}"));
}

absl::Status ValueRefusal(absl::string_view operation, absl::string_view member,
                          const absl::Status& status) {
  if (IsItemWrite(operation)) return InValidationEnvelope(status);
  const auto path = status.GetPayload(model::kJsonPathPayload);
  if (operation == "Query" || member != "ExpressionAttributeValues" || !path.has_value())
    return status;
  const std::string place(*path);
  return ValidationError(absl::StrCat(member, " contains invalid value: ", status.message(),
                                      " for key ", place.substr(0, place.find_first_of(".["))));
}

}  // namespace ringleader::dynamodb

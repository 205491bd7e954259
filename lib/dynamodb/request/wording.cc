#include "dynamodb/request/wording.h"

#include <string>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "dynamodb/errors.h"
#include "model/item_codec.h"
#include "model/json.h"
#include "model/json/json_reader.h"

namespace ringleader::dynamodb {
namespace {

bool HasNewerValidation(absl::string_view operation) {
  return IsItemWrite(operation) || operation == "GetItem" || operation == "BatchGetItem" ||
         operation == "Query";
}

// The newer validation reads an exponent into 64 bits. The older one reads it into 32 bits, and
// wraps around when it adds the digits before the point.
absl::Status NumberRefusal(absl::string_view operation, const absl::Status& status) {
  constexpr size_t kQuotedNumberBytesMax = 100;
  const auto payload = status.GetPayload(model::kNumberTextPayload);
  if (!payload.has_value()) return status;
  const std::string text(*payload);
  const bool is_newer = HasNewerValidation(operation);
  const size_t mark = text.find_first_of("eE");
  int64_t exponent = 0;
  const bool is_read =
      mark == std::string::npos || absl::SimpleAtoi(text.substr(mark + 1), &exponent);
  if (!is_read || (is_newer ? text.empty() : exponent > INT32_MAX || exponent < -INT32_MAX)) {
    return ValidationError("The parameter cannot be converted to a numeric value: " +
                           model::Readable(text.substr(0, kQuotedNumberBytesMax)));
  }
  if (is_newer || exponent != INT32_MAX) return status;
  return ValidationError(
      "Number underflow. Attempting to store a number with magnitude smaller than supported range");
}

}  // namespace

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
  absl::Status worded = NumberRefusal(operation, status);
  if (IsItemWrite(operation)) return InValidationEnvelope(worded);
  const auto path = status.GetPayload(model::kJsonPathPayload);
  if (operation == "Query" || member != "ExpressionAttributeValues" || !path.has_value())
    return worded;
  const std::string place(*path);
  return ValidationError(absl::StrCat(member, " contains invalid value: ", worded.message(),
                                      " for key ", place.substr(0, place.find_first_of(".["))));
}

}  // namespace ringleader::dynamodb

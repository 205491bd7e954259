// Codes for the validation errors that a gateway words or handles differently by operation. Callers
// branch on the code, so that the text of a message can change. Thread-safe.
#ifndef RINGLEADER_MODEL_ERROR_CAUSE_H_
#define RINGLEADER_MODEL_ERROR_CAUSE_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/cord.h"
#include "absl/strings/string_view.h"

namespace ringleader::model {

// The numbers travel in data.v1.Response.cause and may not change.
enum class ErrorCause : uint8_t {
  kOther = 0,
  kKeyMismatch = 1,  // a key does not have the attributes and types of the schema
  kEmptyKey = 2,     // a key attribute is an empty string or binary
  kOperandType = 3,  // an update combines values of the wrong types
  kKeyInFilter = 4,  // the filter of a query names a key attribute
  kRestoreTime = 5,  // the time of a restore or an export cannot be restored
};

inline constexpr absl::string_view kErrorCausePayload = "ringleader.model/cause";

inline absl::Status WithCause(ErrorCause cause, absl::Status status) {
  status.SetPayload(kErrorCausePayload, absl::Cord(std::string(1, static_cast<char>(cause))));
  return status;
}

inline ErrorCause CauseOf(const absl::Status& status) {
  const auto cause = status.GetPayload(kErrorCausePayload);
  return cause.has_value() ? static_cast<ErrorCause>((*cause)[0]) : ErrorCause::kOther;
}

}  // namespace ringleader::model

#endif  // RINGLEADER_MODEL_ERROR_CAUSE_H_

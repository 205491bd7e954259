// The errors of a PartiQL statement. Programs compare DynamoDB's messages, which often omit the
// cause, so an error has both DynamoDB's text and an explanation. Thread-safe.
#ifndef RINGLEADER_MODEL_PARTIQL_STATEMENT_ERROR_H_
#define RINGLEADER_MODEL_PARTIQL_STATEMENT_ERROR_H_

#include <string>

#include "absl/status/status.h"
#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "model/error.h"

namespace ringleader::model::partiql {

inline constexpr absl::string_view kRecordedTextPayload = "ringleader.partiql/text";

// Returns a ValidationError whose message is `text`, followed by `explanation` in parentheses.
inline absl::Status StatementError(absl::string_view text, absl::string_view explanation) {
  absl::Status status = ValidationError(absl::StrCat(text, " (", explanation, ")"));
  status.SetPayload(kRecordedTextPayload, absl::Cord(text));
  return status;
}

// Returns the status without the explanation, as the DynamoDB API reports it.
inline absl::Status InDynamoDbWords(const absl::Status& status) {
  const auto text = status.GetPayload(kRecordedTextPayload);
  return text.has_value() ? ValidationError(std::string(*text)) : status;
}

}  // namespace ringleader::model::partiql

#endif  // RINGLEADER_MODEL_PARTIQL_STATEMENT_ERROR_H_

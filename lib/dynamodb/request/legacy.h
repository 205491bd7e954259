// LegacyTranslator rewrites the parameters that DynamoDB had before expressions (Expected,
// KeyConditions, QueryFilter, ScanFilter, AttributeUpdates) as expressions, so that nodes evaluate
// one language. It reports the errors of those parameters in their own words. Thread-compatible.
#ifndef RINGLEADER_DYNAMODB_REQUEST_LEGACY_H_
#define RINGLEADER_DYNAMODB_REQUEST_LEGACY_H_

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "dynamodb/request/shape.h"
#include "model/attribute_value.h"

namespace ringleader::dynamodb {

// The ExpressionAttributeNames and ExpressionAttributeValues of a request.
struct Substitutions {
  std::vector<std::pair<std::string, std::string>> names;
  model::AttributeMap values;
};

class LegacyTranslator {
 public:
  // Adds its placeholders to `substitutions`, which outlives it, and avoids those that are there.
  explicit LegacyTranslator(Substitutions& substitutions) : substitutions_(substitutions) {}

  // Each returns the text of an expression, which is empty if the parameter is absent or empty.
  // `conditions` is Expected, QueryFilter or ScanFilter; `joiner` is ConditionalOperator.
  absl::StatusOr<std::string> Condition(const Field& conditions, const Field& joiner);
  absl::StatusOr<std::string> KeyCondition(const Field& conditions);
  absl::StatusOr<std::string> Update(const Field& updates);
  absl::StatusOr<std::string> Projection(const Field& attributes);

 private:
  absl::StatusOr<std::string> Expectation(const Field& entry);
  absl::StatusOr<std::string> Comparison(const Field& entry);
  std::string NameFor(const std::string& attribute);
  std::string ValueFor(const model::AttributeValue& value);

  Substitutions& substitutions_;
  const size_t given_names_ = substitutions_.names.size();
  size_t next_name_ = 0;
  size_t next_value_ = 0;
};

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_DYNAMODB_REQUEST_LEGACY_H_

// ExpressionWriter turns PartiQL terms into the text of DynamoDB expressions. Every name and value
// becomes a generated placeholder, so nothing that a user wrote is part of the text.
//
// One writer serves the expressions of one request. The expression parsers check the types and
// numbers of operands; see Expressions::Validate. Thread-compatible.
#ifndef RINGLEADER_MODEL_PARTIQL_EXPRESSION_WRITER_H_
#define RINGLEADER_MODEL_PARTIQL_EXPRESSION_WRITER_H_

#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "model/partiql/statement.h"

namespace ringleader::model::partiql {

// The expressions of one request. An empty text means none.
struct Expressions {
  std::string condition;
  std::string update;
  std::string projection;
  std::string filter;
  std::string key_condition;
  std::vector<std::pair<std::string, std::string>> names;  // placeholder and attribute name
  AttributeMap values;

  // Parses every expression except the key condition, as a node will.
  absl::Status Validate() const;
};

// Conditions that must all hold. They point into a Statement.
using Conjunction = std::vector<const Term*>;

Conjunction ConjunctionOf(const Statement& statement);

class ExpressionWriter {
 public:
  // Adds placeholders to `expressions`, which outlives the writer.
  explicit ExpressionWriter(Expressions& expressions) : expressions_(expressions) {}

  // Each returns the text that stands for its argument.
  std::string Name(const std::string& name);
  absl::StatusOr<std::string> Value(const AttributeValue& value);
  absl::StatusOr<std::string> Condition(const Conjunction& conditions);
  absl::StatusOr<std::string> Update(const Statement& statement);

 private:
  std::string PathOf(const Path& path);
  absl::StatusOr<std::string> Test(const Term& term);
  absl::StatusOr<std::string> EnclosedTest(const Term& term);
  absl::StatusOr<std::string> Operand(const Term& term);
  absl::StatusOr<std::vector<std::string>> Operands(const Term& term);

  Expressions& expressions_;
};

}  // namespace ringleader::model::partiql

#endif  // RINGLEADER_MODEL_PARTIQL_EXPRESSION_WRITER_H_

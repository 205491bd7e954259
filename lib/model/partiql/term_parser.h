// TermParser parses the conditions, paths and values of a PartiQL statement.
//
//   term       := term OR term | term AND term | NOT term | comparison
//   comparison := sum [(= | <> | != | < | <= | > | >=) sum | IS [NOT] (MISSING | type)
//                      | [NOT] BETWEEN sum AND sum | [NOT] IN ([sum, ...] | (sum, ...) | ?)]
//   sum        := primary [(+ | -) primary]
//   primary    := (term) | function(term, ...) | path | value
//   path       := name (.name | [index] | ['name'])*
//   value      := ? | 'text' | number | TRUE | FALSE | NULL | [value, ...] | <<value, ...>>
//                 | {'name': value, ...}
//
// It does not check which terms may stand where; ExpressionWriter does. Thread-compatible.
#ifndef RINGLEADER_MODEL_PARTIQL_TERM_PARSER_H_
#define RINGLEADER_MODEL_PARTIQL_TERM_PARSER_H_

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "model/partiql/statement.h"
#include "model/partiql/token_reader.h"

namespace ringleader::model::partiql {

class TermParser {
 public:
  // `tokens` outlives the parser.
  TermParser(TokenReader& tokens, std::vector<AttributeValue> parameters)
      : tokens_(tokens), parameters_(std::move(parameters)) {}

  absl::StatusOr<Term> ParseTerm() { return ParseJunction("OR", 0); }
  absl::StatusOr<Path> ParsePath();
  absl::StatusOr<std::string> ParseName();
  absl::StatusOr<AttributeValue> ParseValue(int level = 0);
  // Parses the value of an INSERT, whose attributes DynamoDB's messages each call "root".
  absl::StatusOr<AttributeValue> ParseItem();
  bool AtName() const;

  absl::Status CheckAllParametersUsed() const;

 private:
  // `level` is the number of constructs that enclose the one to be parsed.
  absl::StatusOr<Term> ParseJunction(absl::string_view operation, int level);
  absl::StatusOr<Term> ParseNegation(int level);
  absl::StatusOr<Term> ParseComparison(int level);
  absl::StatusOr<Term> ParseIs(Term subject);
  absl::StatusOr<Term> ParseBetween(Term subject, int level);
  absl::StatusOr<Term> ParseIn(Term subject, int level);
  absl::StatusOr<Term> ParseSum(int level);
  absl::StatusOr<Term> ParsePrimary(int level);
  absl::StatusOr<Path> ParsePathAfter(std::string name);
  absl::StatusOr<AttributeValue> ParseNumber();
  absl::StatusOr<AttributeValue> ParseMap(int level, bool is_item = false);
  absl::StatusOr<AttributeValue::List> ParseElements(absl::string_view closer, int level);
  absl::StatusOr<Term> ParseArguments(Term call, int level);
  // Returns an error if the statement ends after an operator.
  absl::Status CheckRightSide() const;
  absl::Status NoValue();

  TokenReader& tokens_;
  std::vector<AttributeValue> parameters_;
  size_t parameters_used_ = 0;
  std::string literal_path_ = "root";  // of the value that is being parsed, for messages
};

}  // namespace ringleader::model::partiql

#endif  // RINGLEADER_MODEL_PARTIQL_TERM_PARSER_H_

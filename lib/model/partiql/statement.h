// The syntax tree of a PartiQL statement in DynamoDB's dialect (docs/partiql.md), and its parser.
//
//   ASSIGN_OR_RETURN(Statement statement, ParseStatement("SELECT * FROM t WHERE id = ?", {id}));
//
// A parameter becomes a value of the tree and is never part of any text. Errors are
// ValidationErrors. Thread-safe.
#ifndef RINGLEADER_MODEL_PARTIQL_STATEMENT_H_
#define RINGLEADER_MODEL_PARTIQL_STATEMENT_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "model/attribute_value.h"
#include "model/expression/expression.h"

namespace ringleader::model::partiql {

inline constexpr size_t kStatementCharactersMax = 8192;
// Of parentheses, NOT, function calls and literals inside each other.
inline constexpr int kStatementLevelsMax = 64;
static_assert(kStatementLevelsMax > kLevelsMax, "a literal must be able to hold the deepest item");

// A path, a value, or an operation on other terms.
struct Term {
  Path path = {};
  std::optional<AttributeValue> value = std::nullopt;
  // An operator or a function as DynamoDB's expressions spell it: "AND", "<>", "begins_with". AND
  // and OR have two or more operands, none of which has the same operation.
  std::string operation = {};
  std::vector<Term> operands = {};
  std::string place = {};  // of a path or a function's name, for messages

  bool IsAttribute(absl::string_view name) const {
    return path.size() == 1 && path.front().name == name;
  }
};

struct Assignment {
  Path path;
  Term value;
};

struct Ordering {
  std::string attribute;
  bool descending = false;
};

enum class Returning : uint8_t { kNone, kAllOld, kModifiedOld, kAllNew, kModifiedNew };

struct Statement {
  enum class Kind : uint8_t { kSelect, kInsert, kUpdate, kDelete, kExists };

  Kind kind = Kind::kSelect;
  std::string table;
  std::string index;          // SELECT
  std::vector<Path> columns;  // SELECT; empty: all
  std::optional<Term> where;
  std::vector<Ordering> order;          // SELECT
  AttributeMap item;                    // INSERT
  std::vector<Assignment> assignments;  // UPDATE
  std::vector<Path> removals;           // UPDATE
  Returning returning = Returning::kNone;
  uint32_t checksum = 0;  // of the text and the parameters; ties a page token to its statement
};

// `parameters` has one value for each question mark, in order.
absl::StatusOr<Statement> ParseStatement(absl::string_view text,
                                         std::vector<AttributeValue> parameters);

}  // namespace ringleader::model::partiql

#endif  // RINGLEADER_MODEL_PARTIQL_STATEMENT_H_

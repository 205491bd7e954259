// SqlStatement is a statement of `ringctl sql`: DynamoDB's PartiQL, whose SELECT may also have
// COUNT(*) and LIMIT. Pure.
#ifndef RINGLEADER_CTL_TABLES_SQL_STATEMENT_H_
#define RINGLEADER_CTL_TABLES_SQL_STATEMENT_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "model/partiql/statement.h"

namespace ringleader::ctl {

struct SqlStatement {
  model::partiql::Statement partiql;  // a count is a `SELECT *`
  bool counts = false;
  uint64_t limit = UINT64_MAX;  // of the rows
};

absl::StatusOr<SqlStatement> ParseSqlStatement(std::string text,
                                               std::vector<model::AttributeValue> parameters);

// Returns a string with which the WHERE clause compares this attribute, if there is one.
std::optional<std::string> ComparedString(const model::partiql::Statement& statement,
                                          absl::string_view attribute);

// Returns the number of line ends before the first token.
size_t LinesBeforeStatement(absl::string_view text);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_TABLES_SQL_STATEMENT_H_

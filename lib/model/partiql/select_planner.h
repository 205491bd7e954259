// Chooses the reads of a SELECT; see plan.h. Thread-safe.
#ifndef RINGLEADER_MODEL_PARTIQL_SELECT_PLANNER_H_
#define RINGLEADER_MODEL_PARTIQL_SELECT_PLANNER_H_

#include "absl/status/status.h"
#include "model/partiql/plan.h"

namespace ringleader::model::partiql {

// Returns the index that the statement reads, or null.
const IndexSchema* FindStatementIndex(const Statement& statement, const TableSchema& schema);

// Fills in the operation, expressions, keys, direction and rows of `plan`.
absl::Status PlanSelect(const Statement& statement, const TableSchema& schema, Plan& plan);

}  // namespace ringleader::model::partiql

#endif  // RINGLEADER_MODEL_PARTIQL_SELECT_PLANNER_H_

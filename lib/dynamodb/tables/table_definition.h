// Turns the requests CreateTable and UpdateTable into those of the catalog, with DynamoDB's checks.
// Thread-safe.
#ifndef RINGLEADER_DYNAMODB_TABLES_TABLE_DEFINITION_H_
#define RINGLEADER_DYNAMODB_TABLES_TABLE_DEFINITION_H_

#include <cstdint>

#include "absl/status/statusor.h"
#include "dynamodb/request/shape.h"
#include "dynamodb/tables/key_schema.h"

namespace ringleader::dynamodb {

absl::StatusOr<meta::CreateTableRequest> PlanCreateTable(const Field& request);

// Returns the errors that do not depend on the table.
absl::Status CheckUpdateTable(const Field& request);
// Fills in the changes to `table`.
absl::Status PlanUpdateTable(const Field& request, const meta::Table& table, int64_t now_ms,
                             meta::UpdateTableRequest& update);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_DYNAMODB_TABLES_TABLE_DEFINITION_H_

// A Plan describes the item operations that execute one PartiQL statement.
//
//   statement                          operations
//   SELECT with whole keys             one Get for each key
//   SELECT with partition keys         one Query for each of them and each range of the sort key
//   any other SELECT                   one Scan
//   INSERT                             a Put if the item does not exist
//   UPDATE                             an Update if the item exists
//   DELETE                             a Delete
//   EXISTS                             a condition check, for a transaction
//
// Errors are ValidationErrors. Thread-safe.
#ifndef RINGLEADER_MODEL_PARTIQL_PLAN_H_
#define RINGLEADER_MODEL_PARTIQL_PLAN_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "model/item.h"
#include "model/partiql/expression_writer.h"
#include "model/partiql/row_selector.h"
#include "model/partiql/statement.h"
#include "model/table_schema.h"

namespace ringleader::model::partiql {

inline constexpr size_t kReadsMax = 100;  // of one SELECT

// The placeholder of Plan::sort_attribute.
inline constexpr absl::string_view kSortPlaceholder = "#sort";

// What one Query has beyond the common expressions.
struct QueryBounds {
  std::string sort_condition;  // a further key condition on kSortPlaceholder; may be empty
  std::optional<AttributeValue> last_sort_key;  // no item follows the one with this sort key
};

struct Plan {
  enum class Operation : uint8_t { kGet, kQuery, kScan, kPut, kUpdate, kDelete, kCheck };

  Operation operation = Operation::kScan;
  std::string table;
  std::string index;
  bool is_global_index = false;
  Expressions expressions;  // common to all operations
  // One element for each operation, in the order of the results. It is the item's key, or for a
  // Query the values of the key condition's remaining placeholders. A Scan has one empty element.
  std::vector<Item> keys;
  std::vector<QueryBounds> bounds;  // one for each Query
  std::string sort_attribute;
  Item item;  // of a Put
  bool backward = false;
  Returning returning = Returning::kNone;
  RowSelector rows;
  uint32_t checksum = 0;  // the statement's

  bool is_read() const { return operation <= Operation::kScan; }
};

// `schema` is that of the statement's table.
absl::StatusOr<Plan> PlanStatement(const Statement& statement, const TableSchema& schema);

// Refuses the statements that can be planned and that DynamoDB does not execute, so that an
// application which is developed here also runs there.
absl::Status CheckDynamoDbRestrictions(const Statement& statement, const TableSchema& schema);

}  // namespace ringleader::model::partiql

#endif  // RINGLEADER_MODEL_PARTIQL_PLAN_H_

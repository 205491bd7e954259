// RowSelector turns the items that nodes return into the rows of a SELECT. It applies the
// conditions that a request cannot carry: a Get has no filter, and a Query's filter may not name a
// key attribute. Immutable; thread-safe.
#ifndef RINGLEADER_MODEL_PARTIQL_ROW_SELECTOR_H_
#define RINGLEADER_MODEL_PARTIQL_ROW_SELECTOR_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "model/expression/condition.h"
#include "model/item.h"
#include "model/partiql/expression_writer.h"

namespace ringleader::model::partiql {

// Returns the name of a column in a row: the path from its last attribute name on, such as "b[0]"
// for a.b[0].
std::string ColumnName(const Path& column);

class RowSelector {
 public:
  // The default selector returns every item unchanged.
  RowSelector() = default;
  static absl::StatusOr<RowSelector> Make(const Conjunction& conditions, std::vector<Path> columns);

  // Returns nothing if the item fails a condition.
  std::optional<Item> Select(Item item) const;

  // Returns the top-level attributes that Select reads, or none if it needs the whole item.
  std::vector<std::string> AttributesRead() const;

 private:
  bool Accepts(const Item& item) const;

  std::unique_ptr<Placeholders> placeholders_;  // `condition_` points into them
  std::optional<Condition> condition_;
  std::vector<Path> columns_;  // empty: all
};

}  // namespace ringleader::model::partiql

#endif  // RINGLEADER_MODEL_PARTIQL_ROW_SELECTOR_H_

// The cells of `ringctl export --format csv`. A spreadsheet drops quotes, converts whatever looks
// like a number or a date, and rounds. The file therefore relies on neither:
//   1. A column has one type, and its title is the attribute's name, a colon and that type.
//   2. A cell that a spreadsheet would convert or run has a leading apostrophe.
//   3. A value that no cell can hold is `json:` and its DynamoDB JSON.
// Exported files are kept, so what these functions read may not change. Thread-safe.
#ifndef RINGLEADER_JOBS_FORMATS_CSV_EXPORT_H_
#define RINGLEADER_JOBS_FORMATS_CSV_EXPORT_H_

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "model/attribute_value.h"

namespace ringleader::records {

// As a key, it may begin a row of sums that somebody has added. An export guards it.
inline constexpr absl::string_view kTotalWord = "total";

struct ExportColumn {
  std::string name;
  model::AttributeType type = model::AttributeType::kString;

  // NOLINTNEXTLINE(modernize-use-nullptr)
  friend auto operator<=>(const ExportColumn&, const ExportColumn&) = default;
};

// Both append a cell with the quotes that it needs.
void AppendExportTitle(const ExportColumn& column, std::string& out);
void AppendExportCell(const model::AttributeValue& value, std::string& out);

// Both take a cell without its quotes. A title without a type gives nothing.
std::optional<ExportColumn> ColumnOfExportTitle(const std::string& title);
// An error names the cure.
absl::StatusOr<model::AttributeValue> ValueOfExportCell(const std::string& cell,
                                                        model::AttributeType type);

// Returns true if the text, after any apostrophes and spaces, begins like a formula.
bool BeginsLikeFormula(absl::string_view text);

}  // namespace ringleader::records

#endif  // RINGLEADER_JOBS_FORMATS_CSV_EXPORT_H_

// Splits CSV into rows and cells as in RFC 4180, with any delimiter and either line end.
#ifndef RINGLEADER_JOBS_FORMATS_CSV_ROW_H_
#define RINGLEADER_JOBS_FORMATS_CSV_ROW_H_

#include <optional>
#include <string>
#include <vector>

#include "jobs/formats/text_input.h"

namespace ringleader::records {

inline constexpr size_t kCsvColumnsMax = 16384;  // as in spreadsheets

struct Cell {
  std::string text;
  bool is_quoted = false;
  bool has_stray_quote = false;  // text follows its closing quote

  bool IsPadded() const;
};

// Returns the cells of a row without its line end, or nothing if a quote is still open. `trims`
// removes the spaces outside of quotes.
std::optional<std::vector<Cell>> SplitRow(absl::string_view row, char delimiter, bool trims);

struct CsvRow {
  std::vector<Cell> cells;
  size_t end = 0;  // the offset of its line end in the buffered text
};

// Buffers the row that begins at the offset `start`; its quoted cells may hold line breaks. Returns
// nothing if a quote is not closed, if the row ends beyond the offset `limit`, or if an error of
// the input cuts it off.
std::optional<CsvRow> BufferRow(TextInput& text, size_t start, char delimiter, bool trims,
                                size_t limit);

}  // namespace ringleader::records

#endif  // RINGLEADER_JOBS_FORMATS_CSV_ROW_H_

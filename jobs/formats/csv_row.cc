#include "jobs/formats/csv_row.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"

namespace ringleader::records {
namespace {

constexpr absl::string_view kPadding = " \t";

}  // namespace

bool Cell::IsPadded() const {
  return !is_quoted && absl::StripAsciiWhitespace(text).size() != text.size();
}

std::optional<std::vector<Cell>> SplitRow(absl::string_view row, char delimiter, bool trims) {
  std::vector<Cell> cells(1);
  bool is_quoted = false;
  for (size_t i = 0; i < row.size() && cells.size() <= kCsvColumnsMax; ++i) {
    const char letter = row[i];
    Cell& cell = cells.back();
    const bool is_at_start = cell.text.empty() && !cell.is_quoted;
    if (is_quoted && letter == '"' && i + 1 < row.size() && row[i + 1] == '"') {
      cell.text += row[++i];
    } else if (letter == '"' && (is_quoted || is_at_start)) {
      is_quoted = !is_quoted;
      cell.is_quoted = true;
    } else if (!is_quoted && letter == delimiter) {
      cells.emplace_back();
    } else if (!is_quoted && trims && (is_at_start || cell.is_quoted) &&
               absl::StrContains(kPadding, letter)) {
      continue;
    } else if (is_quoted || letter != '\r' || i + 1 < row.size()) {
      cell.has_stray_quote |= cell.is_quoted && !is_quoted && !absl::StrContains(" \t\r", letter);
      cell.text += letter;
    }
  }
  for (Cell& cell : cells) {
    if (trims && !cell.is_quoted) absl::StripAsciiWhitespace(&cell.text);
  }
  return is_quoted ? std::nullopt : std::optional(std::move(cells));
}

std::optional<CsvRow> BufferRow(TextInput& text, size_t start, char delimiter, bool trims,
                                size_t limit) {
  for (size_t line = start;;) {
    const size_t end = text.FindLineEnd(line, limit);
    const bool is_last = end == text.text().size();
    if (end > limit || (is_last && !text.status().ok())) return std::nullopt;
    // Only a line with an odd number of quotes can close a cell that an earlier line has opened.
    if (line == start || std::ranges::count(text.text().substr(line, end - line), '"') % 2 == 1) {
      if (auto cells = SplitRow(text.text().substr(start, end - start), delimiter, trims))
        return CsvRow{*std::move(cells), end};
    }
    if (is_last) return std::nullopt;
    line = end + 1;
  }
}

}  // namespace ringleader::records

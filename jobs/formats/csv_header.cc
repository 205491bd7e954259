#include "jobs/formats/csv_header.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/env/text_file.h"
#include "jobs/formats/csv_export.h"
#include "jobs/formats/csv_row.h"
#include "model/item_codec.h"

namespace ringleader::records {
namespace {

constexpr int kHeaderLinesSearched = 20;
constexpr absl::string_view kCsvDelimiters = ",;\t|";

// Takes the types out of titles such as "id (S)","price (N)", if every title has one.
void TakeTypesInBrackets(CsvHeader& header) {
  CsvHeader typed = header;
  for (CsvColumn& column : typed.columns) {
    std::string& name = column.name;
    if (name.empty()) continue;
    const size_t open = name.rfind(" (");
    if (open == std::string::npos || name.back() != ')' ||
        !model::TypeFromName(name.substr(open + 2, name.size() - open - 3),
                             &column.type.emplace())) {
      return;
    }
    name.resize(open);
  }
  header = std::move(typed);
}

void MatchLetterCase(const std::string& known, CsvHeader& header) {
  const auto is_like = [&known](const CsvColumn& column) {
    return absl::EqualsIgnoreCase(column.name, known);
  };
  if (header.Has(known) || std::ranges::count_if(header.columns, is_like) != 1) return;
  header.renamed.push_back(std::ranges::find_if(header.columns, is_like)->name = known);
}

// An export is known by the type in the title of its key. A column that somebody has added to it
// may have none.
std::optional<CsvHeader> AsExport(CsvHeader header, const std::string& key) {
  const bool has_plain_key = header.Has(key);
  for (CsvColumn& column : header.columns) {
    std::optional<ExportColumn> typed = ColumnOfExportTitle(column.title);
    if (!typed.has_value() && has_plain_key) return std::nullopt;
    if (typed.has_value()) column = {column.title, std::move(typed->name), typed->type};
  }
  MatchLetterCase(key, header);
  const auto found = std::ranges::find(header.columns, key, &CsvColumn::name);
  if (found == header.columns.end() || !found->type.has_value()) return std::nullopt;
  header.origin = CsvHeader::Origin::kExport;
  return header;
}

// Returns the header if the row is exactly what an earlier release has written: every name is
// quoted, and a formula has its apostrophe.
std::optional<CsvHeader> AsQuotedExport(absl::string_view row, const std::string& key) {
  CsvHeader header{.origin = CsvHeader::Origin::kQuotedExport};
  std::string written;
  for (const Cell& cell : SplitRow(row, ',', /*trims=*/false).value_or(std::vector<Cell>())) {
    std::string& name = header.columns.emplace_back(CsvColumn{cell.text, cell.text}).name;
    RemoveApostrophe(name);
    absl::StrAppend(&written, written.empty() ? "\"" : ",\"", BeginsLikeFormula(name) ? "'" : "",
                    absl::StrReplaceAll(name, {{"\"", "\"\""}}), "\"");
  }
  if (written != absl::StripSuffix(row, "\r") || !header.Has(key)) return std::nullopt;
  return header;
}

// A spreadsheet that does not know the byte order mark takes it and the quotes after it for the
// text of the first cell, and saves them so.
std::string TitleOf(const Cell& cell, char delimiter) {
  absl::string_view text = cell.text;
  if (!absl::ConsumePrefix(&text, kUtf8Mark)) return std::string(absl::StripAsciiWhitespace(text));
  const auto inner = SplitRow(text, delimiter, /*trims=*/true);
  return inner.has_value() && inner->size() == 1 ? inner->front().text : std::string(text);
}

// Returns the header that a row would be with one delimiter.
CsvHeader HeaderOfRow(absl::string_view row, char delimiter, bool has_mark,
                      const std::string& key) {
  CsvHeader header{.delimiter = delimiter};
  const auto cells = SplitRow(row, delimiter, /*trims=*/false).value_or(std::vector<Cell>());
  // Every delimiter has a space beside it.
  header.is_padded = cells.size() > 1 &&
                     std::ranges::adjacent_find(cells, [](const Cell& left, const Cell& right) {
                       return !(left.IsPadded() && left.text.back() == ' ') &&
                              !(right.IsPadded() && right.text.front() == ' ');
                     }) == cells.end();
  for (const Cell& cell : SplitRow(row, delimiter, /*trims=*/true).value_or(std::vector<Cell>())) {
    const std::string title = TitleOf(cell, delimiter);
    header.columns.push_back({title, title});
  }
  std::optional<CsvHeader> own = AsExport(header, key);
  if (!own.has_value() && has_mark && delimiter == ',') own = AsQuotedExport(row, key);
  if (own.has_value()) return *std::move(own);
  if (!header.Has(key)) TakeTypesInBrackets(header);
  MatchLetterCase(key, header);
  return header;
}

struct FoundHeader {
  CsvHeader header;
  size_t end = 0;  // the offset of its line end
};

// Returns the header if one of the delimiters makes the row at `start` name the partition key.
std::optional<FoundHeader> FindHeader(TextInput& text, size_t start, const ReadOptions& options) {
  if (options.partition_key.empty()) return std::nullopt;
  for (const char delimiter :
       options.csv_delimiter != 0 ? absl::string_view(&options.csv_delimiter, 1) : kCsvDelimiters) {
    const std::optional<CsvRow> row =
        BufferRow(text, start, delimiter, /*trims=*/true, options.record_bytes_max);
    if (!row.has_value()) continue;
    CsvHeader header = HeaderOfRow(text.text().substr(start, row->end - start), delimiter,
                                   text.has_byte_order_mark(), options.partition_key);
    if (header.Has(options.partition_key)) return FoundHeader{std::move(header), row->end};
  }
  return std::nullopt;
}

// Searches the first lines. Returns the offset of the header, and sets `found`.
size_t SearchHeader(TextInput& text, const ReadOptions& options,
                    std::optional<FoundHeader>& found) {
  size_t start = 0;
  for (int line = 0; line < kHeaderLinesSearched && start <= text.text().size(); ++line) {
    found = FindHeader(text, start, options);
    const size_t end = text.FindLineEnd(start, options.record_bytes_max);
    if (found.has_value() || end > options.record_bytes_max) break;
    start = end + 1;
  }
  return start;
}

}  // namespace

bool CsvHeader::Has(absl::string_view name) const {
  return std::ranges::any_of(columns, [name](const CsvColumn& each) { return each.name == name; });
}

void RemoveApostrophe(std::string& text) {
  if (text.starts_with('\'') && BeginsLikeFormula(text)) text.erase(0, 1);
}

std::optional<CsvHeader> TakeCsvHeader(TextInput& text, const ReadOptions& options) {
  // Excel may announce the delimiter in a line of its own.
  const size_t first_end = text.FindLineEnd(0, options.record_bytes_max);
  const size_t start =
      absl::StartsWith(text.text(), "sep=") && first_end < text.text().size() ? first_end + 1 : 0;
  std::optional<FoundHeader> found = FindHeader(text, start, options);
  if (!found.has_value()) return std::nullopt;
  CsvHeader& header = found->header;
  // In an export, a name in another letter case is another attribute.
  if (header.origin == CsvHeader::Origin::kOther) {
    for (const auto& [name, type] : options.column_types) MatchLetterCase(name, header);
    if (!options.value_column.empty()) MatchLetterCase(options.value_column, header);
  }
  if (header.origin != CsvHeader::Origin::kOther && !options.sort_key.empty())
    MatchLetterCase(options.sort_key, header);
  for (const std::string& name : header.renamed) {
    options.warn(text.line(), absl::StrCat("the header has '", name,
                                           "' in another letter case; it is read as that name"));
  }
  for (const std::string& name : options.expected_columns) {
    if (!header.Has(name))
      options.warn(text.line(), absl::StrCat("--type names the column '", model::Readable(name),
                                             "', which the header lacks"));
  }
  text.Skip(found->end + 1);
  return std::move(header);
}

// The delimiter is the first that gives the first row one cell for each column.
CsvHeader GivenCsvHeader(TextInput& text, const ReadOptions& options) {
  CsvHeader header{.delimiter = options.csv_delimiter != 0 ? options.csv_delimiter : ','};
  for (const std::string& name : options.csv_header) header.columns.push_back({name, name});
  if (options.csv_delimiter != 0) return header;
  for (const char delimiter : kCsvDelimiters) {
    const std::optional<CsvRow> row =
        BufferRow(text, 0, delimiter, options.trims_cells, options.record_bytes_max);
    if (!row.has_value() || row->cells.size() != header.columns.size()) continue;
    header.delimiter = delimiter;
    break;
  }
  return header;
}

bool SkipCsvTitle(TextInput& text, const ReadOptions& options) {
  if (absl::StartsWith(text.text(), "```")) return false;  // the closing fence would be an item
  std::optional<FoundHeader> found;
  const size_t start = SearchHeader(text, options, found);
  if (!found.has_value() || start == 0) return false;
  const CsvHeader& header = found->header;
  const auto columns = std::ssize(header.columns) -
                       std::ranges::count(header.columns, std::string(), &CsvColumn::name);
  int full_rows = 0;
  bool ends_blank = false;
  for (const absl::string_view row : absl::StrSplit(text.text().substr(0, start - 1), '\n')) {
    const auto cells = SplitRow(row, header.delimiter, /*trims=*/true);
    if (!cells.has_value()) return false;
    const auto filled =
        std::ranges::count_if(*cells, [](const Cell& cell) { return !cell.text.empty(); });
    if (filled >= columns) ++full_rows;
    ends_blank = filled == 0;
  }
  if (full_rows > (ends_blank ? 1 : 0)) return false;
  text.Skip(start);
  options.warn(text.line(), "the lines above this header are skipped as a title");
  return true;
}

std::string WhyNoCsvHeader(TextInput& text, const ReadOptions& options) {
  std::optional<FoundHeader> found;
  const size_t start = SearchHeader(text, options, found);
  if (found.has_value()) {
    const uint64_t number = text.line() + std::ranges::count(text.text().substr(0, start), '\n');
    return absl::StrCat("line ", number, " looks like a CSV header, but other lines are above it; ",
                        "--skip-lines ", number - 1, " ignores them");
  }
  const absl::string_view first = text.text().substr(0, text.text().find_first_of("\r\n"));
  return absl::StrCat("it is neither JSON objects nor CSV with a column named '",
                      options.partition_key, "'. It begins with '",
                      model::Readable(first.substr(0, 60)),
                      "'. If it is CSV without a header, name its columns with --columns");
}

}  // namespace ringleader::records

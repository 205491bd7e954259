#include "jobs/formats/csv.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "common/env/text_file.h"
#include "jobs/formats/csv_values.h"
#include "jobs/formats/json_outline.h"
#include "model/item_codec.h"

namespace ringleader::records {
namespace {

using model::AttributeType;
using model::AttributeValue;

constexpr size_t kCsvColumnsMax = 16384;
constexpr int kHeaderLinesSearched = 20;
constexpr absl::string_view kCsvDelimiters = ",;\t|";
constexpr absl::string_view kPadding = " \t";

struct Cell {
  std::string text;
  bool is_quoted = false;
  bool has_stray_quote = false;  // text follows its closing quote

  bool IsPadded() const {
    return !is_quoted && absl::StripAsciiWhitespace(text).size() != text.size();
  }
};

bool NeedsApostrophe(absl::string_view text) {
  const absl::string_view start =
      absl::StripLeadingAsciiWhitespace(absl::ClippedSubstr(text, text.find_first_not_of('\'')));
  return !start.empty() && absl::StrContains("=+-@", start[0]);
}

void RemoveApostrophe(std::string& text) {
  if (text.starts_with('\'') && NeedsApostrophe(text)) text.erase(0, 1);
}

// Returns the cells of a row without its line end, or nothing if a quote is still open. `trims`
// removes the spaces outside of quotes.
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

// The header that a row would be with one delimiter.
struct CsvHeader {
  std::vector<std::string> names;
  std::map<std::string, AttributeType> types;  // of a header such as "id (S)","price (N)"
  char delimiter = ',';
  bool is_padded = false;
  std::vector<std::string> renamed;  // the known columns whose names had another letter case
};

// Takes the types out of the names if every name has one.
void TakeColumnTypes(CsvHeader& header) {
  CsvHeader typed = header;
  for (std::string& name : typed.names) {
    if (name.empty()) continue;
    const size_t open = name.rfind(" (");
    AttributeType type = AttributeType::kString;
    if (open == std::string::npos || name.back() != ')' ||
        !model::TypeFromName(name.substr(open + 2, name.size() - open - 3), &type)) {
      return;
    }
    name.resize(open);
    typed.types[name] = type;
  }
  header = std::move(typed);
}

void MatchLetterCase(const std::string& known, CsvHeader& header) {
  const auto is_like = [&known](const std::string& name) {
    return absl::EqualsIgnoreCase(name, known);
  };
  if (std::ranges::count(header.names, known) > 0 ||
      std::ranges::count_if(header.names, is_like) != 1) {
    return;
  }
  std::string& name = *std::ranges::find_if(header.names, is_like);
  if (header.types.contains(name)) header.types[known] = header.types[name];
  header.renamed.push_back(name = known);
}

CsvHeader HeaderOfRow(const std::string& row, char delimiter, const ReadOptions& options) {
  CsvHeader header{.names = {}, .types = {}, .delimiter = delimiter, .renamed = {}};
  const auto cells = SplitRow(row, delimiter, /*trims=*/false).value_or(std::vector<Cell>());
  // Every delimiter has a space beside it.
  header.is_padded = cells.size() > 1 &&
                     std::ranges::adjacent_find(cells, [](const Cell& left, const Cell& right) {
                       return !(left.IsPadded() && left.text.back() == ' ') &&
                              !(right.IsPadded() && right.text.front() == ' ');
                     }) == cells.end();
  for (const Cell& cell : SplitRow(row, delimiter, /*trims=*/true).value_or(std::vector<Cell>()))
    header.names.emplace_back(absl::StripAsciiWhitespace(cell.text));
  if (std::ranges::count(header.names, options.partition_key) == 0) TakeColumnTypes(header);
  MatchLetterCase(options.partition_key, header);
  for (const auto& [name, type] : options.column_types) MatchLetterCase(name, header);
  return header;
}

// Returns the header if one of the delimiters makes the row name the partition key.
std::optional<CsvHeader> FindHeader(absl::string_view row, const ReadOptions& options) {
  const std::string text = model::IsUtf8(row) ? std::string(row) : FromWindows1252(row);
  for (const char delimiter :
       options.csv_delimiter != 0 ? absl::string_view(&options.csv_delimiter, 1) : kCsvDelimiters) {
    CsvHeader header = HeaderOfRow(text, delimiter, options);
    if (!options.partition_key.empty() &&
        std::ranges::count(header.names, options.partition_key) > 0)
      return header;
  }
  return std::nullopt;
}

// Returns the names if the row is exactly the header that an export of such a table writes.
std::optional<CsvHeader> HeaderOfExport(absl::string_view row, const ReadOptions& options) {
  CsvHeader header;
  std::string written;
  for (Cell& cell : SplitRow(row, ',', /*trims=*/false).value_or(std::vector<Cell>())) {
    RemoveApostrophe(cell.text);
    absl::StrAppend(&written, written.empty() ? "" : ",", CsvCell(cell.text));
    header.names.push_back(cell.text);
  }
  if (written != absl::StripSuffix(row, "\r") ||
      std::ranges::count(header.names, options.partition_key) == 0)
    return std::nullopt;
  for (const auto& [name, type] : options.column_types) MatchLetterCase(name, header);
  return header;
}

// Returns the first delimiter that gives the first row of a file one cell for each given column.
char DelimiterOfColumns(TextInput& text, const ReadOptions& options) {
  const size_t end = text.FindLineEnd(0, options.record_bytes_max);
  for (const char delimiter : kCsvDelimiters) {
    const auto cells = SplitRow(text.text().substr(0, end), delimiter, options.trims_cells);
    if (cells.has_value() && cells->size() == options.csv_header.size()) return delimiter;
  }
  return ',';
}

class CsvReader : public RecordReader {
 public:
  CsvReader(TextInput text, ReadOptions options)
      : text_(std::move(text)), options_(std::move(options)) {
    if (options_.csv_delimiter == 0) options_.csv_delimiter = DelimiterOfColumns(text_, options_);
  }

  absl::StatusOr<std::optional<Record>> Next() override {
    if (!std::exchange(has_begun_, true)) RETURN_IF_ERROR(CheckHeader());
    while (!text_.text().empty() || text_.Fill()) {
      const uint64_t line = text_.line();
      ASSIGN_OR_RETURN(std::vector<Cell> cells, TakeRow());
      for (Cell& cell : cells) {
        if (options_.is_own_export && cell.is_quoted) RemoveApostrophe(cell.text);
      }
      const auto is_blank = [this](const Cell& cell) {
        if (options_.is_own_export && cell.is_quoted) return cell.text.empty();
        return absl::StripAsciiWhitespace(cell.text).empty();
      };
      if (std::ranges::all_of(cells, is_blank)) continue;
      if (!RepeatsHeader(cells)) return Record{line, ItemOf(line, cells)};
      WarnOnce(line, "a row that repeats the names of the columns is skipped");
    }
    RETURN_IF_ERROR(text_.status());
    return std::nullopt;
  }

 private:
  absl::Status CheckHeader() const {
    std::set<absl::string_view> names;
    for (const std::string& name : options_.csv_header) {
      if (!name.empty() && !names.insert(name).second)
        return absl::InvalidArgumentError("two columns are named " + model::Readable(name));
    }
    return absl::OkStatus();
  }

  // Concatenated files repeat their header, each perhaps with a byte order mark.
  bool RepeatsHeader(const std::vector<Cell>& cells) const {
    const auto is_name = [](const Cell& cell, const std::string& name) {
      return absl::EqualsIgnoreCase(absl::StripPrefix(cell.text, kUtf8Mark), name);
    };
    return cells.size() > 1 && std::ranges::equal(cells, options_.csv_header, is_name);
  }

  absl::StatusOr<std::vector<Cell>> TakeRow() {
    for (size_t start = 0;;) {
      const size_t end = text_.FindLineEnd(start, options_.record_bytes_max);
      const bool is_last = end == text_.text().size();
      if (is_last) RETURN_IF_ERROR(text_.status());
      // Only a line with an odd number of quotes can close a cell that an earlier line has opened.
      const bool may_end =
          start == 0 || std::ranges::count(text_.text().substr(start, end - start), '"') % 2 == 1;
      auto cells =
          may_end && end <= options_.record_bytes_max
              ? SplitRow(text_.text().substr(0, end), options_.csv_delimiter, options_.trims_cells)
              : std::nullopt;
      if (cells.has_value()) {
        text_.Skip(end + 1);
        return *std::move(cells);
      }
      if (is_last || end > options_.record_bytes_max) {
        return absl::InvalidArgumentError(absl::StrCat("the row at line ", text_.line(),
                                                       " has an unclosed quote or exceeds ",
                                                       options_.record_bytes_max, " bytes"));
      }
      start = end + 1;
    }
  }

  void WarnOnce(uint64_t line, const std::string& message) {
    if (warnings_.insert(message).second) options_.warn(line, message);
  }

  // A spreadsheet keeps the prefix of a binary cell. Exports before release 0.11 have none.
  bool LooksBinary(const Cell& cell) const {
    const bool may_be = options_.is_own_export ? cell.text.ends_with('=')
                                               : absl::StartsWith(cell.text, kBinaryCellPrefix);
    return may_be && ValueOfCell(cell.text, AttributeType::kBinary).ok();
  }

  // An export quotes an empty string, and writes nothing for a missing attribute.
  bool IsMissing(size_t column, const Cell& cell) const {
    return cell.text.empty() &&
           !(options_.is_own_export && cell.is_quoted && column < options_.csv_header.size() &&
             !options_.column_types.contains(options_.csv_header[column]));
  }

  absl::StatusOr<AttributeValue> ValueOf(uint64_t line, const std::string& name, const Cell& cell) {
    const bool is_utf8 = model::IsUtf8(cell.text);
    if (!is_utf8) WarnOnce(line, "text that is not UTF-8 is read as Windows-1252");
    const auto known = options_.column_types.find(name);
    const AttributeType type =
        known == options_.column_types.end() ? AttributeType::kString : known->second;
    if (known == options_.column_types.end()) {
      if (options_.is_own_export && !cell.is_quoted) {
        if (std::optional<AttributeValue> bare = ValueOfBareCell(cell.text))
          return *std::move(bare);
      } else if (LooksBinary(cell)) {
        WarnOnce(line, absl::StrCat("the column '", model::Readable(name),
                                    "' looks like Base64, but is stored as text; `--type ",
                                    model::Readable(name), ":B` decodes it"));
      }
    }
    if (known == options_.column_types.end() && name == options_.expiry_attribute) {
      absl::StatusOr<AttributeValue> seconds = ValueOfCell(cell.text, AttributeType::kNumber);
      if (seconds.ok()) return seconds;
      WarnOnce(line, "an expiry time is not a number of seconds, so its item never expires");
    }
    if (type == AttributeType::kString && cell.IsPadded())
      WarnOnce(line, "the spaces around a value are kept; --trim removes them");
    if (name == options_.partition_key && absl::EqualsIgnoreCase(cell.text, "total"))
      WarnOnce(line, "a row of totals is imported like any other row");
    const std::string text = is_utf8 ? cell.text : FromWindows1252(cell.text);
    if (options_.notation == Notation::kPlain) return ValueOfCell(text, type);
    return ValueInEitherNotation(
        line, text, known == options_.column_types.end() ? std::nullopt : std::optional(type));
  }

  absl::StatusOr<AttributeValue> ValueInEitherNotation(uint64_t line, const std::string& text,
                                                       std::optional<AttributeType> type) {
    const bool is_forced = options_.notation == Notation::kDynamoDb;
    std::optional<AttributeValue> typed = ValueOfTypedCell(text, type);
    absl::StatusOr<AttributeValue> plain = ValueOfCell(text, type.value_or(AttributeType::kString));
    if (typed.has_value()) {
      // A string may hold any text, and an export writes plain JSON.
      if (is_forced || !plain.ok() || !(plain->is_string() || options_.is_own_export))
        return *std::move(typed);
      WarnOnce(line,
               "a cell looks like DynamoDB JSON, but is stored as it is written; "
               "`--notation dynamodb` or `--notation plain` forces either reading");
    } else if (plain.ok() && HasTypedPart(*plain)) {
      if (is_forced) return absl::InvalidArgumentError("the cell is only partly DynamoDB JSON");
      WarnOnce(line, "a cell is only partly DynamoDB JSON, so it is read as plain JSON");
    }
    return plain;
  }

  absl::StatusOr<model::Item> ItemOf(uint64_t line, const std::vector<Cell>& cells) {
    model::Item item;
    for (size_t i = 0; i < cells.size(); ++i) {
      if (IsMissing(i, cells[i])) continue;
      // Two such quotes would otherwise join all the rows between them into one cell.
      if (cells[i].has_stray_quote) {
        return absl::InvalidArgumentError(absl::StrCat(
            "column ", i + 1,
            " has text after its closing quote, so the row and any lines between "
            "the quotes are skipped; quote the whole cell and double each quote inside it"));
      }
      if (i == 0 && options_.csv_header[0].empty() &&
          std::ranges::all_of(cells[0].text, absl::ascii_isdigit)) {
        WarnOnce(line, "the first column has no name, and is skipped as a row number");
        continue;
      }
      if (i >= options_.csv_header.size() || options_.csv_header[i].empty()) {
        return absl::InvalidArgumentError(
            absl::StrCat("column ", i + 1, " has a value and no name"));
      }
      const std::string& name = options_.csv_header[i];
      absl::StatusOr<AttributeValue> value = ValueOf(line, name, cells[i]);
      if (!value.ok())
        return absl::InvalidArgumentError(
            absl::StrCat("column ", model::Readable(name), ": ", value.status().message()));
      item.Set(name, *std::move(value));
    }
    if (cells.size() < options_.csv_header.size() && !options_.csv_header[cells.size()].empty())
      WarnOnce(line,
               "a row has fewer cells than the header; it is imported without the last columns");
    return item;
  }

  TextInput text_;
  ReadOptions options_;
  bool has_begun_ = false;
  std::set<std::string> warnings_;
};

}  // namespace

bool TakeCsvHeader(TextInput& text, ReadOptions& options) {
  // Excel may announce the delimiter in a line of its own.
  const size_t first_end = text.FindLineEnd(0, options.record_bytes_max);
  const size_t start =
      absl::StartsWith(text.text(), "sep=") && first_end < text.text().size() ? first_end + 1 : 0;
  const size_t end = text.FindLineEnd(start, options.record_bytes_max);
  if (end > options.record_bytes_max) return false;
  const absl::string_view row = text.text().substr(start, end - start);
  std::optional<CsvHeader> header;
  if (text.has_byte_order_mark()) header = HeaderOfExport(row, options);
  options.is_own_export = header.has_value();
  if (!header.has_value()) header = FindHeader(row, options);
  if (!header.has_value()) return false;
  for (const std::string& name : header->renamed) {
    options.warn(text.line(), absl::StrCat("the header has '", name,
                                           "' in another letter case; it is read as that name"));
  }
  for (const std::string& name : options.expected_columns) {
    if (std::ranges::count(header->names, name) == 0)
      options.warn(text.line(), absl::StrCat("--type names the column '", model::Readable(name),
                                             "', which the header lacks"));
  }
  options.csv_header = std::move(header->names);
  options.csv_delimiter = header->delimiter;
  options.trims_cells |= header->is_padded;
  options.column_types.merge(header->types);
  text.Skip(end + 1);
  return true;
}

bool SkipCsvTitle(TextInput& text, const ReadOptions& options) {
  if (absl::StartsWith(text.text(), "```")) return false;  // the closing fence would be an item
  size_t start = 0;
  std::optional<CsvHeader> header;
  for (int line = 0; !header.has_value(); ++line) {
    if (line == kHeaderLinesSearched || start > text.text().size()) return false;
    const size_t end = text.FindLineEnd(start, options.record_bytes_max);
    if (end > options.record_bytes_max) return false;
    header = FindHeader(text.text().substr(start, end - start), options);
    if (!header.has_value()) start = end + 1;
  }
  if (start == 0) return false;
  const auto columns = std::ssize(header->names) - std::ranges::count(header->names, std::string());
  int full_rows = 0;
  bool ends_blank = false;
  for (const absl::string_view row : absl::StrSplit(text.text().substr(0, start - 1), '\n')) {
    const auto cells = SplitRow(row, header->delimiter, /*trims=*/true);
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
  size_t start = 0;
  for (int line = 0; line < kHeaderLinesSearched && start <= text.text().size(); ++line) {
    const size_t end = text.FindLineEnd(start, options.record_bytes_max);
    if (end > options.record_bytes_max) break;
    if (FindHeader(text.text().substr(start, end - start), options).has_value()) {
      const uint64_t number = text.line() + line;
      return absl::StrCat("line ", number,
                          " looks like a CSV header, but other lines are above it; ",
                          "--skip-lines ", number - 1, " ignores them");
    }
    start = end + 1;
  }
  const absl::string_view first = text.text().substr(0, text.text().find_first_of("\r\n"));
  return absl::StrCat("it is neither JSON objects nor CSV with a column named '",
                      options.partition_key, "'. It begins with '",
                      model::Readable(first.substr(0, 60)),
                      "'. If it is CSV without a header, name its columns with --columns");
}

std::unique_ptr<RecordReader> NewCsvReader(TextInput text, ReadOptions options) {
  return std::make_unique<CsvReader>(std::move(text), std::move(options));
}

std::string CsvCell(absl::string_view text) {
  return absl::StrCat(NeedsApostrophe(text) ? "\"'" : "\"",
                      absl::StrReplaceAll(text, {{"\"", "\"\""}}), "\"");
}

std::string CsvCell(const AttributeValue& value) {
  if (value.is_string()) return CsvCell(value.string());
  if (value.is_number()) return value.number().ToString();
  if (value.is_binary()) return absl::StrCat(kBinaryCellPrefix, absl::Base64Escape(value.binary()));
  if (value.type() == AttributeType::kNull) return "";
  if (value.type() == AttributeType::kBool) return value.boolean() ? "true" : "false";
  model::Item holder;
  holder.Set("v", value);
  std::string json;
  if (model::AppendPlainJson(holder, &json).ok())
    return CsvCell(FindMember(JsonMembers(json), "v"));
  json.clear();
  model::AppendJson(value, &json);
  return CsvCell(json);
}

}  // namespace ringleader::records

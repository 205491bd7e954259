#include "jobs/formats/csv.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/env/text_file.h"
#include "jobs/formats/csv_export.h"
#include "jobs/formats/csv_row.h"
#include "jobs/formats/csv_values.h"
#include "model/item_codec.h"

namespace ringleader::records {
namespace {

using model::AttributeType;
using model::AttributeValue;

class CsvReader : public RecordReader {
 public:
  CsvReader(TextInput text, CsvHeader header, ReadOptions options)
      : text_(std::move(text)), header_(std::move(header)), options_(std::move(options)) {}

  absl::StatusOr<std::optional<Record>> Next() override {
    if (!std::exchange(has_begun_, true)) RETURN_IF_ERROR(CheckHeader());
    while (!text_.text().empty() || text_.Fill()) {
      const uint64_t line = text_.line();
      const bool begins_file = SkipMark();
      ASSIGN_OR_RETURN(std::vector<Cell> cells, TakeRow());
      const auto is_blank = [this](const Cell& cell) {
        if (is_quoted_export() && cell.is_quoted) return cell.text.empty();
        return absl::StripAsciiWhitespace(cell.text).empty();
      };
      if (std::ranges::all_of(cells, is_blank)) continue;
      if (RepeatsHeader(cells, begins_file)) {
        WarnOnce(line, "a row that repeats the names of the columns is skipped");
        continue;
      }
      if (!begins_file || header_.origin == CsvHeader::Origin::kOther)
        return Record{line, ItemOf(line, cells)};
      return absl::InvalidArgumentError(absl::StrCat("an export with other columns begins at line ",
                                                     line, "; import each file by itself"));
    }
    RETURN_IF_ERROR(text_.status());
    return std::nullopt;
  }

 private:
  bool is_export() const { return header_.origin == CsvHeader::Origin::kExport; }
  bool is_quoted_export() const { return header_.origin == CsvHeader::Origin::kQuotedExport; }

  // An export has one column for each type of an attribute.
  absl::Status CheckHeader() const {
    std::set<ExportColumn> seen;
    for (const CsvColumn& column : header_.columns) {
      const auto type = is_export() ? column.type : std::nullopt;
      if (!column.name.empty() &&
          !seen.insert({column.name, type.value_or(AttributeType::kString)}).second)
        return absl::InvalidArgumentError("two columns are named " + model::Readable(column.name));
    }
    return absl::OkStatus();
  }

  // Returns true if the row has a byte order mark, as the header of a concatenated file may.
  bool SkipMark() {
    text_.FindLineEnd(0, kUtf8Mark.size());
    const bool has_mark = absl::StartsWith(text_.text(), kUtf8Mark);
    if (has_mark) text_.Skip(kUtf8Mark.size());
    return has_mark;
  }

  // An item of a quoted export may have the names of its attributes as its values.
  bool RepeatsHeader(const std::vector<Cell>& cells, bool begins_file) const {
    const auto is_title = [](const Cell& cell, const CsvColumn& column) {
      return absl::EqualsIgnoreCase(cell.text, column.title);
    };
    return (begins_file || (cells.size() > 1 && !is_quoted_export())) &&
           std::ranges::equal(cells, header_.columns, is_title);
  }

  absl::StatusOr<std::vector<Cell>> TakeRow() {
    std::optional<CsvRow> row =
        BufferRow(text_, 0, header_.delimiter, options_.trims_cells || header_.is_padded,
                  options_.record_bytes_max);
    if (row.has_value()) {
      text_.Skip(row->end + 1);
      return std::move(row->cells);
    }
    RETURN_IF_ERROR(text_.status());
    return absl::InvalidArgumentError(absl::StrCat("the row at line ", text_.line(),
                                                   " has an unclosed quote or exceeds ",
                                                   options_.record_bytes_max, " bytes"));
  }

  void WarnOnce(uint64_t line, const std::string& message) {
    if (warnings_.insert(message).second) options_.warn(line, message);
  }

  // The table's keys and the options come before the header.
  std::optional<AttributeType> TypeOf(const CsvColumn& column) const {
    const auto known = options_.column_types.find(column.name);
    return known == options_.column_types.end() ? column.type : known->second;
  }

  // A spreadsheet keeps the prefix of a binary cell. Exports before release 0.11 have none.
  bool LooksBinary(const Cell& cell) const {
    const bool may_be = is_quoted_export() ? cell.text.ends_with('=')
                                           : absl::StartsWith(cell.text, kBinaryCellPrefix);
    return may_be && ValueOfCell(cell.text, AttributeType::kBinary).ok();
  }

  // A quoted export quotes an empty string, and writes nothing for a missing attribute.
  bool IsMissing(size_t column, const Cell& cell) const {
    if (header_.origin == CsvHeader::Origin::kOther && !options_.value_column.empty() &&
        column < header_.columns.size() && header_.columns[column].name == options_.value_column)
      return false;
    return cell.text.empty() &&
           !(is_quoted_export() && cell.is_quoted && column < header_.columns.size() &&
             !TypeOf(header_.columns[column]).has_value());
  }

  // A quoted export that a spreadsheet has saved again looks like any other file.
  absl::Status CheckApostrophe(const CsvColumn& column, const Cell& cell) const {
    if (!options_.doubts_apostrophes || header_.origin != CsvHeader::Origin::kOther ||
        !cell.text.starts_with('\'') || !BeginsLikeFormula(cell.text) || column.type.has_value() ||
        std::ranges::count(options_.expected_columns, column.name) > 0) {
      return absl::OkStatus();
    }
    const std::string name = model::Readable(column.name);
    return absl::InvalidArgumentError(absl::StrCat(
        "its leading apostrophe may only guard the text from a spreadsheet. To remove it, add each "
        "column's type to the header, as in ",
        name, ":S; to keep it, add `--type ", name, ":S`"));
  }

  absl::StatusOr<AttributeValue> ValueOf(uint64_t line, const CsvColumn& column, const Cell& cell) {
    const std::string& name = column.name;
    const std::optional<AttributeType> type = TypeOf(column);
    // An export has guarded such text with an apostrophe.
    const bool is_guarded = is_export() && cell.text.starts_with('\'');
    if (type.value_or(AttributeType::kString) == AttributeType::kString && cell.IsPadded() &&
        !is_guarded)
      WarnOnce(line, "the spaces around a value are kept; --trim removes them");
    if (name == options_.partition_key && absl::EqualsIgnoreCase(cell.text, kTotalWord))
      WarnOnce(line, "a row of totals is imported like any other row");
    if (is_export() && type.has_value()) return ValueOfExportCell(cell.text, *type);
    RETURN_IF_ERROR(CheckApostrophe(column, cell));
    if (!type.has_value() && is_quoted_export() && !cell.is_quoted) {
      if (std::optional<AttributeValue> bare = ValueOfBareCell(cell.text)) return *std::move(bare);
    } else if (!type.has_value() && LooksBinary(cell)) {
      WarnOnce(line, absl::StrCat("the column '", model::Readable(name),
                                  "' looks like Base64, but is stored as text; `--type ",
                                  model::Readable(name), ":B` decodes it"));
    }
    // An export has quoted only text, and as a number such a time would delete its item.
    if (!type.has_value() && name == options_.expiry_attribute &&
        !(is_quoted_export() && cell.is_quoted)) {
      absl::StatusOr<AttributeValue> seconds = ValueOfCell(cell.text, AttributeType::kNumber);
      if (seconds.ok()) return seconds;
      WarnOnce(line, "an expiry time is not a number of seconds, so its item never expires");
    }
    if (is_export()) {
      WarnOnce(line, absl::StrCat("the column '", model::Readable(name),
                                  "' has no type, so it is stored as text; a title such as ",
                                  model::Readable(name), ":N gives it one"));
      return ValueOfExportCell(cell.text, AttributeType::kString);
    }
    if (options_.notation == Notation::kPlain)
      return ValueOfCell(cell.text, type.value_or(AttributeType::kString));
    return ValueInEitherNotation(line, cell.text, type);
  }

  absl::StatusOr<AttributeValue> ValueInEitherNotation(uint64_t line, const std::string& text,
                                                       std::optional<AttributeType> type) {
    const bool is_forced = options_.notation == Notation::kDynamoDb;
    if (is_forced && !type.has_value() && text == "[]") type = AttributeType::kList;
    if (is_forced && !type.has_value() && text == "{}") type = AttributeType::kMap;
    std::optional<AttributeValue> typed = ValueOfTypedCell(text, type);
    absl::StatusOr<AttributeValue> plain = ValueOfCell(text, type.value_or(AttributeType::kString));
    if (typed.has_value()) {
      // A string may hold any text, and an export writes plain JSON.
      if (is_forced || !plain.ok() || !(plain->is_string() || is_quoted_export()))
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

  absl::StatusOr<model::Item> ItemOf(uint64_t line, std::vector<Cell>& cells) {
    const std::vector<CsvColumn>& columns = header_.columns;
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
      if (i == 0 && columns[0].name.empty() &&
          std::ranges::all_of(cells[0].text, absl::ascii_isdigit)) {
        WarnOnce(line, "the first column has no name, and is skipped as a row number");
        continue;
      }
      if (i >= columns.size() || columns[i].name.empty()) {
        return absl::InvalidArgumentError(
            absl::StrCat("column ", i + 1, " has a value and no name"));
      }
      if (is_quoted_export() && cells[i].is_quoted) RemoveApostrophe(cells[i].text);
      absl::StatusOr<AttributeValue> value = ValueOf(line, columns[i], cells[i]);
      if (is_export() && item.Find(columns[i].name) != nullptr)
        value = absl::InvalidArgumentError("it has values of two types; empty one of the cells");
      if (!value.ok()) {
        return absl::InvalidArgumentError(absl::StrCat("column ", model::Readable(columns[i].name),
                                                       ": ", value.status().message()));
      }
      item.Set(columns[i].name, *std::move(value));
    }
    if (cells.size() < columns.size() && !columns[cells.size()].name.empty())
      WarnOnce(line,
               "a row has fewer cells than the header; it is imported without the last columns");
    return item;
  }

  TextInput text_;
  const CsvHeader header_;
  const ReadOptions options_;
  bool has_begun_ = false;
  std::set<std::string> warnings_;
};

}  // namespace

std::unique_ptr<RecordReader> NewCsvReader(TextInput text, CsvHeader header, ReadOptions options) {
  return std::make_unique<CsvReader>(std::move(text), std::move(header), std::move(options));
}

}  // namespace ringleader::records

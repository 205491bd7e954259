#include "jobs/records/csv.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "common/base/status.h"
#include "jobs/records/json_outline.h"
#include "model/item_codec.h"

namespace ringleader::records {
namespace {

using model::AttributeType;
using model::AttributeValue;

constexpr size_t kCsvColumnsMax = 16384;

// Returns the cells of a row without its line end, or nothing if a quote is still open.
std::optional<std::vector<std::string>> SplitRow(absl::string_view row, char delimiter) {
  std::vector<std::string> cells(1);
  bool is_quoted = false;
  bool is_at_start = true;
  for (size_t i = 0; i < row.size() && cells.size() <= kCsvColumnsMax; ++i) {
    const char letter = row[i];
    const bool was_at_start = std::exchange(is_at_start, false);
    if (is_quoted && letter == '"' && i + 1 < row.size() && row[i + 1] == '"') {
      cells.back() += row[++i];
    } else if (letter == '"' && (is_quoted || was_at_start)) {
      is_quoted = !is_quoted;
    } else if (!is_quoted && letter == delimiter) {
      cells.emplace_back();
      is_at_start = true;
    } else if (is_quoted || letter != '\r' || i + 1 < row.size()) {
      cells.back() += letter;
    }
  }
  return is_quoted ? std::nullopt : std::optional(std::move(cells));
}

absl::StatusOr<AttributeValue> ValueOfCell(const std::string& cell, AttributeType type) {
  const absl::string_view trimmed = absl::StripAsciiWhitespace(cell);
  std::string bytes;
  if (type == AttributeType::kString) return AttributeValue::String(cell);
  if (type == AttributeType::kNumber) {
    ASSIGN_OR_RETURN(const model::Decimal number, model::Decimal::Parse(trimmed));
    return AttributeValue::Number(number);
  }
  if (type == AttributeType::kBinary && absl::Base64Unescape(trimmed, &bytes))
    return AttributeValue::Binary(std::move(bytes));
  if (bool flag = false; type == AttributeType::kBool && absl::SimpleAtob(trimmed, &flag))
    return AttributeValue::Bool(flag);
  const absl::StatusOr<model::Item> holder =
      model::ItemFromPlainJson(absl::StrCat("{\"v\":", cell, "}"));
  if (holder.ok() && holder->size() == 1 && holder->begin()->value.type() == type)
    return holder->begin()->value;
  return absl::InvalidArgumentError(
      absl::StrCat("the cell is not of type ", model::TypeName(type)));
}

class CsvReader : public RecordReader {
 public:
  CsvReader(TextInput text, ReadOptions options)
      : text_(std::move(text)), options_(std::move(options)) {
    if (options_.csv_delimiter == 0) options_.csv_delimiter = ',';
  }

  absl::StatusOr<std::optional<Record>> Next() override {
    if (!std::exchange(has_begun_, true)) RETURN_IF_ERROR(CheckHeader());
    while (!text_.text().empty() || text_.Fill()) {
      const uint64_t line = text_.line();
      ASSIGN_OR_RETURN(const std::vector<std::string> cells, TakeRow());
      const auto is_blank = [](const std::string& cell) {
        return absl::StripAsciiWhitespace(cell).empty();
      };
      if (!std::ranges::all_of(cells, is_blank)) return Record{line, ItemOf(line, cells)};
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

  absl::StatusOr<std::vector<std::string>> TakeRow() {
    for (size_t start = 0;;) {
      const size_t end = text_.FindLineEnd(start, options_.record_bytes_max);
      const bool is_last = end == text_.text().size();
      if (is_last) RETURN_IF_ERROR(text_.status());
      // Only a line with an odd number of quotes can close a cell that an earlier line has opened.
      const bool may_end =
          start == 0 || std::ranges::count(text_.text().substr(start, end - start), '"') % 2 == 1;
      auto cells = may_end && end <= options_.record_bytes_max
                       ? SplitRow(text_.text().substr(0, end), options_.csv_delimiter)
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

  absl::StatusOr<model::Item> ItemOf(uint64_t line, const std::vector<std::string>& cells) {
    model::Item item;
    for (size_t i = 0; i < cells.size(); ++i) {
      if (cells[i].empty()) continue;
      if (i >= options_.csv_header.size() || options_.csv_header[i].empty()) {
        return absl::InvalidArgumentError(
            absl::StrCat("column ", i + 1, " has a value and no name"));
      }
      const std::string& name = options_.csv_header[i];
      const bool is_utf8 = model::IsUtf8(cells[i]);
      if (!is_utf8 && !std::exchange(has_warned_, true))
        options_.warn(line, "text that is not UTF-8 is read as Windows-1252");
      const auto type = options_.column_types.find(name);
      absl::StatusOr<AttributeValue> value =
          ValueOfCell(is_utf8 ? cells[i] : FromWindows1252(cells[i]),
                      type == options_.column_types.end() ? AttributeType::kString : type->second);
      if (!value.ok())
        return absl::InvalidArgumentError(
            absl::StrCat("column ", model::Readable(name), ": ", value.status().message()));
      item.Set(name, *std::move(value));
    }
    return item;
  }

  TextInput text_;
  ReadOptions options_;
  bool has_begun_ = false;
  bool has_warned_ = false;
};

}  // namespace

bool TakeCsvHeader(TextInput& text, ReadOptions& options) {
  // Excel may announce the delimiter in a line of its own.
  const size_t first_end = text.FindLineEnd(0, options.record_bytes_max);
  const size_t start =
      absl::StartsWith(text.text(), "sep=") && first_end < text.text().size() ? first_end + 1 : 0;
  const size_t end = text.FindLineEnd(start, options.record_bytes_max);
  const absl::string_view row = text.text().substr(start, end - start);
  const std::string header = model::IsUtf8(row) ? std::string(row) : FromWindows1252(row);
  for (const char delimiter :
       options.csv_delimiter != 0 ? std::string(1, options.csv_delimiter) : ",;\t|") {
    std::vector<std::string> names =
        SplitRow(header, delimiter).value_or(std::vector<std::string>());
    for (std::string& name : names) absl::StripAsciiWhitespace(&name);
    if (options.partition_key.empty() ||
        std::ranges::find(names, options.partition_key) == names.end())
      continue;
    options.csv_header = std::move(names);
    options.csv_delimiter = delimiter;
    text.Skip(end + 1);
    return true;
  }
  return false;
}

std::unique_ptr<RecordReader> NewCsvReader(TextInput text, ReadOptions options) {
  return std::make_unique<CsvReader>(std::move(text), std::move(options));
}

std::string CsvCell(absl::string_view text) {
  const absl::string_view start = absl::StripLeadingAsciiWhitespace(text);
  const bool is_formula = !start.empty() && absl::StrContains("=+-@", start[0]);
  return absl::StrCat(is_formula ? "\"'" : "\"", absl::StrReplaceAll(text, {{"\"", "\"\""}}), "\"");
}

std::string CsvCell(const AttributeValue& value) {
  if (value.is_string()) return CsvCell(value.string());
  if (value.is_number()) return value.number().ToString();
  if (value.is_binary()) return CsvCell(absl::Base64Escape(value.binary()));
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

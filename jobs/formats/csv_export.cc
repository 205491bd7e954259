#include "jobs/formats/csv_export.h"

#include <algorithm>
#include <array>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "jobs/formats/csv_values.h"
#include "jobs/formats/json_outline.h"
#include "model/json.h"

namespace ringleader::records {
namespace {

using model::AttributeType;
using model::AttributeValue;

constexpr absl::string_view kJsonCellPrefix = "json:";
// Excel cuts a cell at 32,767 characters. JSON that was cut is malformed, so the import notices.
constexpr size_t kPlainCellBytesMax = 32000;
// Excel saves a number as it shows it, which is with at most this many characters.
constexpr size_t kBareNumberBytesMax = 11;
constexpr size_t kCurrencyLettersMax = 3;

// Spreadsheets read these in the user's language. These are the words of the common ones.
constexpr auto kMonthStarts = std::to_array<absl::string_view>(
    {"jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec", "mär",
     "mrz", "mai", "okt", "dez", "ene", "abr", "ago", "dic", "fév", "avr", "jui", "aoû", "déc",
     "gen", "mag", "giu", "lug", "set", "ott", "fev", "out", "mrt", "maa", "mei", "maj"});
constexpr auto kBooleanWords = std::to_array<absl::string_view>(
    {"true", "false", "wahr", "falsch", "vrai", "faux", "verdadero", "verdadeiro", "vero", "falso",
     "waar", "onwaar", "sant", "falskt", "prawda", "pravda", "истина", "ложь"});

// Numbers, dates, times and amounts all have a digit. Other text is converted only if it is a
// boolean, an error such as #N/A, or a formula.
bool MayBeConverted(absl::string_view text) {
  if (text.empty() || absl::StartsWith(text, kJsonCellPrefix)) return true;
  const auto is_word = [text](absl::string_view word) {
    return absl::EqualsIgnoreCase(text, word);
  };
  const bool is_ascii = absl::ascii_isascii(text[0]);
  const bool is_full_width = absl::StartsWith(text, "\xef");  // also a byte order mark
  if ((is_ascii && !absl::ascii_isalpha(text[0])) || is_full_width || text.back() == ' ' ||
      is_word(kTotalWord) || std::ranges::any_of(kBooleanWords, is_word)) {
    return true;
  }
  if (std::ranges::none_of(text, absl::ascii_isdigit)) return false;
  const auto is_start = [text](absl::string_view month) {
    return absl::StartsWithIgnoreCase(text, month);
  };
  return !is_ascii || text.find_first_of(" $") <= kCurrencyLettersMax ||
         std::ranges::any_of(kMonthStarts, is_start);
}

// A spreadsheet drops or replaces control characters, apart from a line feed between other text.
bool FitsCell(absl::string_view text) {
  const auto is_lost = [](char letter) { return absl::ascii_iscntrl(letter) && letter != '\n'; };
  return text.size() <= kPlainCellBytesMax && std::ranges::none_of(text, is_lost) &&
         !absl::StartsWith(text, "\n") && !absl::EndsWith(text, "\n");
}

void AppendQuoted(absl::string_view prefix, absl::string_view text, std::string& out) {
  absl::StrAppend(&out, "\"", prefix, absl::StrReplaceAll(text, {{"\"", "\"\""}}), "\"");
}

void AppendJsonCell(const AttributeValue& value, std::string& out) {
  std::string json;
  model::AppendJson(value, &json);
  AppendQuoted(kJsonCellPrefix, json, out);
}

// A smaller number would be saved with an exponent, and rounded.
void AppendNumberCell(const std::string& digits, std::string& out) {
  const bool is_kept = digits.size() <= kBareNumberBytesMax && !absl::StrContains(digits, "0.0000");
  absl::StrAppend(&out, is_kept ? "" : "'", digits);
}

void AppendDocumentCell(const AttributeValue& value, std::string& out) {
  model::Item holder;
  holder.Set("v", value);
  std::string json;
  if (!model::AppendPlainJson(holder, &json).ok()) return AppendJsonCell(value, out);
  AppendQuoted("", FindMember(JsonMembers(json), "v"), out);
}

absl::string_view CureOfCell(AttributeType type) {
  if (type == AttributeType::kNumber)
    return "write all its digits and a decimal point, as in 1234.5";
  if (type == AttributeType::kBool) return "write true or false";
  if (type == AttributeType::kNull) return "write true, or leave it empty";
  if (type == AttributeType::kBinary) return "write base64: and the value in Base64";
  return "write it as JSON with straight quotes, or export the table as JSON if a spreadsheet has "
         "cut it off";
}

}  // namespace

void AppendExportCell(const AttributeValue& value, std::string& out) {
  if (value.is_string()) {
    if (!FitsCell(value.string())) return AppendJsonCell(value, out);
    return AppendQuoted(MayBeConverted(value.string()) ? "'" : "", value.string(), out);
  }
  if (value.is_number()) return AppendNumberCell(value.number().ToString(), out);
  if (value.is_binary()) {
    const std::string text = absl::Base64Escape(value.binary());
    if (!FitsCell(text)) return AppendJsonCell(value, out);
    return absl::StrAppend(&out, kBinaryCellPrefix, text);
  }
  if (value.type() == AttributeType::kNull) return absl::StrAppend(&out, "true");
  if (value.type() == AttributeType::kBool)
    return absl::StrAppend(&out, value.boolean() ? "true" : "false");
  AppendDocumentCell(value, out);
}

void AppendExportTitle(const ExportColumn& column, std::string& out) {
  AppendExportCell(
      AttributeValue::String(absl::StrCat(column.name, ":", model::TypeName(column.type))), out);
}

absl::StatusOr<AttributeValue> ValueOfExportCell(const std::string& cell, AttributeType type) {
  absl::string_view text = cell;
  absl::StatusOr<AttributeValue> value;
  if (absl::StartsWith(text, absl::StrCat(kJsonCellPrefix, "{"))) {
    value = model::ValueFromJson(text.substr(kJsonCellPrefix.size()));
    if (value.ok() && value->type() == type) return value;
    return absl::InvalidArgumentError(absl::StrCat(
        "the cell begins with json: but holds no DynamoDB JSON of type ", model::TypeName(type),
        "; correct it, or export the table as JSON if a spreadsheet has cut it off"));
  }
  // An export writes no exponent, so 1.23457E+11 is a number that a spreadsheet has rounded.
  const bool is_guarded = absl::ConsumePrefix(&text, "'");
  if (type == AttributeType::kNumber && !is_guarded && absl::StrContains(text, "E+")) {
    return absl::InvalidArgumentError(
        "a spreadsheet may have rounded the number; write all its digits after an apostrophe");
  }
  value = ValueOfCell(std::string(text), type);
  if (value.ok()) return value;
  return absl::InvalidArgumentError(
      absl::StrCat("the cell is not of type ", model::TypeName(type), "; ", CureOfCell(type)));
}

std::optional<ExportColumn> ColumnOfExportTitle(const std::string& title) {
  const absl::StatusOr<AttributeValue> text = ValueOfExportCell(title, AttributeType::kString);
  const size_t colon = text.ok() ? text->string().rfind(':') : std::string::npos;
  ExportColumn column;
  if (colon == std::string::npos ||
      !model::TypeFromName(absl::AsciiStrToUpper(text->string().substr(colon + 1)), &column.type)) {
    return std::nullopt;
  }
  column.name = text->string().substr(0, colon);
  return column;
}

bool BeginsLikeFormula(absl::string_view text) {
  const absl::string_view start =
      absl::StripLeadingAsciiWhitespace(absl::ClippedSubstr(text, text.find_first_not_of('\'')));
  return !start.empty() && absl::StrContains("=+-@", start[0]);
}

}  // namespace ringleader::records

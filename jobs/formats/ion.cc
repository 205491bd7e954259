#include "jobs/formats/ion.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/numeric/int128.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "model/item_codec.h"

namespace ringleader::records {
namespace {

constexpr absl::string_view kIonVersionMarker = "$ion_1_0";
constexpr absl::string_view kIonSymbolTable = "$ion_symbol_table";
constexpr size_t kIonProbedBytes = 4096;
// An item lies in an envelope of up to two structs, and a set is written as a list.
constexpr int kIonLevelsMax = model::kLevelsMax + 4;

absl::Status MalformedIon(absl::string_view why) {
  return absl::InvalidArgumentError(absl::StrCat("malformed Ion: ", why));
}

void AppendCodePoint(uint32_t point, std::string& out) {
  const int more = point < 0x80 ? 0 : point < 0x800 ? 1 : point < 0x10000 ? 2 : 3;
  out += static_cast<char>(more == 0 ? point : (0xff80U >> more) | (point >> (6 * more)));
  for (int i = more - 1; i >= 0; --i) out += static_cast<char>(0x80 | ((point >> (6 * i)) & 0x3f));
}

absl::StatusOr<model::AttributeValue> IonSetOf(absl::string_view annotation,
                                               const model::AttributeValue& list) {
  const absl::Status mismatch = MalformedIon(absl::StrCat(annotation, " has a wrong element"));
  if (!list.is_list()) return mismatch;
  std::vector<std::string> texts;
  std::vector<model::Decimal> numbers;
  for (const model::AttributeValue& element : list.list()) {
    if (annotation.substr(annotation.size() - 2, 1) != model::TypeName(element.type()))
      return mismatch;
    element.is_number() ? numbers.push_back(element.number()) : texts.push_back(element.bytes());
  }
  if (absl::EndsWith(annotation, "NS")) return model::AttributeValue::NumberSet(std::move(numbers));
  if (absl::EndsWith(annotation, "SS")) return model::AttributeValue::StringSet(std::move(texts));
  return model::AttributeValue::BinarySet(std::move(texts));
}

// Returns nothing unless the word is an integer of up to 128 bits such as 0x1F or -0b11.
std::optional<std::string> DigitsOfRadixInteger(absl::string_view word) {
  const bool is_negative = absl::ConsumePrefix(&word, "-");
  const int bits = absl::StartsWithIgnoreCase(word, "0x") ? 4 : 1;
  if (word.size() < 3 || (bits == 1 && !absl::StartsWithIgnoreCase(word, "0b")))
    return std::nullopt;
  absl::uint128 value = 0;
  for (const char letter : word.substr(2)) {
    const size_t digit = absl::string_view("0123456789abcdef").find(absl::ascii_tolower(letter));
    if ((digit >> bits) != 0 || (value >> (128 - bits)) != 0) return std::nullopt;
    value = value << bits | digit;
  }
  return absl::StrFormat("%s%u", is_negative ? "-" : "", value);
}

// The text of the symbols $1 to $9. A local symbol table continues with $10.
const std::vector<std::string>& IonSystemSymbols() {
  static const auto* const kSymbols = new std::vector<std::string>{
      "$ion",    "$ion_1_0", "$ion_symbol_table",       "name", "version", "imports",
      "symbols", "max_id",   "$ion_shared_symbol_table"};
  return *kSymbols;
}

// Parses one value. Its result is final only if it has not reached the end of the text.
class IonParser {
 public:
  // `symbols` is the local symbol table, which a version marker empties.
  IonParser(absl::string_view text, std::vector<std::string>& symbols)
      : rest_(text), symbols_(symbols) {}

  size_t bytes_left() const { return rest_.size(); }
  // Returns an error if well-formed Ion had no DynamoDB type. Parsing goes on, to find its end.
  const absl::Status& misfit() const { return misfit_; }
  bool is_symbol_table() const { return is_symbol_table_; }

  // Skips white space, comments and version markers.
  void SkipToRecord() {
    while (Consume(kIonVersionMarker)) symbols_.clear();
  }

  // Returns true for a beginning that JSON and CSV cannot have.
  bool StartsRecord() {
    if (Consume(kIonVersionMarker) || Consume(kIonSymbolTable)) return true;
    return Consume("{") && (Consume("Item") || Consume("Record")) && Consume(":");
  }

  absl::StatusOr<model::AttributeValue> Value(int level) {
    if (level > kIonLevelsMax) return model::NestedTooDeeply();
    if (Consume("{{")) return Blob();
    if (Consume("{")) return Struct(level);
    if (Consume("[")) return List(level);
    const bool is_string = absl::StartsWith(rest_, "\"") || absl::StartsWith(rest_, "'''");
    const bool is_quoted = absl::StartsWith(rest_, "'");
    ASSIGN_OR_RETURN(std::string text, Text());
    if (is_string) return model::AttributeValue::String(std::move(text));
    if (!Consume("::")) {
      if (is_symbol_table_) return model::AttributeValue::String(std::move(text));
      return Fitting(Scalar(is_quoted || was_symbol_id_ ? absl::StrCat("'", text, "'") : text));
    }
    is_symbol_table_ |= level == 0 && text == kIonSymbolTable;
    ASSIGN_OR_RETURN(model::AttributeValue annotated, Value(level + 1));
    if (is_symbol_table_) return annotated;
    if (text == "$dynamodb_SS" || text == "$dynamodb_NS" || text == "$dynamodb_BS")
      return Fitting(IonSetOf(text, annotated));
    return Fitting(
        MalformedIon("DynamoDB has no annotation " + model::Readable(text.substr(0, 50))));
  }

 private:
  model::AttributeValue Fitting(absl::StatusOr<model::AttributeValue> value) {
    misfit_.Update(value.status());
    return std::move(value).value_or(model::AttributeValue::Null());
  }

  // Replaces a symbol's id, such as $10, by its text.
  void ResolveSymbol(std::string& word) {
    was_symbol_id_ = word.size() > 1 && word[0] == '$' &&
                     std::all_of(word.begin() + 1, word.end(), absl::ascii_isdigit);
    if (!was_symbol_id_) return;
    const std::vector<std::string>& system = IonSystemSymbols();
    size_t id = 0;
    if (!absl::SimpleAtoi(word.substr(1), &id) || id == 0 || id > system.size() + symbols_.size())
      return misfit_.Update(MalformedIon("no symbol table defines " + word.substr(0, 50)));
    const std::string& text =
        id <= system.size() ? system[id - 1] : symbols_[id - system.size() - 1];
    if ((symbol_bytes_ += text.size()) > model::kJsonBytesMax)
      return misfit_.Update(MalformedIon("the symbols of a record are too long"));
    word = text;
  }

  void SkipPast(absl::string_view end) {
    const size_t at = rest_.find(end);
    rest_.remove_prefix(at == absl::string_view::npos ? rest_.size() : at + end.size());
  }

  bool Consume(absl::string_view token) {
    while (true) {
      rest_ = absl::StripLeadingAsciiWhitespace(rest_);
      if (!absl::StartsWith(rest_, "//") && !absl::StartsWith(rest_, "/*")) break;
      if (absl::ConsumePrefix(&rest_, "/*")) {
        SkipPast("*/");
      } else {
        rest_ = absl::ClippedSubstr(rest_, rest_.find_first_of("\r\n"));
      }
    }
    return absl::ConsumePrefix(&rest_, token);
  }

  static absl::StatusOr<model::AttributeValue> Scalar(const std::string& word) {
    if (word == "true" || word == "false") return model::AttributeValue::Bool(word == "true");
    if (word == "null" || absl::StartsWith(word, "null.")) return model::AttributeValue::Null();
    const std::string digits = absl::StrReplaceAll(word, {{"_", ""}});
    const absl::StatusOr<model::Decimal> number =
        model::Decimal::Parse(DigitsOfRadixInteger(digits).value_or(
            absl::StrReplaceAll(digits, {{"d", "e"}, {"D", "e"}})));
    if (number.ok() && word[0] != '_') return model::AttributeValue::Number(*number);
    return absl::InvalidArgumentError(
        absl::StrCat("the Ion value ", model::Readable(word.substr(0, 50)),
                     " is not a string or a number that DynamoDB can store"));
  }

  absl::StatusOr<uint32_t> HexDigits(size_t count) {
    const absl::string_view digits = rest_.substr(0, count);
    rest_.remove_prefix(digits.size());
    uint32_t point = 0;
    if (digits.size() == count && std::ranges::all_of(digits, absl::ascii_isxdigit) &&
        absl::SimpleHexAtoi(digits, &point) && point <= 0x10ffff) {
      return point;
    }
    return MalformedIon("a string has an invalid escape");
  }

  // Returns each of the line ends CR LF, CR and LF as LF.
  char TakeLetter() {
    const char letter = rest_[0];
    rest_.remove_prefix(absl::StartsWith(rest_, "\r\n") ? 2 : 1);
    return letter == '\r' ? '\n' : letter;
  }

  absl::Status Escape(std::string& out) {
    constexpr absl::string_view kLetters = "0abtnfrv?\"'/\\";
    constexpr absl::string_view kMeanings("\0\a\b\t\n\f\r\v?\"'/\\", kLetters.size());
    if (rest_.empty()) return MalformedIon("a string does not end");
    const char letter = TakeLetter();
    if (letter == '\n') return absl::OkStatus();
    if (const size_t at = kLetters.find(letter); at != absl::string_view::npos) {
      out += kMeanings[at];
      return absl::OkStatus();
    }
    ASSIGN_OR_RETURN(uint32_t point, HexDigits(letter == 'x'   ? 2
                                               : letter == 'u' ? 4
                                               : letter == 'U' ? 8
                                                               : 0));
    if (point >> 10 == 0x36 && absl::ConsumePrefix(&rest_, "\\u")) {
      ASSIGN_OR_RETURN(const uint32_t low, HexDigits(4));
      if (low >> 10 == 0x37) point = 0x10000 + ((point & 0x3ff) << 10) + (low & 0x3ff);
    }
    AppendCodePoint(point, out);
    return absl::OkStatus();
  }

  absl::Status Quoted(absl::string_view quote, std::string& out) {
    while (!absl::ConsumePrefix(&rest_, quote)) {
      if (rest_.empty() || ((rest_[0] == '\n' || rest_[0] == '\r') && quote.size() == 1))
        return MalformedIon("a string does not end");
      const char letter = TakeLetter();
      if (letter == '\\') {
        RETURN_IF_ERROR(Escape(out));
      } else {
        out += letter;
      }
    }
    return model::IsUtf8(out) ? absl::OkStatus() : MalformedIon("a string is not valid UTF-8");
  }

  // Reads a string, a quoted symbol, or a bare word or number.
  absl::StatusOr<std::string> Text() {
    std::string text;
    if (Consume("'''")) {
      do {
        RETURN_IF_ERROR(Quoted("'''", text));
      } while (Consume("'''"));
    } else if (const absl::string_view quote = rest_.substr(0, 1); Consume("\"") || Consume("'")) {
      RETURN_IF_ERROR(Quoted(quote, text));
    } else {
      const bool is_time = rest_.size() > 4 && absl::ascii_isdigit(rest_[0]) &&
                           absl::ascii_isdigit(rest_[3]) && rest_[4] == '-';
      const auto* end = std::ranges::find_if_not(rest_, [is_time](char letter) {
        return absl::ascii_isalnum(letter) || (is_time && letter == ':') ||
               absl::StrContains("$_.+-", letter);
      });
      text.assign(rest_.begin(), end);
      rest_.remove_prefix(text.size());
      if (text.empty()) return MalformedIon("a value or a name is missing");
      ResolveSymbol(text);
    }
    return text;
  }

  absl::StatusOr<model::AttributeValue> Blob() {
    const absl::string_view encoded = rest_.substr(0, rest_.find('}'));
    rest_.remove_prefix(encoded.size());
    std::string bytes;
    if (!absl::ConsumePrefix(&rest_, "}}")) return MalformedIon("a blob does not end");
    if (!absl::Base64Unescape(encoded, &bytes))
      return Fitting(MalformedIon("a blob is not Base64"));
    return model::AttributeValue::Binary(std::move(bytes));
  }

  absl::StatusOr<model::AttributeValue> List(int level) {
    model::AttributeValue::List elements;
    for (bool has_comma = true; !Consume("]"); has_comma = Consume(",")) {
      if (!has_comma) return MalformedIon("a list lacks a comma or its end");
      ASSIGN_OR_RETURN(elements.emplace_back(), Value(level + 1));
    }
    return model::AttributeValue::FromList(std::move(elements));
  }

  absl::StatusOr<model::AttributeValue> Struct(int level) {
    std::vector<model::Attribute> fields;
    for (bool has_comma = true; !Consume("}"); has_comma = Consume(",")) {
      if (!has_comma) return MalformedIon("a struct lacks a comma or its end");
      model::Attribute& field = fields.emplace_back();
      ASSIGN_OR_RETURN(field.name, Text());
      if (!Consume(":")) return MalformedIon("a field lacks its colon");
      ASSIGN_OR_RETURN(field.value, Value(level + 1));
    }
    auto map = model::AttributeMap::FromUnsorted(std::move(fields));
    return map.ok() ? model::AttributeValue::FromMap(*std::move(map)) : Fitting(map.status());
  }

  absl::string_view rest_;
  std::vector<std::string>& symbols_;
  size_t symbol_bytes_ = 0;
  absl::Status misfit_;
  bool is_symbol_table_ = false;
  bool was_symbol_id_ = false;  // the last bare word
};

Record RecordOfIon(uint64_t line, absl::StatusOr<model::AttributeValue> value) {
  if (!value.ok()) return {line, value.status()};
  const auto member = [](model::AttributeValue* holder, absl::string_view name) {
    model::AttributeValue* found =
        holder != nullptr && holder->is_map() ? holder->map().FindMutable(name) : nullptr;
    return found != nullptr && found->is_map() ? found : nullptr;
  };
  model::AttributeValue* const change = member(&*value, "Record");
  for (model::AttributeValue* item : {member(&*value, "Item"), member(change, "NewImage")}) {
    if (item != nullptr) return {line, std::move(item->map())};
  }
  if (model::AttributeValue* key = member(change, "Keys"))
    return {line, std::move(key->map()), /*deletes=*/true};
  return {line, MalformedIon("a record is not of the form {Item:{...}}")};
}

class IonReader : public RecordReader {
 public:
  IonReader(TextInput text, size_t bytes_max) : text_(std::move(text)), bytes_max_(bytes_max) {}

  // The parser sees whole lines, so that no token is cut. A longer record doubles their number.
  absl::StatusOr<std::optional<Record>> Next() override {
    for (size_t from = 0; text_.SkipSpace();) {
      const size_t end = text_.FindLineEnd(from, bytes_max_);
      if (end > bytes_max_) {
        return absl::InvalidArgumentError(absl::StrCat("the Ion record at line ", text_.line(),
                                                       " exceeds the limit of ", bytes_max_,
                                                       " bytes"));
      }
      const bool is_last = end == text_.text().size();
      if (is_last) RETURN_IF_ERROR(text_.status());
      const absl::string_view lines = text_.text().substr(0, end + 1);
      IonParser parser(lines, symbols_);
      parser.SkipToRecord();
      const size_t start = lines.size() - parser.bytes_left();
      if (is_last && start == lines.size()) break;
      absl::StatusOr<model::AttributeValue> value = parser.Value(0);
      if (!value.ok() && parser.bytes_left() == 0 && !is_last) {
        while (text_.text().size() < 2 * lines.size() && text_.Fill()) {
        }
        const size_t wanted = std::min({2 * end, text_.text().size(), (end + bytes_max_) / 2});
        from = std::max(lines.size(), wanted);
        continue;
      }
      const size_t length = lines.size() - parser.bytes_left() - start;
      text_.Skip(start);
      const uint64_t line = text_.line();
      value.ok() && value->is_map() ? text_.Skip(length) : text_.SkipLine();
      if (!parser.misfit().ok()) value = parser.misfit();
      if (!parser.is_symbol_table()) return RecordOfIon(line, std::move(value));
      RETURN_IF_ERROR(Annotate(value.ok() ? TakeSymbols(*value) : value.status(),
                               absl::StrCat("the symbol table at line ", line)));
      from = 0;
    }
    RETURN_IF_ERROR(text_.status());
    return std::nullopt;
  }

 private:
  absl::Status TakeSymbols(const model::AttributeValue& table) {
    if (!table.is_map()) return MalformedIon("it is not a struct");
    const model::AttributeValue* const imports = table.map().Find("imports");
    if (imports != nullptr && imports->is_list() && !imports->list().empty())
      return absl::InvalidArgumentError("shared symbol tables are not supported");
    if (imports == nullptr || !imports->is_string() || imports->string() != kIonSymbolTable)
      symbols_.clear();
    if (symbols_.empty()) symbol_bytes_ = 0;
    const model::AttributeValue* const listed = table.map().Find("symbols");
    if (listed == nullptr || !listed->is_list()) return absl::OkStatus();
    for (const model::AttributeValue& symbol : listed->list()) {
      if (!symbol.is_string()) return MalformedIon("a symbol is not a string");
      symbol_bytes_ += sizeof(std::string) + symbols_.emplace_back(symbol.string()).size();
      if (symbol_bytes_ > bytes_max_) return absl::InvalidArgumentError("it is too large");
    }
    return absl::OkStatus();
  }

  TextInput text_;
  const size_t bytes_max_;
  std::vector<std::string> symbols_;
  size_t symbol_bytes_ = 0;
};

}  // namespace

bool StartsIon(TextInput& text) {
  std::vector<std::string> symbols;
  // The text is read in whole lines, and only as far as needed, because it may come from a pipe.
  for (size_t end = 0;; ++end) {
    end = text.FindLineEnd(end, kIonProbedBytes);
    IonParser parser(text.text().substr(0, std::min(end, kIonProbedBytes)), symbols);
    if (parser.StartsRecord()) return true;
    if (parser.bytes_left() > 0 || end >= std::min(text.text().size(), kIonProbedBytes))
      return false;
  }
}

std::unique_ptr<RecordReader> NewIonReader(TextInput text, ReadOptions options) {
  return std::make_unique<IonReader>(std::move(text), options.record_bytes_max);
}

}  // namespace ringleader::records

#include "model/partiql/term_parser.h"

#include <array>
#include <cstdint>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "model/error.h"
#include "model/item.h"
#include "model/partiql/statement_error.h"

namespace ringleader::model::partiql {
namespace {

using TokenKind = TokenReader::Kind;

// These words need double quotes to be names.
constexpr std::array<absl::string_view, 22> kStatementKeywords = {
    "AND",   "BETWEEN", "FALSE",     "FROM",   "IN",    "IS",   "MISSING", "NOT",
    "NULL",  "REMOVE",  "RETURNING", "SELECT", "SET",   "TRUE", "WHERE",   "OR",
    "ORDER", "LIKE",    "JOIN",      "INNER",  "OUTER", "CROSS"};
constexpr std::array<absl::string_view, 13> kInfixOperators = {
    "AND", "OR", "IS", "IN", "BETWEEN", "LIKE", "=", "<>", "!=", "<", "<=", ">", ">="};
// The names after IS, and the types that they stand for.
constexpr auto kTestedTypes =
    std::to_array<std::pair<absl::string_view, absl::string_view>>({{"NULL", "NULL"},
                                                                    {"BOOL", "BOOL"},
                                                                    {"BOOLEAN", "BOOL"},
                                                                    {"BLOB", "B"},
                                                                    {"STRING", "S"},
                                                                    {"NUMERIC", "N"},
                                                                    {"STRUCT", "M"},
                                                                    {"TUPLE", "M"},
                                                                    {"LIST", "L"}});

absl::Status CheckStatementLevel(int level) {
  if (level <= kStatementLevelsMax) return absl::OkStatus();
  return ValidationError(
      absl::StrCat("The statement is nested more than ", kStatementLevelsMax, " levels deep"));
}

absl::Status WrongParameterCount() {
  return ValidationError("Number of parameters in request and statement don't match.");
}

template <typename... Terms>
Term Operation(absl::string_view operation, Terms... operands) {
  Term term{.operation = std::string(operation)};
  (term.operands.push_back(std::move(operands)), ...);
  return term;
}

// Returns `test = TRUE` and its like as the test or its negation.
Term Comparison(absl::string_view comparator, Term left, Term right) {
  const auto is_flag = [](const Term& term) {
    return term.value.has_value() && term.value->type() == AttributeType::kBool;
  };
  Term& test = is_flag(left) ? right : left;
  const Term& flag = is_flag(left) ? left : right;
  if ((comparator != "=" && comparator != "<>") || !is_flag(flag) || test.operation.empty() ||
      test.operation == "size") {
    return Operation(comparator, std::move(left), std::move(right));
  }
  return flag.value.value_or(AttributeValue()).boolean() == (comparator == "=")
             ? std::move(test)
             : Operation("NOT", std::move(test));
}

// DynamoDB keeps the exponent of a literal, and its digits after the point, in 32 bits.
bool HasReadableExponent(absl::string_view number) {
  const size_t mark = number.find_first_of("eE");
  if (mark == absl::string_view::npos) return true;
  const auto fraction = static_cast<int64_t>(mark - std::min(number.find('.'), mark - 1) - 1);
  int32_t exponent = 0;
  return absl::SimpleAtoi(number.substr(mark + 1), &exponent) && fraction - exponent <= INT32_MAX;
}

absl::StatusOr<AttributeValue> SetOf(const AttributeValue::List& elements) {
  if (elements.empty()) return ValidationError("Empty bags are not supported");
  const AttributeValue& first = elements.front();
  std::vector<std::string> texts;
  std::vector<Decimal> numbers;
  for (const AttributeValue& element : elements) {
    if (element.type() != first.type() || element.type() > AttributeType::kBinary) {
      return ValidationError(
          "Unsupported data type in Bag. DynamoDB only supports either numbers or strings in bags");
    }
    if (element.is_number()) {
      numbers.push_back(element.number());
    } else {
      texts.push_back(element.bytes());
    }
  }
  if (first.is_number()) return AttributeValue::NumberSet(std::move(numbers));
  if (first.is_string()) return AttributeValue::StringSet(std::move(texts));
  return AttributeValue::BinarySet(std::move(texts));
}

}  // namespace

absl::Status TermParser::CheckAllParametersUsed() const {
  return parameters_used_ == parameters_.size() ? absl::OkStatus() : WrongParameterCount();
}

absl::Status TermParser::CheckRightSide() const {
  if (tokens_.kind() != TokenKind::kEnd && !tokens_.Is(";")) return absl::OkStatus();
  return tokens_.Unexpected("Missing right-hand side expression of infix operator", "a value");
}

absl::StatusOr<Term> TermParser::ParseJunction(absl::string_view operation, int level) {
  Term junction = Operation(operation);
  do {
    if (!junction.operands.empty()) RETURN_IF_ERROR(CheckRightSide());
    ASSIGN_OR_RETURN(Term part,
                     operation == "OR" ? ParseJunction("AND", level) : ParseNegation(level));
    if (part.operation == operation) {
      absl::c_move(part.operands, std::back_inserter(junction.operands));
    } else {
      junction.operands.push_back(std::move(part));
    }
  } while (tokens_.Accept(operation));
  if (junction.operands.size() > 1) return junction;
  return std::move(junction.operands.front());
}

absl::StatusOr<Term> TermParser::ParseNegation(int level) {
  RETURN_IF_ERROR(CheckStatementLevel(level));
  if (!tokens_.Accept("NOT")) return ParseComparison(level);
  ASSIGN_OR_RETURN(Term negated, ParseNegation(level + 1));
  return Operation("NOT", std::move(negated));
}

absl::StatusOr<Term> TermParser::ParseComparison(int level) {
  ASSIGN_OR_RETURN(Term left, ParseSum(level));
  for (const absl::string_view comparator : {"=", "<>", "!=", "<", "<=", ">", ">="}) {
    if (!tokens_.Accept(comparator)) continue;
    RETURN_IF_ERROR(CheckRightSide());
    ASSIGN_OR_RETURN(Term right, ParseSum(level));
    return Comparison(comparator == "!=" ? "<>" : comparator, std::move(left), std::move(right));
  }
  if (tokens_.Accept("IS")) return ParseIs(std::move(left));
  const bool is_negated = tokens_.Accept("NOT");
  Term test;
  if (tokens_.Accept("BETWEEN")) {
    ASSIGN_OR_RETURN(test, ParseBetween(std::move(left), level));
  } else if (tokens_.Accept("IN")) {
    ASSIGN_OR_RETURN(test, ParseIn(std::move(left), level));
  } else if (is_negated) {
    return tokens_.Expected("BETWEEN or IN");
  } else {
    return left;
  }
  return is_negated ? Operation("NOT", std::move(test)) : std::move(test);
}

absl::StatusOr<Term> TermParser::ParseIs(Term subject) {
  const bool is_negated = tokens_.Accept("NOT");
  if (tokens_.Accept("MISSING")) {
    return Operation(is_negated ? "attribute_exists" : "attribute_not_exists", std::move(subject));
  }
  const auto* type =
      absl::c_find_if(kTestedTypes, [this](const auto& each) { return tokens_.Is(each.first); });
  if (type == kTestedTypes.end()) {
    return tokens_.Unexpected("Expected type name",
                              "MISSING, NULL, BOOLEAN, BLOB, STRING, NUMERIC, STRUCT or LIST");
  }
  tokens_.Take();
  Term test = Operation("attribute_type", std::move(subject),
                        Term{.value = AttributeValue::String(std::string(type->second))});
  return is_negated ? Operation("NOT", std::move(test)) : std::move(test);
}

absl::StatusOr<Term> TermParser::ParseBetween(Term subject, int level) {
  ASSIGN_OR_RETURN(Term low, ParseSum(level));
  RETURN_IF_ERROR(tokens_.Expect("AND"));
  ASSIGN_OR_RETURN(Term high, ParseSum(level));
  return Operation("BETWEEN", std::move(subject), std::move(low), std::move(high));
}

absl::StatusOr<Term> TermParser::ParseIn(Term subject, int level) {
  Term test = Operation("IN", std::move(subject));
  if (tokens_.Is("?")) {
    ASSIGN_OR_RETURN(AttributeValue list, ParseValue(level));
    if (!list.is_list() || list.list().empty() || list.list().size() > size_t{kInOperandsMax}) {
      return ValidationError(absl::StrCat("The parameter after IN must be a list of 1 to ",
                                          kInOperandsMax, " values"));
    }
    for (AttributeValue& value : list.list()) test.operands.push_back({.value = std::move(value)});
    return test;
  }
  const bool has_brackets = tokens_.Accept("[");
  if (!has_brackets && !tokens_.Accept("(")) return tokens_.Expected("a list");
  do {
    ASSIGN_OR_RETURN(test.operands.emplace_back(), ParseSum(level + 1));
  } while (tokens_.Accept(","));
  RETURN_IF_ERROR(tokens_.Expect(has_brackets ? "]" : ")"));
  return test;
}

absl::StatusOr<Term> TermParser::ParseSum(int level) {
  ASSIGN_OR_RETURN(Term left, ParsePrimary(level));
  if (!tokens_.Is("+") && !tokens_.Is("-")) return left;
  const std::string sign = tokens_.Take();
  ASSIGN_OR_RETURN(Term right, ParsePrimary(level));
  return Operation(sign, std::move(left), std::move(right));
}

absl::StatusOr<Term> TermParser::ParsePrimary(int level) {
  if (tokens_.Accept("(")) {
    ASSIGN_OR_RETURN(Term inner, ParseJunction("OR", level + 1));
    RETURN_IF_ERROR(tokens_.Expect(")"));
    return inner;
  }
  Term term{.place = tokens_.Place()};
  if (tokens_.Accept("MISSING")) {
    if (!tokens_.Accept("(")) return ValidationError("MISSING must be compared using IS operator");
    term.operation = "attribute_not_exists";
    return ParseArguments(std::move(term), level);
  }
  if (!AtName()) {
    ASSIGN_OR_RETURN(term.value, ParseValue(level));
    return term;
  }
  const bool is_word = tokens_.kind() == TokenKind::kWord;
  ASSIGN_OR_RETURN(std::string name, ParseName());
  if (!is_word || !tokens_.Accept("(")) {
    ASSIGN_OR_RETURN(term.path, ParsePathAfter(std::move(name)));
    return term;
  }
  term.operation = absl::AsciiStrToLower(name);
  return ParseArguments(std::move(term), level);
}

absl::StatusOr<Term> TermParser::ParseArguments(Term call, int level) {
  if (tokens_.Accept(")")) return call;
  do {
    ASSIGN_OR_RETURN(call.operands.emplace_back(), ParseJunction("OR", level + 1));
  } while (tokens_.Accept(","));
  RETURN_IF_ERROR(tokens_.Expect(")"));
  return call;
}

bool TermParser::AtName() const {
  if (tokens_.kind() != TokenKind::kWord) return tokens_.kind() == TokenKind::kQuotedName;
  return absl::c_none_of(kStatementKeywords,
                         [&](absl::string_view keyword) { return tokens_.Is(keyword); });
}

absl::StatusOr<std::string> TermParser::ParseName() {
  if (!AtName()) return tokens_.Expected("a name (a keyword needs double quotes)");
  std::string name = tokens_.Take();
  if (name.empty()) return ValidationError("Path component cannot be an empty string");
  RETURN_IF_ERROR(ValidateAttributeName(name));
  return name;
}

absl::StatusOr<Path> TermParser::ParsePath() {
  ASSIGN_OR_RETURN(std::string name, ParseName());
  return ParsePathAfter(std::move(name));
}

absl::StatusOr<Path> TermParser::ParsePathAfter(std::string name) {
  Path path = {{.name = std::move(name)}};
  while (tokens_.Is(".") || tokens_.Is("[")) {
    PathElement& element = path.emplace_back();
    if (tokens_.Take() == ".") {
      if (!AtName())
        return tokens_.Unexpected("Invalid path dot component", "a name in double quotes");
      ASSIGN_OR_RETURN(element.name, ParseName());
      continue;
    }
    element.is_index = tokens_.kind() == TokenKind::kNumber;
    if (!element.is_index && tokens_.kind() != TokenKind::kString) {
      return tokens_.Expected("a list index or a string");
    }
    const std::string text = tokens_.Take();
    if (!element.is_index) {
      RETURN_IF_ERROR(ValidateAttributeName(text));
      element.name = text;
    } else if (!absl::SimpleAtoi(text, &element.index)) {
      return ValidationError(
          absl::StrCat("List index is not within the allowable range; index: [", text, "]"));
    }
    RETURN_IF_ERROR(tokens_.Expect("]"));
  }
  if (path.size() > kPathElementsMax) return NestedTooDeeply();
  return path;
}

absl::StatusOr<AttributeValue> TermParser::ParseValue(int level) {
  RETURN_IF_ERROR(CheckStatementLevel(level));
  if (tokens_.Accept("?")) {
    if (parameters_used_ == parameters_.size()) return WrongParameterCount();
    return std::move(parameters_[parameters_used_++]);
  }
  if (tokens_.kind() == TokenKind::kString) return AttributeValue::String(tokens_.Take());
  if (tokens_.Accept("TRUE")) return AttributeValue::Bool(true);
  if (tokens_.Accept("FALSE")) return AttributeValue::Bool(false);
  if (tokens_.Accept("NULL")) return AttributeValue::Null();
  if (tokens_.Accept("{")) return ParseMap(level + 1);
  if (!tokens_.Is("[") && !tokens_.Is("<<")) return ParseNumber();
  const bool is_list = tokens_.Take() == "[";
  ASSIGN_OR_RETURN(AttributeValue::List elements, ParseElements(is_list ? "]" : ">>", level + 1));
  if (is_list) return AttributeValue::FromList(std::move(elements));
  return SetOf(elements);
}

absl::StatusOr<AttributeValue> TermParser::ParseItem() {
  return tokens_.Accept("{") ? ParseMap(1, /*is_item=*/true) : ParseValue();
}

absl::Status TermParser::NoValue() {
  if (AtName()) {
    const absl::Status unexpected = tokens_.Expected("a value");
    const std::string place = tokens_.Place();
    const std::string name = absl::AsciiStrToLower(tokens_.Take());
    if (!tokens_.Is("(")) return unexpected;
    return ValidationError(
        absl::StrCat("Unsupported data type: ", name, " under key ", literal_path_, " at ", place));
  }
  if (absl::c_any_of(kInfixOperators, [this](absl::string_view each) { return tokens_.Is(each); }))
    return tokens_.Unexpected("Unexpected operator", "a value");
  return tokens_.Unexpected(
      tokens_.kind() == TokenKind::kWord ? "Unexpected keyword" : "Unexpected term", "a value");
}

absl::StatusOr<AttributeValue> TermParser::ParseNumber() {
  const bool is_negative = tokens_.Accept("-");
  if (!is_negative) tokens_.Accept("+");
  if (tokens_.kind() != TokenKind::kNumber) return NoValue();
  const TokenReader at_number = tokens_;
  const std::string text = tokens_.Take();
  if (!HasReadableExponent(text)) return at_number.Unexpected("", "a smaller exponent");
  const absl::StatusOr<Decimal> number = Decimal::Parse((is_negative ? "-" : "") + text);
  if (number.ok()) return AttributeValue::Number(*number);
  return ValidationError(absl::StrCat(number.status().message(), " under ", literal_path_));
}

absl::StatusOr<AttributeValue> TermParser::ParseMap(int level, bool is_item) {
  const size_t path_size = literal_path_.size();
  std::vector<Attribute> attributes;
  while (!tokens_.Accept("}")) {
    if (!attributes.empty() && !tokens_.Accept(",")) return tokens_.Expected(", or }");
    if (tokens_.kind() != TokenKind::kString && !tokens_.Is("?")) {
      return tokens_.Expected("an attribute name in single quotes");
    }
    ASSIGN_OR_RETURN(const AttributeValue name, ParseValue(level));
    if (!name.is_string()) {
      return ValidationError(absl::StrCat("Tuple keys must be of type String. Actual type: ",
                                          TypeName(name.type()), " under ", literal_path_));
    }
    RETURN_IF_ERROR(tokens_.Expect(":"));
    if (!is_item) absl::StrAppend(&literal_path_, ".", name.string());
    ASSIGN_OR_RETURN(AttributeValue value, ParseValue(level));
    literal_path_.resize(path_size);
    attributes.push_back({name.string(), std::move(value)});
  }
  absl::StatusOr<AttributeMap> map = AttributeMap::FromUnsorted(std::move(attributes));
  if (!map.ok()) return ValidationError(map.status().message());
  return AttributeValue::FromMap(*std::move(map));
}

absl::StatusOr<AttributeValue::List> TermParser::ParseElements(absl::string_view closer,
                                                               int level) {
  const size_t path_size = literal_path_.size();
  AttributeValue::List elements;
  while (!tokens_.Accept(closer)) {
    if (!elements.empty() && !tokens_.Accept(",")) {
      return tokens_.Expected(absl::StrCat(", or ", closer));
    }
    absl::StrAppend(&literal_path_, "[", elements.size(), "]");
    ASSIGN_OR_RETURN(elements.emplace_back(), ParseValue(level));
    literal_path_.resize(path_size);
  }
  return elements;
}

}  // namespace ringleader::model::partiql

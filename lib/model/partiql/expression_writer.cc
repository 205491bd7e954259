#include "model/partiql/expression_writer.h"

#include <initializer_list>
#include <map>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "model/error.h"
#include "model/expression/condition.h"
#include "model/expression/projection.h"
#include "model/expression/update.h"
#include "model/partiql/statement_error.h"

namespace ringleader::model::partiql {
namespace {

bool IsOneOf(const Term& term, std::initializer_list<absl::string_view> operations) {
  return absl::c_linear_search(operations, term.operation);
}

bool IsTestFunction(const Term& term) {
  return IsOneOf(term, {"attribute_exists", "attribute_not_exists", "attribute_type", "begins_with",
                        "contains"});
}

absl::Status Misplaced(const Term& term, absl::string_view place) {
  const std::string subject = !term.operation.empty() ? "The operator or function " + term.operation
                              : term.path.empty()     ? "A value"
                                                      : "The path " + PathText(term.path);
  const std::string explanation = absl::StrCat(subject, " cannot be used as ", place);
  if (!term.operation.empty() && !term.place.empty() && !IsTestFunction(term) &&
      term.operation != "size") {
    return StatementError(
        absl::StrCat("Unrecognized function: ", term.operation, " at ", term.place), explanation);
  }
  return ValidationError(
      absl::StrCat(place == "a condition"
                       ? "WHERE clause must contain an expression that resolves to a boolean. "
                       : "Unsupported operation: ",
                   explanation));
}

absl::Status CheckHasOperands(const Term& term) {
  if (!term.operands.empty()) return absl::OkStatus();
  return ValidationError(
      absl::StrCat("Incorrect number of operands for operator or function; operator or function: ",
                   term.operation, ", number of operands: 0"));
}

absl::Status CheckSetFunction(const Path& target, const Term& call) {
  const std::string name = absl::AsciiStrToUpper(call.operation);
  if (call.operands.size() != 2)
    return ValidationError(absl::StrCat(name, " must have exactly two arguments at ", call.place));
  if (call.operands[0].path != target) {
    return ValidationError(absl::StrCat("The first argument to ", name,
                                        " must equal the assignment value at ", call.place));
  }
  if (const auto& set = call.operands[1].value; set.has_value() && set->is_set())
    return absl::OkStatus();
  return ValidationError(absl::StrCat("The second argument to ", name,
                                      " must be a value with type SET at ",
                                      call.operands[0].place));
}

absl::Status ParseAll(const Expressions& all) {
  ASSIGN_OR_RETURN(Placeholders placeholders, Placeholders::Make(all.names, all.values));
  if (!all.update.empty()) RETURN_IF_ERROR(Update::Parse(all.update, &placeholders).status());
  if (!all.projection.empty())
    RETURN_IF_ERROR(Projection::Parse(all.projection, &placeholders).status());
  if (!all.condition.empty()) {
    RETURN_IF_ERROR(
        Condition::Parse(all.condition, ExpressionKind::kCondition, &placeholders).status());
  }
  if (all.filter.empty()) return absl::OkStatus();
  return Condition::Parse(all.filter, ExpressionKind::kFilter, &placeholders).status();
}

}  // namespace

// A statement has no parameter such as FilterExpression, so the message does not name one.
absl::Status Expressions::Validate() const {
  constexpr absl::string_view kNameEnd = "Expression: ";
  absl::Status status = ParseAll(*this);
  const size_t end = status.message().find(kNameEnd);
  if (!absl::StartsWith(status.message(), "Invalid ") || end == absl::string_view::npos)
    return status;
  return ValidationError(status.message().substr(end + kNameEnd.size()));
}

Conjunction ConjunctionOf(const Statement& statement) {
  if (!statement.where.has_value()) return {};
  if (statement.where->operation != "AND") return {&*statement.where};
  Conjunction conditions;
  for (const Term& operand : statement.where->operands) conditions.push_back(&operand);
  return conditions;
}

std::string ExpressionWriter::Name(const std::string& name) {
  auto& names = expressions_.names;
  for (const auto& [placeholder, known] : names) {
    if (known == name) return placeholder;
  }
  return names.emplace_back(absl::StrCat("#", names.size()), name).first;
}

absl::StatusOr<std::string> ExpressionWriter::Value(const AttributeValue& value) {
  if (Levels(value) > kLevelsMax) return NestedTooDeeply();
  // Each placeholder takes several bytes of an expression, so more than these cannot be valid.
  if (expressions_.values.size() >= kExpressionBytesMax) {
    return ValidationError("The statement has too many values");
  }
  std::string placeholder = absl::StrCat(":", expressions_.values.size());
  expressions_.values.Set(placeholder, value);
  return placeholder;
}

std::string ExpressionWriter::PathOf(const Path& path) {
  std::string text;
  for (const PathElement& element : path) {
    if (element.is_index) {
      absl::StrAppend(&text, "[", element.index, "]");
    } else {
      absl::StrAppend(&text, text.empty() ? "" : ".", Name(element.name));
    }
  }
  return text;
}

absl::StatusOr<std::vector<std::string>> ExpressionWriter::Operands(const Term& term) {
  std::vector<std::string> texts;
  for (const Term& operand : term.operands) {
    if (IsOneOf(operand, {"+", "-"})) return Misplaced(operand, "an operand");
    ASSIGN_OR_RETURN(texts.emplace_back(), Operand(operand));
  }
  return texts;
}

absl::StatusOr<std::string> ExpressionWriter::Operand(const Term& term) {
  if (!term.path.empty()) return PathOf(term.path);
  if (term.value.has_value()) return Value(*term.value);
  if (!IsOneOf(term, {"+", "-", "size", "list_append", "if_not_exists"})) {
    return Misplaced(term, "an operand");
  }
  RETURN_IF_ERROR(CheckHasOperands(term));
  ASSIGN_OR_RETURN(const std::vector<std::string> operands, Operands(term));
  if (IsOneOf(term, {"+", "-"})) return absl::StrJoin(operands, term.operation);
  return absl::StrCat(term.operation, "(", absl::StrJoin(operands, ","), ")");
}

// DynamoDB refuses redundant parentheses, so only the tests that need them get them.
absl::StatusOr<std::string> ExpressionWriter::EnclosedTest(const Term& term) {
  ASSIGN_OR_RETURN(std::string text, Test(term));
  return IsOneOf(term, {"AND", "OR", "NOT"}) ? absl::StrCat("(", text, ")") : text;
}

absl::StatusOr<std::string> ExpressionWriter::Test(const Term& term) {
  std::vector<std::string> parts;
  if (IsOneOf(term, {"AND", "OR", "NOT"})) {
    for (const Term& operand : term.operands) {
      ASSIGN_OR_RETURN(parts.emplace_back(), EnclosedTest(operand));
    }
    if (term.operation == "NOT") return "NOT " + parts.front();
    return absl::StrJoin(parts, absl::StrCat(" ", term.operation, " "));
  }
  ASSIGN_OR_RETURN(parts, Operands(term));
  if (IsOneOf(term, {"=", "<>", "<", "<=", ">", ">="})) return absl::StrJoin(parts, term.operation);
  if (term.operation == "BETWEEN") {
    return absl::StrCat(parts[0], " BETWEEN ", parts[1], " AND ", parts[2]);
  }
  if (term.operation == "IN") {
    return absl::StrCat(parts[0], " IN (", absl::StrJoin(parts.begin() + 1, parts.end(), ","), ")");
  }
  if (!IsTestFunction(term)) return Misplaced(term, "a condition");
  RETURN_IF_ERROR(CheckHasOperands(term));
  return absl::StrCat(term.operation, "(", absl::StrJoin(parts, ","), ")");
}

absl::StatusOr<std::string> ExpressionWriter::Condition(const Conjunction& conditions) {
  std::vector<std::string> parts;
  for (const Term* condition : conditions) {
    ASSIGN_OR_RETURN(parts.emplace_back(), EnclosedTest(*condition));
  }
  return absl::StrJoin(parts, " AND ");
}

absl::StatusOr<std::string> ExpressionWriter::Update(const Statement& statement) {
  std::map<std::string, std::vector<std::string>> sections;
  for (const auto& [path, value] : statement.assignments) {
    const std::string target = PathOf(path);
    if (!IsOneOf(value, {"set_add", "set_delete"})) {
      ASSIGN_OR_RETURN(const std::string text, Operand(value));
      sections["SET"].push_back(absl::StrCat(target, "=", text));
      continue;
    }
    RETURN_IF_ERROR(CheckSetFunction(path, value));
    ASSIGN_OR_RETURN(const std::string set, Operand(value.operands[1]));
    sections[value.operation == "set_add" ? "ADD" : "DELETE"].push_back(
        absl::StrCat(target, " ", set));
  }
  for (const Path& path : statement.removals) sections["REMOVE"].push_back(PathOf(path));
  std::string text;
  for (const auto& [keyword, actions] : sections) {
    absl::StrAppend(&text, text.empty() ? "" : " ", keyword, " ", absl::StrJoin(actions, ","));
  }
  return text;
}

}  // namespace ringleader::model::partiql

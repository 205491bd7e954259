#include "ctl/tables/sql_statement.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "common/base/status.h"
#include "model/error.h"
#include "model/partiql/token_reader.h"

namespace ringleader::ctl {
namespace {

using model::partiql::TokenReader;

// Spaces keep the positions in later error messages.
void BlankOut(size_t begin, size_t end, std::string& text) {
  for (size_t i = begin; i < end; ++i) {
    if (text[i] != '\n') text[i] = ' ';
  }
}

// An attribute may be named count.
bool RemoveCount(const std::string& typed, std::string& text) {
  TokenReader tokens(typed);
  const size_t begin = tokens.end();
  if (!tokens.Accept("SELECT") || !tokens.Accept("COUNT") || !tokens.Accept("(") ||
      !tokens.Accept("*") || !tokens.Is(")"))
    return false;
  BlankOut(begin, tokens.end(), text);
  text[tokens.end() - 1] = '*';
  return true;
}

// The parser refuses every other LIMIT.
uint64_t RemoveLimit(const std::string& typed, std::string& text) {
  TokenReader tokens(typed);
  if (!tokens.Is("SELECT")) return UINT64_MAX;
  while (tokens.kind() != TokenReader::Kind::kEnd) {
    const size_t begin = tokens.end();
    tokens.Take();
    if (!tokens.Accept("LIMIT") || tokens.kind() != TokenReader::Kind::kNumber) continue;
    const size_t end = tokens.end();
    uint64_t limit = 0;
    if (!absl::SimpleAtoi(tokens.Take(), &limit) || !model::partiql::IsBlank(typed.substr(end)))
      break;
    BlankOut(begin, end, text);
    return limit;
  }
  return UINT64_MAX;
}

std::optional<std::string> ComparedStringIn(const model::partiql::Term& term,
                                            absl::string_view attribute) {
  const bool names_it = term.operation != "attribute_type" &&
                        std::ranges::any_of(term.operands, [attribute](const auto& operand) {
                          return operand.IsAttribute(attribute);
                        });
  for (const model::partiql::Term& operand : term.operands) {
    if (names_it && operand.value.has_value() && operand.value->is_string())
      return operand.value->string();
    if (auto found = ComparedStringIn(operand, attribute)) return found;
  }
  return std::nullopt;
}

}  // namespace

absl::StatusOr<SqlStatement> ParseSqlStatement(std::string text,
                                               std::vector<model::AttributeValue> parameters) {
  const std::string typed = text;
  SqlStatement statement;
  statement.counts = RemoveCount(typed, text);
  statement.limit = RemoveLimit(typed, text);
  auto parsed = model::partiql::ParseStatement(text, std::move(parameters));
  if (parsed.status().message() == "Unsupported clause: LIMIT") {
    return model::ValidationError(
        "Unsupported clause: LIMIT. It must end a SELECT, and takes a whole number");
  }
  ASSIGN_OR_RETURN(statement.partiql, std::move(parsed));
  return statement;
}

std::optional<std::string> ComparedString(const model::partiql::Statement& statement,
                                          absl::string_view attribute) {
  return statement.where.has_value() ? ComparedStringIn(*statement.where, attribute) : std::nullopt;
}

size_t LinesBeforeStatement(absl::string_view text) {
  const std::string place = TokenReader(text).Place();
  size_t line = 1;
  return absl::SimpleAtoi(place.substr(0, place.find(':')), &line) ? line - 1 : 0;
}

}  // namespace ringleader::ctl

#include "model/partiql/statement.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/crc32c.h"
#include "common/base/status.h"
#include "model/error.h"
#include "model/item_codec.h"
#include "model/partiql/expression_writer.h"
#include "model/partiql/statement_error.h"
#include "model/partiql/term_parser.h"
#include "model/table_schema.h"

namespace ringleader::model::partiql {
namespace {

// StatementParser parses the clauses of one statement.
class StatementParser {
 public:
  StatementParser(absl::string_view text, std::vector<AttributeValue> parameters)
      : tokens_(text), terms_(tokens_, std::move(parameters)) {}

  absl::StatusOr<Statement> Parse() && {
    RETURN_IF_ERROR(ParseByKeyword());
    RETURN_IF_ERROR(CheckNoOtherClause());
    if (!tokens_.Accept(";") && tokens_.kind() != TokenReader::Kind::kEnd)
      return tokens_.Unexpected("Unexpected token after expression", "the end of the statement");
    if (tokens_.kind() != TokenReader::Kind::kEnd) {
      return tokens_.Expected("the end of the statement");
    }
    RETURN_IF_ERROR(terms_.CheckAllParametersUsed());
    return std::move(statement_);
  }

 private:
  absl::Status ParseByKeyword() {
    if (tokens_.Accept("SELECT")) return ParseSelect();
    if (tokens_.Accept("INSERT")) return ParseInsert();
    if (tokens_.Accept("UPDATE")) return ParseUpdate();
    if (tokens_.Accept("DELETE")) return ParseDelete();
    if (tokens_.Accept("FROM")) return ParseFromFirstUpdate();
    if (!tokens_.Accept("EXISTS"))
      return tokens_.Unexpected("Expected data manipulation", "SELECT, INSERT, UPDATE or DELETE");
    statement_.kind = Statement::Kind::kExists;
    RETURN_IF_ERROR(tokens_.Expect("("));
    RETURN_IF_ERROR(tokens_.Expect("SELECT"));
    RETURN_IF_ERROR(ParseSelect());
    return tokens_.Expect(")");
  }

  absl::Status CheckNoOtherClause() const {
    for (const absl::string_view clause :
         {"LIMIT", "OFFSET", "GROUP", "HAVING", "JOIN", "INNER", "OUTER", "CROSS"}) {
      if (tokens_.Is(clause)) return ValidationError(absl::StrCat("Unsupported clause: ", clause));
    }
    return absl::OkStatus();
  }

  absl::Status ParseTable() {
    const bool is_select = statement_.kind == Statement::Kind::kSelect;
    const bool is_insert = statement_.kind == Statement::Kind::kInsert;
    if (!terms_.AtName()) {
      return tokens_.Unexpected(
          is_select ? "Unexpected term" : "Expected identifier for simple path", "a table's name");
    }
    ASSIGN_OR_RETURN(statement_.table, terms_.ParseName());
    if (!ValidateName(statement_.table, "TableName").ok()) {
      return ValidationError(
          "Table name should be within the length [3, 255] and only contain 'a-z', 'A-Z', '0-9', "
          "'-', '_', '.'.");
    }
    if (tokens_.Accept(".")) {
      if (is_insert) {
        return ValidationError(
            "FROM clause may only contain a single table name in data manipulation statements");
      }
      if (!is_select) return ValidationError("This operation is not supported on an index");
      ASSIGN_OR_RETURN(statement_.index, terms_.ParseName());
      if (tokens_.Is("."))
        return ValidationError("A path may contain at most 2 components in the FROM clause");
      RETURN_IF_ERROR(ValidateName(statement_.index, "IndexName"));
    }
    RETURN_IF_ERROR(CheckNoOtherClause());
    if (tokens_.Is(","))
      return ValidationError("Only select from a single table or index is supported.");
    return !is_insert && terms_.AtName() ? ValidationError("Aliasing is not supported")
                                         : absl::OkStatus();
  }

  absl::Status ParseWhere() {
    if (!tokens_.Accept("WHERE")) return absl::OkStatus();
    ASSIGN_OR_RETURN(statement_.where, terms_.ParseTerm());
    return absl::OkStatus();
  }

  absl::Status ParseSelect() {
    if (!tokens_.Accept("*")) {
      do {
        const std::string place = tokens_.Place();
        ASSIGN_OR_RETURN(statement_.columns.emplace_back(), terms_.ParsePath());
        if (tokens_.Is("("))
          return StatementError("Unexpected path component at " + place,
                                "only paths can be selected");
        if (tokens_.Is("AS")) return ValidationError("Aliasing is not supported");
      } while (tokens_.Accept(","));
    }
    RETURN_IF_ERROR(tokens_.Expect("FROM"));
    RETURN_IF_ERROR(ParseTable());
    RETURN_IF_ERROR(ParseWhere());
    if (!tokens_.Accept("ORDER")) return absl::OkStatus();
    RETURN_IF_ERROR(tokens_.Expect("BY"));
    do {
      Ordering& ordering = statement_.order.emplace_back();
      ASSIGN_OR_RETURN(ordering.attribute, terms_.ParseName());
      ordering.descending = !tokens_.Accept("ASC") && tokens_.Accept("DESC");
    } while (tokens_.Accept(","));
    return absl::OkStatus();
  }

  absl::Status ParseInsert() {
    statement_.kind = Statement::Kind::kInsert;
    RETURN_IF_ERROR(tokens_.Expect("INTO"));
    RETURN_IF_ERROR(ParseTable());
    if (tokens_.Is("VALUES")) {
      return ValidationError(
          "Unsupported operation: Inserting multiple items in a single statement is not supported, "
          "use \"INSERT INTO tableName VALUE item\" instead");
    }
    if (!tokens_.Accept("VALUE"))
      return tokens_.Unexpected("Unexpected token after expression", "VALUE");
    ASSIGN_OR_RETURN(AttributeValue item, terms_.ParseItem());
    if (!item.is_map()) {
      return ValidationError(
          "Unsupported format in item expression. Please use struct format {...} to express item "
          "values for insert statement.");
    }
    if (tokens_.Is("RETURNING")) return ValidationError("RETURNING is not supported in INSERT");
    statement_.item = std::move(item.map());
    return absl::OkStatus();
  }

  absl::Status ParseUpdate() {
    statement_.kind = Statement::Kind::kUpdate;
    RETURN_IF_ERROR(ParseTable());
    RETURN_IF_ERROR(ParseChanges());
    RETURN_IF_ERROR(ParseWhere());
    return ParseReturning();
  }

  absl::Status ParseFromFirstUpdate() {
    statement_.kind = Statement::Kind::kUpdate;
    RETURN_IF_ERROR(ParseTable());
    RETURN_IF_ERROR(ParseWhere());
    RETURN_IF_ERROR(ParseChanges());
    return ParseReturning();
  }

  absl::Status ParseChanges() {
    if (!tokens_.Is("SET") && !tokens_.Is("REMOVE")) return tokens_.Expected("SET or REMOVE");
    while (tokens_.Is("SET") || tokens_.Is("REMOVE")) {
      const bool assigns = tokens_.Is("SET");
      tokens_.Take();
      do {
        RETURN_IF_ERROR(ParseChange(assigns));
      } while (tokens_.Accept(","));
    }
    return absl::OkStatus();
  }

  absl::Status ParseChange(bool assigns) {
    ASSIGN_OR_RETURN(Path path, terms_.ParsePath());
    if (!assigns) {
      statement_.removals.push_back(std::move(path));
      return absl::OkStatus();
    }
    RETURN_IF_ERROR(tokens_.Expect("="));
    ASSIGN_OR_RETURN(Term value, terms_.ParseTerm());
    statement_.assignments.push_back({std::move(path), std::move(value)});
    return absl::OkStatus();
  }

  absl::Status ParseDelete() {
    statement_.kind = Statement::Kind::kDelete;
    RETURN_IF_ERROR(tokens_.Expect("FROM"));
    RETURN_IF_ERROR(ParseTable());
    RETURN_IF_ERROR(ParseWhere());
    RETURN_IF_ERROR(ParseReturning());
    if (statement_.returning <= Returning::kAllOld) return absl::OkStatus();
    return ValidationError(
        absl::StrCat("Invalid returning clause: RETURNING ",
                     statement_.returning == Returning::kAllNew ? "ALL" : "MODIFIED",
                     statement_.returning == Returning::kModifiedOld ? " OLD" : " NEW",
                     " *. Only RETURNING ALL OLD * is allowed in DELETE statements."));
  }

  absl::Status ParseReturning() {
    if (!tokens_.Accept("RETURNING")) return absl::OkStatus();
    const bool is_all = tokens_.Accept("ALL");
    if (!is_all && !tokens_.Accept("MODIFIED")) return tokens_.Expected("ALL or MODIFIED");
    if (tokens_.Accept("OLD")) {
      statement_.returning = is_all ? Returning::kAllOld : Returning::kModifiedOld;
    } else if (tokens_.Accept("NEW")) {
      statement_.returning = is_all ? Returning::kAllNew : Returning::kModifiedNew;
    } else {
      return tokens_.Expected("OLD or NEW");
    }
    return tokens_.Expect("*");
  }

  TokenReader tokens_;
  TermParser terms_;
  Statement statement_;
};

// DynamoDB reports a misused operator or function before it looks for the table. Each condition is
// checked alone, because the plan divides them among expressions that each have their own limits.
absl::Status CheckTerms(const Statement& statement) {
  for (const Term* condition : ConjunctionOf(statement)) {
    Expressions tested;
    ASSIGN_OR_RETURN(tested.condition, ExpressionWriter(tested).Condition({condition}));
    RETURN_IF_ERROR(tested.Validate());
  }
  Expressions changed;
  ASSIGN_OR_RETURN(changed.update, ExpressionWriter(changed).Update(statement));
  return changed.Validate();
}

bool IsStatementTooLong(absl::string_view text) {
  if (text.size() > 4 * kStatementCharactersMax) return true;
  const auto characters = absl::c_count_if(text, [](char c) { return (c & 0xc0) != 0x80; });
  return static_cast<size_t>(characters) > kStatementCharactersMax;
}

}  // namespace

absl::StatusOr<Statement> ParseStatement(absl::string_view text,
                                         std::vector<AttributeValue> parameters) {
  if (IsStatementTooLong(text)) {
    return ValidationError(absl::StrCat("The statement is longer than ", kStatementCharactersMax,
                                        " characters; pass long values as parameters"));
  }
  if (!IsUtf8(text)) return ValidationError("The statement is not valid UTF-8");
  std::string identity(text);
  for (const AttributeValue& parameter : parameters) AppendEncoded(parameter, &identity);
  ASSIGN_OR_RETURN(Statement statement, StatementParser(text, std::move(parameters)).Parse());
  RETURN_IF_ERROR(CheckTerms(statement));
  statement.checksum = crc32c::Value(identity);
  return statement;
}

}  // namespace ringleader::model::partiql

#include "model/partiql/statement.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/crc32c.h"
#include "common/base/status.h"
#include "model/error.h"
#include "model/item_codec.h"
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
    tokens_.Accept(";");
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
    if (!tokens_.Accept("EXISTS")) return tokens_.Expected("SELECT, INSERT, UPDATE or DELETE");
    statement_.kind = Statement::Kind::kExists;
    RETURN_IF_ERROR(tokens_.Expect("("));
    RETURN_IF_ERROR(tokens_.Expect("SELECT"));
    RETURN_IF_ERROR(ParseSelect());
    return tokens_.Expect(")");
  }

  absl::Status ParseTable() {
    ASSIGN_OR_RETURN(statement_.table, terms_.ParseName());
    RETURN_IF_ERROR(ValidateName(statement_.table, "TableName"));
    if (!tokens_.Accept(".")) return absl::OkStatus();
    if (statement_.kind != Statement::Kind::kSelect) {
      return ValidationError("This operation is not supported on an index");
    }
    ASSIGN_OR_RETURN(statement_.index, terms_.ParseName());
    return ValidateName(statement_.index, "IndexName");
  }

  absl::Status ParseWhere() {
    if (!tokens_.Accept("WHERE")) return absl::OkStatus();
    ASSIGN_OR_RETURN(statement_.where, terms_.ParseTerm());
    return absl::OkStatus();
  }

  absl::Status ParseSelect() {
    if (!tokens_.Accept("*")) {
      do {
        ASSIGN_OR_RETURN(statement_.columns.emplace_back(), terms_.ParsePath());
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
    RETURN_IF_ERROR(tokens_.Expect("VALUE"));
    ASSIGN_OR_RETURN(AttributeValue item, terms_.ParseValue());
    if (!item.is_map()) {
      return ValidationError("Unsupported operation: Only tuples are supported as the VALUE");
    }
    statement_.item = std::move(item.map());
    return absl::OkStatus();
  }

  absl::Status ParseUpdate() {
    statement_.kind = Statement::Kind::kUpdate;
    RETURN_IF_ERROR(ParseTable());
    if (!tokens_.Is("SET") && !tokens_.Is("REMOVE")) return tokens_.Expected("SET or REMOVE");
    while (tokens_.Is("SET") || tokens_.Is("REMOVE")) {
      const bool assigns = tokens_.Is("SET");
      tokens_.Take();
      do {
        RETURN_IF_ERROR(ParseChange(assigns));
      } while (tokens_.Accept(","));
    }
    RETURN_IF_ERROR(ParseWhere());
    return ParseReturning();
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
        "Invalid returning clause: Only RETURNING ALL OLD * is allowed in DELETE statements.");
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
  statement.checksum = crc32c::Value(identity);
  return statement;
}

}  // namespace ringleader::model::partiql

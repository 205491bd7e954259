#include "ctl/repair/statement_text.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "model/partiql/term_parser.h"

namespace ringleader::ctl {
namespace {

using model::AttributeType;
using model::AttributeValue;
using model::partiql::Statement;
using model::partiql::Term;

constexpr auto kTypesAfterIs =
    std::to_array<std::pair<absl::string_view, absl::string_view>>({{"NULL", "NULL"},
                                                                    {"BOOL", "BOOLEAN"},
                                                                    {"B", "BLOB"},
                                                                    {"S", "STRING"},
                                                                    {"N", "NUMERIC"},
                                                                    {"M", "STRUCT"},
                                                                    {"L", "LIST"}});

// The order of its calls is the order of the parameters.
class StatementWriter {
 public:
  std::string Finish() {
    if (parameters_.empty()) return std::move(text_);
    return absl::StrCat(text_, "\n  --parameters '[", absl::StrJoin(parameters_, ", "), "]'");
  }

  void AddStatement(const Statement& statement) {
    text_ += statement.kind == Statement::Kind::kUpdate   ? "UPDATE "
             : statement.kind == Statement::Kind::kDelete ? "DELETE FROM "
                                                          : "SELECT COUNT(*) FROM ";
    AddName(statement.table);
    if (!statement.index.empty()) {
      text_ += ".";
      AddName(statement.index);
    }
    if (!statement.assignments.empty()) text_ += " SET ";
    AddEach(statement.assignments, ", ", [this](const model::partiql::Assignment& assignment) {
      AddPath(assignment.path);
      text_ += " = ";
      AddTerm(assignment.value);
    });
    if (!statement.removals.empty()) text_ += " REMOVE ";
    AddEach(statement.removals, ", ", [this](const model::Path& path) { AddPath(path); });
    if (!statement.where.has_value()) return;
    text_ += " WHERE ";
    AddTerm(*statement.where);
  }

  void AddTerm(const Term& term) {
    if (term.value.has_value()) return AddValue(*term.value);
    if (!term.path.empty()) return AddPath(term.path);
    const std::string& operation = term.operation;
    const absl::Span<const Term> operands = term.operands;
    const auto add = [this](const Term& operand) { AddEnclosed(operand); };
    const bool is_not = operation == "NOT";
    if (AddIs(is_not ? operands.front() : term, is_not)) return;
    if (is_not) {
      text_ += "NOT ";
      AddEnclosed(operands.front());
    } else if (operation == "IN" || operation == "BETWEEN") {
      const bool is_in = operation == "IN";
      AddTerm(operands.front());
      text_ += is_in ? " IN [" : " BETWEEN ";
      AddEach(operands.subspan(1), is_in ? ", " : " AND ", add);
      if (is_in) text_ += "]";
    } else if (absl::ascii_islower(static_cast<unsigned char>(operation.front()))) {
      text_ += operation + "(";
      AddEach(operands, ", ", add);
      text_ += ")";
    } else {
      AddEach(operands, " " + operation + " ", add);
    }
  }

 private:
  template <typename Elements, typename Add>
  void AddEach(const Elements& elements, const std::string& separator, Add add) {
    bool is_first = true;
    for (const auto& element : elements) {
      if (!std::exchange(is_first, false)) text_ += separator;
      add(element);
    }
  }

  void AddEnclosed(const Term& term) {
    const bool is_junction = term.operation == "AND" || term.operation == "OR";
    if (is_junction) text_ += "(";
    AddTerm(term);
    if (is_junction) text_ += ")";
  }

  // Returns false if the test has no form with IS. A call of attribute_type, which has a place,
  // stays one, because only IS NULL has another meaning in SQL.
  bool AddIs(const Term& test, bool is_negated) {
    absl::string_view word = "MISSING";
    if (test.operation == "attribute_type" && test.place.empty()) {
      const AttributeValue name = test.operands[1].value.value_or(AttributeValue::String(""));
      const auto* const type = std::ranges::find_if(
          kTypesAfterIs, [&name](const auto& each) { return each.first == name.string(); });
      if (type == kTypesAfterIs.end()) return false;
      word = type->second;
    } else if (test.operation == "attribute_exists") {
      is_negated = !is_negated;
    } else if (test.operation != "attribute_not_exists") {
      return false;
    }
    AddTerm(test.operands.front());
    absl::StrAppend(&text_, is_negated ? " IS NOT " : " IS ", word);
    return true;
  }

  void AddQuoted(const std::string& text, const std::string& quote) {
    absl::StrAppend(&text_, quote, absl::StrReplaceAll(text, {{quote, quote + quote}}), quote);
  }

  void AddName(const std::string& name) {
    model::partiql::TokenReader tokens(name);
    const bool is_word = std::ranges::all_of(
        name, [](unsigned char c) { return absl::ascii_isalnum(c) || c == '_'; });
    if (!is_word || !model::partiql::TermParser(tokens, {}).AtName()) return AddQuoted(name, "\"");
    text_ += name;
  }

  void AddPath(const model::Path& path) {
    for (const model::PathElement& element : path) {
      if (element.is_index) {
        absl::StrAppend(&text_, "[", element.index, "]");
        continue;
      }
      if (&element != &path.front()) text_ += ".";
      AddName(element.name);
    }
  }

  void AddBytes(const std::string& bytes, bool is_text) {
    if (is_text) return AddQuoted(bytes, "'");
    text_ += "?";
    parameters_.push_back(absl::StrCat(R"({"$binary": ")", absl::Base64Escape(bytes), "\"}"));
  }

  void AddSet(const AttributeValue& set) {
    text_ += "<<";
    if (set.type() == AttributeType::kNumberSet) {
      AddEach(set.number_set(), ", ", [this](const auto& number) { number.AppendText(&text_); });
    } else {
      AddEach(set.byte_elements(), ", ", [this, &set](const std::string& bytes) {
        AddBytes(bytes, set.type() == AttributeType::kStringSet);
      });
    }
    text_ += ">>";
  }

  void AddValue(const AttributeValue& value) {
    if (value.is_string() || value.is_binary()) return AddBytes(value.bytes(), value.is_string());
    if (value.is_number()) return value.number().AppendText(&text_);
    if (value.is_set()) return AddSet(value);
    if (value.is_list()) {
      text_ += "[";
      AddEach(value.list(), ", ", [this](const AttributeValue& element) { AddValue(element); });
      text_ += "]";
    } else if (value.is_map()) {
      text_ += "{";
      AddEach(value.map(), ", ", [this](const model::Attribute& member) {
        AddQuoted(member.name, "'");
        text_ += ": ";
        AddValue(member.value);
      });
      text_ += "}";
    } else {
      text_ += value.type() == AttributeType::kNull ? "NULL" : value.boolean() ? "TRUE" : "FALSE";
    }
  }

  std::string text_;
  std::vector<std::string> parameters_;
};

}  // namespace

std::string StatementText(const Statement& statement) {
  StatementWriter writer;
  writer.AddStatement(statement);
  return writer.Finish();
}

std::string TermText(const Term& term) {
  StatementWriter writer;
  writer.AddTerm(term);
  return writer.Finish();
}

}  // namespace ringleader::ctl

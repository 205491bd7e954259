#include "ctl/frame/hints.h"

#include <algorithm>
#include <initializer_list>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/options/help_text.h"
#include "ctl/frame/item_text.h"

namespace ringleader::ctl {
namespace {

bool ContainsAny(absl::string_view text, std::initializer_list<absl::string_view> parts) {
  return std::ranges::any_of(
      parts, [text](absl::string_view part) { return absl::StrContains(text, part); });
}

// Returns the text after `marker`; empty if there is no marker.
absl::string_view TextAfter(absl::string_view text, absl::string_view marker) {
  const size_t at = text.find(marker);
  return at == absl::string_view::npos ? "" : text.substr(at + marker.size());
}

std::string KeyAttributeText(const model::KeyAttribute& key) {
  const char* type = key.type == model::AttributeType::kNumber   ? "number"
                     : key.type == model::AttributeType::kBinary ? "binary"
                                                                 : "string";
  return absl::StrCat("\"", key.name, "\" (", type, ")");
}

std::string ExpressionHint(absl::string_view message) {
  if (const auto word = TextAfter(message, "; reserved keyword: "); !word.empty()) {
    return absl::StrCat("Write #", word, " in the expression and add --name '#", word, "=", word,
                        "'.");
  }
  if (absl::StrContains(message, "name used in the document path is not defined")) {
    return "Define it with --name '#placeholder=attribute'.";
  }
  const absl::string_view token = TextAfter(message, "Syntax error; token: \"");
  const bool is_literal =
      !token.empty() && (absl::ascii_isdigit(static_cast<unsigned char>(token[0])) ||
                         token[0] == '"' || token[0] == '\'');
  if (is_literal || absl::StrContains(message, "value used in expression is not defined")) {
    return R"(Values need placeholders: write :v and add --values '{":v": 1}'.)";
  }
  return "";
}

}  // namespace

std::string KeyHint(const model::KeySchema& key, absl::string_view table) {
  return absl::StrCat(
      "Table ", table, " has the partition key ", KeyAttributeText(key.partition),
      key.sort.has_value() ? " and the sort key " + KeyAttributeText(*key.sort) : "", ".");
}

std::optional<model::KeySchema> KnownKey(client::Connection& connection, absl::string_view table) {
  std::optional<model::KeySchema> key;
  connection.RunAndWait([&](client::RequestSender& router) {
    const client::MapTable* found = router.map().FindTable(table);
    if (found != nullptr) key = client::SchemaOf(found->description).key;
  });
  return key;
}

absl::Status WithHint(client::Connection& connection, const absl::Status& status,
                      absl::string_view table) {
  if (KindOf(status) != ErrorKind::kValidation) return NamingTable(status, table);
  std::string hint = ExpressionHint(status.message());
  if (ContainsAny(status.message(), {"does not match the schema", "does not match schema type",
                                     "Missing the key", "Type mismatch for key", "missed key"})) {
    if (const auto key = KnownKey(connection, table)) hint = KeyHint(*key, table);
  }
  if (hint.empty()) return status;
  return MakeError(ErrorKind::kValidation, absl::StrCat(Sentence(status.message()), " ", hint));
}

}  // namespace ringleader::ctl

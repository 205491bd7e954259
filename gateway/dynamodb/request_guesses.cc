#include "gateway/dynamodb/request_guesses.h"

#include <cstring>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "client/protocol/request_kind.h"
#include "dynamodb/request/arn.h"

namespace ringleader::dynamodb {
namespace {

constexpr size_t kGuessedNameBytesMax = 1024;

// Returns the string that follows the first `member` and some of the `separators`.
absl::string_view StringAfter(absl::string_view body, absl::string_view member,
                              absl::string_view separators) {
  if (body.empty()) return "";  // memmem must not get a null pointer.
  const void* const found = memmem(body.data(), body.size(), member.data(), member.size());
  if (found == nullptr) return "";
  body = body.substr(
      static_cast<size_t>(static_cast<const char*>(found) - body.data()) + member.size(),
      kGuessedNameBytesMax);
  const size_t quote = body.find_first_not_of(separators);
  if (quote == absl::string_view::npos || body[quote] != '"') return "";
  body.remove_prefix(quote + 1);
  return body.substr(0, body.find('"'));
}

// Returns the word that follows FROM, INTO or UPDATE in the first PartiQL statement.
absl::string_view TableOfStatement(absl::string_view body) {
  const size_t start = body.find(R"("Statement")");
  if (start == absl::string_view::npos) return "";
  bool follows = false;
  for (const absl::string_view word :
       absl::StrSplit(body.substr(start, kGuessedNameBytesMax), absl::ByAnyChar(R"( "\)"),
                      absl::SkipEmpty())) {
    if (follows) return word;
    // A keyword may follow the letter of an escaped line break.
    for (const char* keyword : {"from", "into", "update"})
      follows |= absl::EndsWithIgnoreCase(word, keyword) && word.size() <= strlen(keyword) + 1;
  }
  return "";
}

absl::string_view GuessTableName(absl::string_view body) {
  absl::string_view table = StringAfter(body, R"("TableName")", ": \t\r\n");
  if (table.empty()) table = StringAfter(body, R"("RequestItems")", ":{ \t\r\n");
  return table.empty() ? TableOfStatement(body) : table;
}

// A limit is a number, so only its presence counts.
uint8_t GuessQueryForm(absl::string_view body) {
  const auto text = [body](const char* member) { return StringAfter(body, member, ": \t\r\n"); };
  return client::FormOfQuery(absl::StrContains(body, R"("Limit")"), text(R"("IndexName")"),
                             text(R"("KeyConditionExpression")"), text(R"("FilterExpression")"));
}

}  // namespace

gateway::RequestAdmission::Arrival GuessArrival(absl::string_view operation,
                                                absl::string_view body) {
  const bool is_bulk = operation == "Scan" || operation == "GetRecords";
  return {.operation = operation,
          .table = TableNameOf(GuessTableName(body)),
          .body_bytes = body.size(),
          .form = operation == "Query" ? GuessQueryForm(body) : uint8_t{0},
          .is_patient = is_bulk || absl::StartsWith(operation, "Batch"),
          .has_pages = is_bulk || operation == "Query" || operation == "BatchGetItem"};
}

}  // namespace ringleader::dynamodb

// ringctl sql: PartiQL statements from an argument, a script or a prompt.
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <iostream>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/key_value/bucket_format.h"
#include "common/env/text_file.h"
#include "ctl/frame/bucket_text.h"
#include "ctl/frame/cluster_facts.h"
#include "ctl/frame/context.h"
#include "ctl/frame/item_text.h"
#include "ctl/frame/output.h"
#include "ctl/repair/bulk_change.h"
#include "ctl/repair/matches.h"
#include "ctl/tables/row_text.h"
#include "ctl/tables/sql_statement.h"
#include "ctl/transfer/import_files.h"
#include "dynamodb/statement_page.h"
#include "jobs/formats/text_input.h"
#include "model/json.h"
#include "model/partiql/token_reader.h"

namespace ringleader::ctl {
namespace {

namespace partiql = model::partiql;

// Exceeds the longest valid statement.
constexpr size_t kPendingBytesMax = 4 * partiql::kStatementCharactersMax + 1;

struct SqlArguments {
  std::optional<std::string> statement;
  std::string parameters;
  bool is_dynamodb_json = false;
  bool changes_many = false;
  BulkArguments bulk;
};

// The model's errors have no ErrorKind.
absl::Status AsValidation(const absl::Status& status) {
  return absl::IsInvalidArgument(status) ? MakeError(ErrorKind::kValidation, status.message())
                                         : status;
}

absl::StatusOr<std::vector<AttributeValue>> ParseSqlParameters(const std::string& json) {
  if (json.empty()) return std::vector<AttributeValue>();
  const absl::StatusOr<Item> wrapped =
      model::ItemFromPlainJson(absl::StrCat("{\"parameters\": ", json, "}"));
  if (wrapped.ok() && wrapped->size() == 1 && wrapped->begin()->value.is_list()) {
    return wrapped->begin()->value.list();
  }
  return MakeError(ErrorKind::kValidation,
                   absl::StrCat("--parameters must be a JSON array, such as [\"ada\", 36]",
                                wrapped.ok() ? "" : ": ", wrapped.status().message()));
}

std::vector<std::string> LeadingColumns(const partiql::Statement& statement,
                                        const model::KeySchema& key) {
  std::vector<std::string> names;
  names.reserve(statement.columns.size() + 2);
  for (const model::Path& column : statement.columns) names.push_back(partiql::ColumnName(column));
  names.push_back(key.partition.name);
  if (key.sort.has_value()) names.push_back(key.sort->name);
  return names;
}

// SqlSession runs statements on one connection and prints their results, a page at a time.
class SqlSession {
 public:
  SqlSession(const Context& context, const SqlArguments& arguments, client::Connection& connection)
      : context_(context),
        arguments_(arguments),
        connection_(connection),
        is_json_(context.is_json() || arguments.is_dynamodb_json) {}

  absl::Status Run(const SqlStatement& sql) {
    const partiql::Statement& statement = sql.partiql;
    ASSIGN_OR_RETURN(const coordinator::v1::Table table,
                     FindTable(connection_, statement.table, statement.index));
    const model::TableSchema schema = client::SchemaOf(table);
    WarnOfTextComparison(statement, schema);
    if (arguments_.changes_many)
      return RunBulkChange(context_, connection_, arguments_.bulk, statement);
    ASSIGN_OR_RETURN(const partiql::Plan plan, PlanWithHint(statement, schema));
    ASSIGN_OR_RETURN(const uint64_t rows,
                     sql.counts ? PrintCount(sql, schema) : PrintPages(sql, plan, schema));
    if (is_json_) return absl::OkStatus();
    Print(plan.is_read() ? absl::StrCat("(", rows, rows == 1 ? " row)\n" : " rows)\n") : "OK\n");
    return absl::OkStatus();
  }

 private:
  static absl::StatusOr<partiql::Plan> PlanWithHint(const partiql::Statement& statement,
                                                    const model::TableSchema& schema) {
    absl::StatusOr<partiql::Plan> plan = partiql::PlanStatement(statement, schema);
    if (!absl::StrContains(plan.status().message(), "mandatory equality")) return plan;
    return MakeError(ErrorKind::kValidation,
                     absl::StrCat(plan.status().message(),
                                  ". `ringctl sql --many` changes every item that matches"));
  }

  void WarnOfTextComparison(const partiql::Statement& statement,
                            const model::TableSchema& schema) const {
    const std::optional<std::string> text = ComparedString(statement, key_value::kBucketValue);
    if (!text.has_value() || !IsBucket(schema)) return;
    context_.Warn(absl::StrCat(
        "a bucket stores its values as binary, which never equals a string. Write ? in its place, ",
        R"(and add --parameters '[{"$binary": ")", absl::Base64Escape(*text), "\"}]'"));
  }

  // These two return the number of rows that they have printed.
  absl::StatusOr<uint64_t> PrintCount(const SqlStatement& sql, const model::TableSchema& schema) {
    if (sql.limit == 0) return 0;
    ASSIGN_OR_RETURN(const uint64_t count, CountRows(connection_, sql.partiql, schema));
    ASSIGN_OR_RETURN(const Item row, ParseItem(absl::StrCat("{\"count\": ", count, "}")));
    PrintRows({row}, {}, schema);
    return 1;
  }

  absl::StatusOr<uint64_t> PrintPages(const SqlStatement& sql, const partiql::Plan& plan,
                                      const model::TableSchema& schema) {
    // Without a condition, every item that is read is a row.
    const auto page_items = static_cast<uint32_t>(
        sql.partiql.where.has_value() || sql.limit > INT32_MAX ? 0 : sql.limit);
    uint64_t rows = 0;
    for (std::string token; rows < sql.limit;) {
      ASSIGN_OR_RETURN(dynamodb::StatementPage page,
                       dynamodb::StatementPage::Start(plan, page_items, token));
      while (!page.done()) RETURN_IF_ERROR(Send(page));
      page.rows().resize(std::min<uint64_t>(page.rows().size(), sql.limit - rows));
      rows += page.rows().size();
      PrintRows(std::move(page.rows()), LeadingColumns(sql.partiql, schema.key), schema);
      token = page.NextToken();
      if (token.empty()) break;
    }
    return rows;
  }

  absl::Status Send(dynamodb::StatementPage& page) {
    const data::v1::Request request = page.NextRequest();
    const data::v1::Response response = connection_.ExecuteAndWait({request}).front();
    if (request.has_put() && response.error() == data::v1::ERROR_CONDITION_FAILED) {
      return MakeError(ErrorKind::kConditionFailed, dynamodb::kDuplicateKeyMessage);
    }
    RETURN_IF_ERROR(client::StatusOfResponse(response));
    return page.Take(response);
  }

  void PrintRows(std::vector<Item> rows, const std::vector<std::string>& leading,
                 const model::TableSchema& schema) const {
    if (is_json_) {
      for (const Item& row : rows) Print(ItemText(row, arguments_.is_dynamodb_json) + "\n");
      return;
    }
    for (Item& row : rows) row = WithTextValue(schema, std::move(row));
    Print(RowsText(rows, leading));
  }

  const Context& context_;
  const SqlArguments& arguments_;
  client::Connection& connection_;
  const bool is_json_;
};

// Appends a line to `pending`, or stops at kPendingBytesMax. Returns false at the end of the input.
absl::StatusOr<bool> ReadSqlLine(records::TextInput& input, std::string& pending) {
  const size_t room = kPendingBytesMax - pending.size();
  const size_t end = input.FindLineEnd(0, room);
  const absl::string_view line = input.text().substr(0, std::min(end + 1, room));
  const bool has_more = line.size() > end || line.size() == room;
  // The advice after the semicolon is that for an import.
  if (const absl::string_view cause = input.status().message(); !has_more && !cause.empty()) {
    return MakeError(ErrorKind::kValidation,
                     absl::StrCat("standard input: ", cause.substr(0, cause.find(';'))));
  }
  absl::StrAppend(&pending, line);
  input.Skip(line.size());
  return has_more;
}

// Scripts that were joined, or that a shell has put into the argument, keep their byte order marks.
std::string WithoutLeadingMark(std::string text) {
  const size_t mark = text.find(kUtf8Mark.data(), 0, kUtf8Mark.size());
  if (mark != std::string::npos && partiql::IsBlank(text.substr(0, mark)))
    text.erase(mark, kUtf8Mark.size());
  return text;
}

absl::Status RunSqlText(SqlSession& session, absl::string_view text) {
  if (partiql::IsBlank(text)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const SqlStatement statement,
                   ParseSqlStatement(std::string(absl::StripAsciiWhitespace(text)), {}));
  return session.Run(statement);
}

// `line` is the one on which `text` begins.
absl::Status NamingLine(const absl::Status& status, size_t line, absl::string_view text) {
  if (status.ok()) return status;
  return MakeError(KindOf(status), absl::StrCat("line ", line + LinesBeforeStatement(text), ": ",
                                                status.message()));
}

// A script ends at its first error. At a terminal, the error is printed and the prompt returns.
absl::Status RunSqlInput(SqlSession& session) {
  const bool is_terminal = isatty(STDIN_FILENO) != 0;
  if (is_terminal) std::cerr << "End each statement with a semicolon. Ctrl-D exits.\nsql> ";
  uint64_t bytes_read = 0;
  records::TextInput input(ReadFileBytes("-", &bytes_read), "UTF-8");
  std::string pending;
  size_t line = 1;  // on which `pending` begins
  for (bool has_more = true; has_more;) {
    ASSIGN_OR_RETURN(has_more, ReadSqlLine(input, pending));
    pending = WithoutLeadingMark(std::move(pending));
    while (!pending.empty()) {
      const std::optional<size_t> length = partiql::FirstStatementLength(pending);
      if (!length.has_value() && pending.size() >= kPendingBytesMax) {
        return NamingLine(AsValidation(partiql::ParseStatement(pending, {}).status()), line,
                          pending);
      }
      if (!length.has_value() && has_more && !partiql::IsBlank(pending)) break;
      const std::string text = pending.substr(0, length.value_or(pending.size()));
      pending = WithoutLeadingMark(pending.substr(text.size()));
      const absl::Status status = AsValidation(RunSqlText(session, text));
      std::fflush(stdout);
      if (!is_terminal) RETURN_IF_ERROR(NamingLine(status, line, text));
      line += static_cast<size_t>(std::ranges::count(text, '\n'));
      if (!status.ok()) std::cerr << KindName(KindOf(status)) << ": " << status.message() << "\n";
    }
    if (is_terminal && has_more) std::cerr << (pending.empty() ? "sql> " : "  -> ");
  }
  if (is_terminal) std::cerr << "\n";
  return absl::OkStatus();
}

absl::Status RunSql(const Context& context, const SqlArguments& arguments) {
  std::optional<SqlStatement> statement;
  if (arguments.statement.has_value()) {
    ASSIGN_OR_RETURN(auto parameters, ParseSqlParameters(arguments.parameters));
    ASSIGN_OR_RETURN(statement, ParseSqlStatement(WithoutLeadingMark(*arguments.statement),
                                                  std::move(parameters)));
  }
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  SqlSession session(context, arguments, *connection);
  return statement.has_value() ? session.Run(*statement) : RunSqlInput(session);
}

}  // namespace

void AddSqlCommand(CLI::App& app, Context& context) {
  CLI::App* command = app.add_subcommand("sql", "Run PartiQL statements");
  auto arguments = std::make_shared<SqlArguments>();
  CLI::Option* statement = command->add_option_function<std::string>(
      "statement", [arguments](const std::string& text) { arguments->statement = text; },
      "A SELECT, INSERT, UPDATE or DELETE. A SELECT may have COUNT(*) and LIMIT. Without it, "
      "statements that end with a semicolon are "
      "read from standard input");
  command
      ->add_option("--parameters", arguments->parameters,
                   R"(The values of the question marks as a JSON array, such as ["ada", 36])")
      ->needs(statement);
  command->add_flag("--dynamodb-json", arguments->is_dynamodb_json, "Print items as DynamoDB JSON");
  CLI::Option* many = command->add_flag(
      "--many", arguments->changes_many,
      "Run the UPDATE or DELETE once on every item that its WHERE matches. It shows them and asks");
  AddBulkOptions(*command, arguments->bulk, many->needs(statement));
  command->callback([&context, arguments] {
    context.run = [&context, arguments] { return AsValidation(RunSql(context, *arguments)); };
  });
}

}  // namespace ringleader::ctl

// ringctl sql: PartiQL statements from an argument, a script or a prompt.
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <iostream>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "ctl/frame/context.h"
#include "ctl/frame/item_text.h"
#include "ctl/frame/output.h"
#include "ctl/tables/row_text.h"
#include "dynamodb/statement_page.h"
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
      : connection_(connection),
        is_json_(context.is_json() || arguments.is_dynamodb_json),
        is_dynamodb_json_(arguments.is_dynamodb_json) {}

  absl::Status Run(const partiql::Statement& statement) {
    ASSIGN_OR_RETURN(const model::TableSchema schema, SchemaFor(statement));
    ASSIGN_OR_RETURN(const partiql::Plan plan, partiql::PlanStatement(statement, schema));
    size_t rows = 0;
    std::string token;
    do {
      ASSIGN_OR_RETURN(dynamodb::StatementPage page,
                       dynamodb::StatementPage::Start(plan, 0, token));
      while (!page.done()) RETURN_IF_ERROR(Send(page));
      PrintRows(page.rows(), LeadingColumns(statement, schema.key));
      rows += page.rows().size();
      token = page.NextToken();
    } while (!token.empty());
    if (is_json_) return absl::OkStatus();
    Print(plan.is_read() ? absl::StrCat("(", rows, rows == 1 ? " row)\n" : " rows)\n") : "OK\n");
    return absl::OkStatus();
  }

 private:
  // The map may lag behind a table or index that was just created.
  absl::StatusOr<model::TableSchema> SchemaFor(const partiql::Statement& statement) {
    std::optional<model::TableSchema> known;
    connection_.RunAndWait([&](client::RequestSender& router) {
      if (const client::MapTable* table = router.map().FindTable(statement.table)) {
        if (statement.index.empty() || HasIndex(*table, statement.index)) known = table->schema;
      }
    });
    if (known.has_value()) return *std::move(known);
    coordinator::v1::TableRequest request;
    request.set_name(statement.table);
    const auto found =
        connection_.Administer<coordinator::v1::TableResponse>("DescribeTable", request);
    if (found.ok()) return client::SchemaOf(found->table());
    if (KindOf(found.status()) != ErrorKind::kNotFound) return found.status();
    return MakeError(ErrorKind::kTableNotFound, found.status().message());
  }

  static bool HasIndex(const client::MapTable& table, const std::string& name) {
    const auto& indexes = table.description.schema().indexes();
    return std::any_of(indexes.begin(), indexes.end(),
                       [&](const auto& index) { return index.name() == name; });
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

  void PrintRows(const std::vector<Item>& rows, const std::vector<std::string>& leading) const {
    if (!is_json_) return Print(RowsText(rows, leading));
    for (const Item& row : rows) Print(ItemText(row, is_dynamodb_json_) + "\n");
  }

  client::Connection& connection_;
  const bool is_json_;
  const bool is_dynamodb_json_;
};

// Appends a line of standard input to `pending`, or stops at kPendingBytesMax. Returns false at the
// end of the input.
bool ReadSqlLine(std::string& pending) {
  while (pending.size() < kPendingBytesMax) {
    const int c = std::getchar();
    if (c == EOF) return false;
    pending.push_back(static_cast<char>(c));
    if (c == '\n') break;
  }
  return true;
}

absl::Status RunSqlText(SqlSession& session, absl::string_view text) {
  if (partiql::IsBlank(text)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const partiql::Statement statement,
                   partiql::ParseStatement(absl::StripAsciiWhitespace(text), {}));
  return session.Run(statement);
}

// A script ends at its first error. At a terminal, the error is printed and the prompt returns.
absl::Status RunSqlInput(SqlSession& session) {
  const bool is_terminal = isatty(STDIN_FILENO) != 0;
  if (is_terminal) std::cerr << "End each statement with a semicolon. Ctrl-D exits.\n";
  std::string pending;
  for (bool has_more = true; has_more;) {
    if (is_terminal) std::cerr << (pending.empty() ? "sql> " : "  -> ");
    has_more = ReadSqlLine(pending);
    while (!pending.empty()) {
      const std::optional<size_t> length = partiql::FirstStatementLength(pending);
      if (!length.has_value() && pending.size() >= kPendingBytesMax) {
        return partiql::ParseStatement(pending, {}).status();
      }
      if (!length.has_value() && has_more && !partiql::IsBlank(pending)) break;
      const std::string text = pending.substr(0, length.value_or(pending.size()));
      pending.erase(0, text.size());
      const absl::Status status = AsValidation(RunSqlText(session, text));
      std::fflush(stdout);
      if (!is_terminal) RETURN_IF_ERROR(status);
      if (!status.ok()) std::cerr << KindName(KindOf(status)) << ": " << status.message() << "\n";
    }
  }
  if (is_terminal) std::cerr << "\n";
  return absl::OkStatus();
}

absl::Status RunSql(const Context& context, const SqlArguments& arguments) {
  std::optional<partiql::Statement> statement;
  if (arguments.statement.has_value()) {
    ASSIGN_OR_RETURN(auto parameters, ParseSqlParameters(arguments.parameters));
    ASSIGN_OR_RETURN(statement,
                     partiql::ParseStatement(*arguments.statement, std::move(parameters)));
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
      "A SELECT, INSERT, UPDATE or DELETE. Without it, statements that end with a semicolon are "
      "read from standard input");
  command
      ->add_option("--parameters", arguments->parameters,
                   R"(The values of the question marks as a JSON array, such as ["ada", 36])")
      ->needs(statement);
  command->add_flag("--dynamodb-json", arguments->is_dynamodb_json, "Print items as DynamoDB JSON");
  command->callback([&context, arguments] {
    context.run = [&context, arguments] { return AsValidation(RunSql(context, *arguments)); };
  });
}

}  // namespace ringleader::ctl

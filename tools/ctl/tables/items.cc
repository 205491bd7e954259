// ringctl put|get|update|delete|query|scan|search.
#include <unistd.h>

#include <charconv>
#include <memory>

#include "absl/strings/str_cat.h"
#include "client/protocol/table_description.h"
#include "common/base/status.h"
#include "ctl/frame/bucket_text.h"
#include "ctl/frame/cluster_facts.h"
#include "ctl/frame/context.h"
#include "ctl/frame/hints.h"
#include "ctl/frame/item_text.h"
#include "ctl/frame/output.h"
#include "model/json.h"
#include "model/json/writer.h"
#include "model/vector.h"

namespace ringleader::ctl {
namespace {

// What these commands take, each a part of it.
struct ItemArguments {
  std::string table;
  std::string item;  // or key, or update
  std::string update;
  std::string condition;
  std::string key_condition;
  std::string filter;
  std::string projection;
  std::string values;
  std::string index;
  std::string vector;
  std::vector<std::string> names;
  bool is_eventual = false;
  bool is_backward = false;
  bool is_dynamodb_json = false;
  bool all_attributes = false;
  uint32_t limit = 0;
};

constexpr char kItemHelp[] =
    R"(Plain JSON, such as {"id": "ada"}, or DynamoDB JSON: {"id": {"S": "ada"}})";

std::shared_ptr<ItemArguments> AddTableArgument(CLI::App& command) {
  auto arguments = std::make_shared<ItemArguments>();
  command.add_option("table", arguments->table, "The table's name")->required();
  command.add_flag("--dynamodb-json", arguments->is_dynamodb_json, "Print items as DynamoDB JSON");
  command.add_option("--name", arguments->names,
                     "Define a name placeholder as #placeholder=attribute; may be repeated");
  return arguments;
}

void AddValues(CLI::App& command, ItemArguments& arguments) {
  command.add_option("--values", arguments.values,
                     R"(Value placeholders as JSON, such as {":v": 1})");
}

absl::StatusOr<model::Item> ParseNamed(const std::string& text, absl::string_view what) {
  if (text.empty()) return model::Item();
  auto item = ParseItem(text);
  if (!item.ok()) {
    return MakeError(ErrorKind::kValidation, absl::StrCat(what, ": ", item.status().message()));
  }
  return item;
}

absl::StatusOr<WriteOptions> WriteOptionsOf(const ItemArguments& arguments) {
  WriteOptions options{.condition = arguments.condition};
  options.return_item_on_condition_failure = true;
  ASSIGN_OR_RETURN(options.names, ParseNames(arguments.names));
  ASSIGN_OR_RETURN(options.values, ParseNamed(arguments.values, "--values"));
  return options;
}

absl::StatusOr<QueryOptions> QueryOptionsOf(const ItemArguments& arguments) {
  QueryOptions options{.key_condition = arguments.key_condition,
                       .filter = arguments.filter,
                       .projection = arguments.projection,
                       .backward = arguments.is_backward,
                       .index = arguments.index,
                       .all_attributes = arguments.all_attributes};
  if (arguments.is_eventual) options.consistency = Consistency::kEventual;
  ASSIGN_OR_RETURN(options.names, ParseNames(arguments.names));
  ASSIGN_OR_RETURN(options.values, ParseNamed(arguments.values, "--values"));
  return options;
}

void PrintItem(const model::Item& item, const ItemArguments& arguments) {
  Print(ItemText(item, arguments.is_dynamodb_json) + "\n");
}

// Returns the schema by which a bucket's values are shown as text, or an empty one. Only a terminal
// gets text, because a program that reads the output needs the values' types.
model::TableSchema ShownSchema(const Context& context, client::Connection& connection,
                               const ItemArguments& arguments) {
  if (context.is_json() || arguments.is_dynamodb_json || isatty(STDOUT_FILENO) == 0) return {};
  const auto table = FindTable(connection, arguments.table);
  return table.ok() ? client::SchemaOf(*table) : model::TableSchema();
}

absl::Status WriteStatus(const absl::Status& status, const ItemArguments& arguments) {
  if (const auto item = FailedItem(status); item.has_value()) {
    return MakeError(KindOf(status), absl::StrCat(status.message(), "; the item is ",
                                                  ItemText(*item, arguments.is_dynamodb_json)));
  }
  return status;
}

enum class Write { kPut, kUpdate, kDelete };

absl::Status RunWrite(const Context& context, const ItemArguments& arguments, Write write) {
  ASSIGN_OR_RETURN(const model::Item item, ParseNamed(arguments.item, "the item or key"));
  ASSIGN_OR_RETURN(WriteOptions options, WriteOptionsOf(arguments));
  if (write == Write::kUpdate) options.return_values = ReturnValues::kAllNew;
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  absl::StatusOr<WriteResult> result;
  if (write == Write::kPut) result = connection->Put(arguments.table, item, options);
  if (write == Write::kDelete) result = connection->Remove(arguments.table, item, options);
  if (write == Write::kUpdate) {
    result = connection->Update(arguments.table, item, arguments.update, options);
  }
  if (!result.ok()) {
    return WithHint(*connection, WriteStatus(result.status(), arguments), arguments.table);
  }
  if (write == Write::kUpdate) PrintItem(result->item, arguments);
  return absl::OkStatus();
}

absl::Status RunGet(const Context& context, const ItemArguments& arguments) {
  ASSIGN_OR_RETURN(const model::Item key, ParseNamed(arguments.item, "the key"));
  ReadOptions options{.projection = arguments.projection};
  if (arguments.is_eventual) options.consistency = Consistency::kEventual;
  ASSIGN_OR_RETURN(options.names, ParseNames(arguments.names));
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  const auto result = connection->Get(arguments.table, key, options);
  if (!result.ok()) return WithHint(*connection, result.status(), arguments.table);
  if (!result->found) return MakeError(ErrorKind::kNotFound, "there is no such item");
  PrintItem(WithTextValue(ShownSchema(context, *connection, arguments), result->item), arguments);
  return absl::OkStatus();
}

// Page after page, until the end or --limit items.
absl::Status RunQuery(const Context& context, const ItemArguments& arguments, bool is_scan) {
  ASSIGN_OR_RETURN(QueryOptions options, QueryOptionsOf(arguments));
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  const model::TableSchema shown = ShownSchema(context, *connection, arguments);
  uint64_t printed = 0;
  while (true) {
    auto page = is_scan ? connection->Scan(arguments.table, options)
                        : connection->Query(arguments.table, options);
    if (!page.ok()) return WithHint(*connection, page.status(), arguments.table);
    for (model::Item& item : page->items) {
      PrintItem(WithTextValue(shown, std::move(item)), arguments);
      if (++printed == arguments.limit) return absl::OkStatus();
    }
    if (page->last_key.empty()) return absl::OkStatus();
    options.start_key = page->last_key;
  }
}

absl::StatusOr<std::vector<float>> ParseVector(absl::string_view json) {
  const auto item = model::ItemFromPlainJson(absl::StrCat(R"({"vector": )", json, "}"));
  if (item.ok() && item->size() == 1) {
    if (auto floats = model::FloatsOf(*item->Find("vector"))) return *std::move(floats);
  }
  return MakeError(ErrorKind::kValidation,
                   "--vector takes a JSON list of 32-bit floats, such as [0.5, -1, 0]");
}

// Returns the indexed vector of the item that --like names.
absl::StatusOr<std::vector<float>> ReadVector(client::Connection& connection,
                                              const ItemArguments& arguments) {
  ASSIGN_OR_RETURN(const model::Item key, ParseNamed(arguments.item, "--like"));
  ASSIGN_OR_RETURN(const TableDescription table, connection.DescribeTable(arguments.table));
  for (const IndexDescription& index : table.indexes) {
    if (index.definition.name != arguments.index || !index.definition.vector.has_value()) continue;
    const std::string& attribute = index.definition.vector->attribute;
    ASSIGN_OR_RETURN(const auto result,
                     connection.Get(arguments.table, key,
                                    ReadOptions{.projection = "#v", .names = {{"#v", attribute}}}));
    if (!result.found) return MakeError(ErrorKind::kNotFound, "--like: there is no such item");
    if (const model::AttributeValue* const value = result.item.Find(attribute)) {
      if (auto floats = model::FloatsOf(*value)) return *std::move(floats);
    }
    return MakeError(ErrorKind::kValidation,
                     absl::StrCat("--like: the item has no vector in '", attribute, "'"));
  }
  return MakeError(ErrorKind::kValidation,
                   absl::StrCat("table ", arguments.table, " has no vector index '",
                                arguments.index, "'; `ringctl table describe` lists its indexes"));
}

absl::Status RunSearch(const Context& context, const ItemArguments& arguments) {
  SearchOptions options{.index = arguments.index,
                        .top_k = arguments.limit,
                        .condition = arguments.condition,
                        .projection = arguments.projection};
  ASSIGN_OR_RETURN(options.names, ParseNames(arguments.names));
  ASSIGN_OR_RETURN(options.values, ParseNamed(arguments.values, "--values"));
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  ASSIGN_OR_RETURN(options.vector, arguments.item.empty() ? ParseVector(arguments.vector)
                                                          : ReadVector(*connection, arguments));
  const auto matches = connection->Search(arguments.table, options);
  if (!matches.ok()) return WithHint(*connection, matches.status(), arguments.table);
  Table rows({"score", "item"});
  for (const SearchMatch& match : *matches) {
    const std::string item = ItemText(match.item, arguments.is_dynamodb_json);
    if (context.is_json()) {
      char digits[32];
      const std::string score(digits, std::to_chars(digits, std::end(digits), match.score).ptr);
      Print(model::JsonWriter::Spaced().Raw("score", score).Raw("item", item).Line());
    } else {
      rows.Add({absl::StrCat(match.score), item});
    }
  }
  if (!context.is_json()) Print(rows.Text());
  return absl::OkStatus();
}

void AddSearch(CLI::App& app, Context& context) {
  CLI::App* command = app.add_subcommand("search", "Print the items that are nearest to a vector");
  auto arguments = AddTableArgument(*command);
  command->add_option("index", arguments->index, "The vector index")->required();
  CLI::Option* vector = command->add_option("--vector", arguments->vector,
                                            "The vector as a JSON list, such as [0.5, -1, 0]");
  command
      ->add_option("--like", arguments->item,
                   R"(Use the vector of the item with this key, such as {"id": "ada"})")
      ->excludes(vector);
  command->add_option("--condition", arguments->condition,
                      "A condition on the index's key and filters, such as: tenant = :t");
  command->add_option("--projection", arguments->projection, "Print only these attributes");
  command->add_option("--limit", arguments->limit, "Print at most this many items")
      ->default_val(10)
      ->check(CLI::Range(int64_t{1}, model::kSearchMatchesMax));
  AddValues(*command, *arguments);
  command->callback([&context, arguments] {
    if (arguments->vector.empty() && arguments->item.empty())
      throw CLI::ValidationError("`ringctl search` needs --vector or --like");
    context.run = [&context, arguments] { return RunSearch(context, *arguments); };
  });
}

void AddWrite(CLI::App& app, Context& context, const char* name, const char* help, Write write) {
  CLI::App* command = app.add_subcommand(name, help);
  auto arguments = AddTableArgument(*command);
  command->add_option(write == Write::kPut ? "item" : "key", arguments->item, kItemHelp)
      ->required();
  if (write == Write::kUpdate) {
    command
        ->add_option("update", arguments->update,
                     "An update expression, such as: SET age = :a REMOVE nick")
        ->required();
  }
  command->add_option("--condition", arguments->condition,
                      "Write only if this condition expression is true");
  AddValues(*command, *arguments);
  command->callback([&context, arguments, write] {
    context.run = [&context, arguments, write] { return RunWrite(context, *arguments, write); };
  });
}

void AddRead(CLI::App& app, Context& context, const char* name, const char* help, bool is_scan) {
  CLI::App* command = app.add_subcommand(name, help);
  auto arguments = AddTableArgument(*command);
  if (!is_scan) {
    command
        ->add_option("condition", arguments->key_condition,
                     "A key condition, such as: id = :id AND n > :n")
        ->required();
    command->add_flag("--backward", arguments->is_backward,
                      "Print items in descending order of the sort key");
  }
  CLI::Option* index =
      command->add_option("--index", arguments->index, "Read this secondary index");
  command
      ->add_flag("--all-attributes", arguments->all_attributes,
                 "Print whole items, not only the attributes that a local index projects")
      ->needs(index);
  command->add_option("--filter", arguments->filter,
                      "Print only items that match this condition expression");
  command->add_option("--projection", arguments->projection, "Print only these attributes");
  command->add_option("--limit", arguments->limit, "Print at most this many items; 0 prints all");
  command->add_flag("--eventual", arguments->is_eventual,
                    "Allow any replica to answer; the result may be stale");
  AddValues(*command, *arguments);
  command->callback([&context, arguments, is_scan] {
    context.run = [&context, arguments, is_scan] { return RunQuery(context, *arguments, is_scan); };
  });
}

}  // namespace

void AddItemCommands(CLI::App& app, Context& context) {
  AddWrite(app, context, "put", "Create or replace an item", Write::kPut);
  CLI::App* get =
      app.add_subcommand("get", "Print an item. Exits with 1 if the item does not exist");
  auto arguments = AddTableArgument(*get);
  get->add_option("key", arguments->item, kItemHelp)->required();
  get->add_option("--projection", arguments->projection, "Print only these attributes");
  get->add_flag("--eventual", arguments->is_eventual,
                "Allow any replica to answer; the result may be stale");
  get->callback([&context, arguments] {
    context.run = [&context, arguments] { return RunGet(context, *arguments); };
  });
  AddWrite(app, context, "update", "Update an item and print the result", Write::kUpdate);
  AddWrite(app, context, "delete", "Delete an item", Write::kDelete);
  AddRead(app, context, "query", "Print the items of one partition key", false);
  AddRead(app, context, "scan", "Print all items of a table", true);
  AddSearch(app, context);
}

}  // namespace ringleader::ctl

// ringctl table create|update|describe|list|delete.
#include <memory>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "ctl/apply/apply.h"
#include "ctl/frame/context.h"
#include "ctl/frame/item_text.h"
#include "ctl/frame/output.h"
#include "ctl/frame/table_text.h"

namespace ringleader::ctl {
namespace {

constexpr Duration kBackfillCheckPeriod = std::chrono::seconds(10);
constexpr char kGlobalIndexHelp[] =
    "Global index: NAME,key=ATTRIBUTE:TYPE[,sort=ATTRIBUTE:TYPE][,include=ATTRIBUTE|,keys-only]. "
    "The option, key, sort and include may be repeated";
constexpr char kVectorIndexHelp[] =
    "Vector index: NAME,vector=ATTRIBUTE,dimensions=N and optionally distance=cosine (default), "
    "euclidean or dot-product, key=ATTRIBUTE:TYPE, filter=ATTRIBUTE:TYPE, and include=ATTRIBUTE or "
    "keys-only. The option, filter and include may be repeated";
constexpr char kExpiryHelp[] =
    "Delete an item once this attribute, in seconds since 1970, is in the past";

struct CreateArguments {
  std::string name;
  std::string key;
  std::string sort;
  std::vector<std::string> global_indexes;
  std::vector<std::string> vector_indexes;
  std::vector<std::string> local_indexes;
  TableOptions options;
};

struct UpdateArguments {
  std::string name;
  std::vector<std::string> global_indexes;
  std::vector<std::string> vector_indexes;
  TableUpdate update;
  bool waits = false;
};

void PrintTable(const Context& context, const TableDescription& description) {
  Print(context.is_json() ? DescriptionJson(description) : DescriptionText(description));
}

absl::Status RunCreateTable(const Context& context, const CreateArguments& arguments) {
  KeySchema key;
  ASSIGN_OR_RETURN(key.partition, ParseKeyAttribute(arguments.key));
  if (!arguments.sort.empty()) {
    ASSIGN_OR_RETURN(key.sort, ParseKeyAttribute(arguments.sort));
  }
  TableOptions options = arguments.options;
  ASSIGN_OR_RETURN(options.indexes, ParseIndexes(arguments.local_indexes, IndexKind::kLocal));
  ASSIGN_OR_RETURN(const auto global, ParseIndexes(arguments.global_indexes, IndexKind::kGlobal));
  options.indexes.insert(options.indexes.end(), global.begin(), global.end());
  RETURN_IF_ERROR(AppendVectorIndexes(arguments.vector_indexes, options.indexes));
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  ASSIGN_OR_RETURN(const TableDescription description,
                   connection->CreateTableWithOptions(arguments.name, key, options));
  PrintTable(context, description);
  return absl::OkStatus();
}

bool IsBackfilling(const client::ClusterMap& map, uint64_t table_id) {
  const client::MapTable* table = map.FindTable(table_id);
  return table != nullptr &&
         absl::c_any_of(table->description.schema().indexes(), [](const auto& index) {
           return index.state() == coordinator::v1::INDEX_STATE_BACKFILLING;
         });
}

absl::Status RunUpdateTable(const Context& context, const UpdateArguments& arguments) {
  TableUpdate update = arguments.update;
  ASSIGN_OR_RETURN(update.create_indexes,
                   ParseIndexes(arguments.global_indexes, IndexKind::kGlobal));
  RETURN_IF_ERROR(AppendVectorIndexes(arguments.vector_indexes, update.create_indexes));
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  ASSIGN_OR_RETURN(const TableDescription updated, connection->UpdateTable(arguments.name, update));
  const auto is_done = [&](const client::ClusterMap& map) {
    return !IsBackfilling(map, updated.id);
  };
  // A backfill may take hours, so the wait has no deadline. It ends if no coordinator responds.
  while (arguments.waits && !connection->AwaitMapWhere(kBackfillCheckPeriod, is_done)) {
    RETURN_IF_ERROR(connection->DescribeTable(arguments.name).status());
  }
  ASSIGN_OR_RETURN(const TableDescription description, connection->DescribeTable(arguments.name));
  PrintTable(context, description);
  return absl::OkStatus();
}

// `view` is a StreamView or an optional one, and outlives the parsing.
template <typename View>
CLI::Option* AddStreamOption(CLI::App& command, View& view) {
  std::vector<std::string> names;
  for (const auto& [name, each] : StreamViewNames()) names.push_back(name);
  return command
      .add_option_function<std::string>(
          "--stream", [&view](const std::string& name) { view = StreamViewNames().at(name); },
          "Record every change in a stream: keys-only, new-image, old-image or new-and-old-images")
      ->check(CLI::IsMember(names));
}

void AddCreate(CLI::App& group, Context& context) {
  CLI::App* command = group.add_subcommand("create", "Create a table");
  auto arguments = std::make_shared<CreateArguments>();
  command
      ->add_option("name", arguments->name,
                   "3 to 255 letters, digits, underscores, hyphens or dots")
      ->required();
  command
      ->add_option("--key", arguments->key,
                   "The partition key as name:type; the type is S (default), N or B")
      ->required();
  command->add_option("--sort", arguments->sort, "The sort key as name:type, if the table has one");
  command->add_option("--global-index", arguments->global_indexes, kGlobalIndexHelp)
      ->allow_extra_args(false);
  command->add_option("--vector-index", arguments->vector_indexes, kVectorIndexHelp)
      ->allow_extra_args(false);
  command
      ->add_option("--local-index", arguments->local_indexes,
                   "Local index: NAME,sort=ATTRIBUTE:TYPE[,include=ATTRIBUTE|,keys-only]. The "
                   "option and include may be repeated")
      ->allow_extra_args(false);
  command->add_option("--expiry", arguments->options.expiry_attribute, kExpiryHelp);
  AddStreamOption(*command, arguments->options.stream);
  command->add_flag("--protect", arguments->options.deletion_protection,
                    "Refuse to delete the table");
  command->callback([&context, arguments] {
    context.run = [&context, arguments] { return RunCreateTable(context, *arguments); };
  });
}

void AddUpdate(CLI::App& group, Context& context) {
  CLI::App* command = group.add_subcommand(
      "update", "Change a table's indexes, expiry, stream or deletion protection");
  auto arguments = std::make_shared<UpdateArguments>();
  TableUpdate& update = arguments->update;
  command->add_option("name", arguments->name, "The table's name")->required();
  command->add_option("--global-index", arguments->global_indexes, kGlobalIndexHelp)
      ->allow_extra_args(false);
  command->add_option("--vector-index", arguments->vector_indexes, kVectorIndexHelp)
      ->allow_extra_args(false);
  command->add_option("--delete-index", update.delete_indexes, "Delete this global or vector index")
      ->allow_extra_args(false);
  CLI::Option* expiry = command->add_option_function<std::string>(
      "--expiry", [&update](const std::string& name) { update.expiry_attribute = name; },
      kExpiryHelp);
  command
      ->add_flag_callback(
          "--no-expiry", [&update] { update.expiry_attribute = ""; }, "Turn expiry off")
      ->excludes(expiry);
  CLI::Option* stream = AddStreamOption(*command, update.stream);
  command
      ->add_flag_callback(
          "--no-stream", [&update] { update.stream = StreamView::kNone; },
          "Disable the stream; it stays readable for 24 hours")
      ->excludes(stream);
  CLI::Option* protect = command->add_flag_callback(
      "--protect", [&update] { update.deletion_protection = true; }, "Refuse to delete the table");
  command
      ->add_flag_callback(
          "--no-protect", [&update] { update.deletion_protection = false; },
          "Allow deleting the table")
      ->excludes(protect);
  command->add_flag("--wait", arguments->waits, "Wait until no index of the table is backfilling");
  command->callback([&context, arguments, command] {
    if (command->parse_order().size() == 1) {
      throw CLI::ValidationError("`ringctl table update` needs an option that names a change");
    }
    context.run = [&context, arguments] { return RunUpdateTable(context, *arguments); };
  });
}

absl::Status ListTables(const Context& context) {
  ASSIGN_OR_RETURN(const auto names, context.Connect()->ListTables());
  Table table({"name"});
  for (const std::string& name : names) table.Add({name});
  Print(context.is_json() ? table.Json() : table.Text());
  return absl::OkStatus();
}

}  // namespace

void AddTableCommands(CLI::App& app, Context& context) {
  CLI::App* group = app.add_subcommand("table", "Create, update, list, describe and delete tables");
  group->require_subcommand(1);
  AddCreate(*group, context);
  AddUpdate(*group, context);
  AddApplyCommand(*group, context);
  group->add_subcommand("list", "List the names of all tables")->callback([&context] {
    context.run = [&context] { return ListTables(context); };
  });
  auto name = std::make_shared<std::string>();
  CLI::App* describe = group->add_subcommand(
      "describe", "Show a table's keys, state, size, indexes, expiry and stream");
  describe->add_option("name", *name, "The table's name")->required();
  describe->callback([&context, name] {
    context.run = [&context, name]() -> absl::Status {
      ASSIGN_OR_RETURN(const TableDescription description, context.Connect()->DescribeTable(*name));
      PrintTable(context, description);
      return absl::OkStatus();
    };
  });
  CLI::App* remove = group->add_subcommand("delete", "Delete a table and all of its items");
  remove->add_option("name", *name, "The table's name")->required();
  remove->callback([&context, name] {
    context.run = [&context, name]() -> absl::Status {
      RETURN_IF_ERROR(context.Connect()->DeleteTable(*name));
      Print(absl::StrCat("table ", *name, " is deleted\n"));
      return absl::OkStatus();
    };
  });
}

}  // namespace ringleader::ctl

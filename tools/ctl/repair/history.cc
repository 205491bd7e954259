// ringctl history and ringctl revert.
#include <algorithm>
#include <array>
#include <deque>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "client/protocol/table_description.h"
#include "common/base/status.h"
#include "ctl/frame/bucket_text.h"
#include "ctl/frame/cluster_facts.h"
#include "ctl/frame/context.h"
#include "ctl/frame/item_text.h"
#include "ctl/frame/output.h"
#include "ctl/repair/change_callers.h"
#include "ctl/repair/item_history.h"
#include "model/item_codec.h"
#include "model/json/writer.h"
#include "model/token.h"

namespace ringleader::ctl {
namespace {

// In the order of ItemVersion::Event.
constexpr auto kVersionEventNames =
    std::to_array<const char*>({"EARLIER", "INSERT", "MODIFY", "REMOVE", "EXPIRE", "CURRENT"});

struct HistoryArguments {
  std::string table;
  std::string key;
  std::string source;
  std::string version;
  uint32_t limit = 20;
  bool is_dynamodb_json = false;
};

// What both commands look up first.
struct HistorySubject {
  std::unique_ptr<client::Connection> connection;
  model::TableSchema schema;
  Item key;
  std::vector<HistorySource> sources;
};

absl::StatusOr<HistorySubject> FindHistorySubject(const Context& context,
                                                  const HistoryArguments& arguments) {
  HistorySubject subject;
  ASSIGN_OR_RETURN(subject.connection, context.ConnectToData());
  ASSIGN_OR_RETURN(const coordinator::v1::Table table,
                   FindTable(*subject.connection, arguments.table));
  subject.schema = client::SchemaOf(table);
  ASSIGN_OR_RETURN(subject.key, ParseKeyOf(subject.schema, arguments.key));
  ASSIGN_OR_RETURN(subject.sources, HistorySourcesOf(subject.schema));
  if (arguments.source.empty()) return subject;
  std::erase(subject.sources,
             arguments.source == "stream" ? HistorySource::kBackup : HistorySource::kStream);
  if (!subject.sources.empty()) return subject;
  return MakeError(
      ErrorKind::kNotFound,
      absl::StrCat("table ", arguments.table, " has no history of that kind; leave out --source"));
}

// A version's name has two parts. The first identifies its content, and the second the state of the
// item when the name was shown.
std::string ContentName(const Item& item) {
  return absl::StrFormat("%012x", model::Xxh64(model::EncodeItem(item), /*seed=*/0) >> 16);
}

std::string StateName(const ReadResult& current) {
  return absl::StrFormat("%08x", model::Xxh64(absl::StrCat(current.version().number()), 0) >> 32);
}

std::string VersionName(const ItemVersion& version, const ReadResult& current) {
  return version.item ? absl::StrCat(ContentName(*version.item), "-", StateName(current)) : "-";
}

std::string VersionJson(const ItemVersion& version, const ReadResult& current,
                        const std::set<std::string>& callers, bool is_dynamodb_json) {
  auto json = model::JsonWriter::Spaced();
  if (version.time_us != 0) json.Text("time", MillisecondTimeText(version.time_us));
  json.Text("event", kVersionEventNames.at(static_cast<size_t>(version.event)));
  if (version.item.has_value()) {
    json.Text("version", VersionName(version, current));
    json.Raw("item", version.item->empty() ? "null" : ItemText(*version.item, is_dynamodb_json));
  }
  json.Array("callers");
  for (const std::string& caller : callers) json.Text(caller);
  return json.Line();
}

std::string VersionItemText(const ItemVersion& version, const model::TableSchema& schema,
                            bool is_dynamodb_json) {
  if (!version.item.has_value()) return "(not in the stream)";
  if (version.item->empty()) return "(none)";
  return ItemText(is_dynamodb_json ? *version.item : WithTextValue(schema, *version.item),
                  is_dynamodb_json);
}

absl::Status RunHistory(const Context& context, const HistoryArguments& arguments) {
  ASSIGN_OR_RETURN(const HistorySubject subject, FindHistorySubject(context, arguments));
  std::deque<ItemVersion> versions;
  uint64_t total = 0;
  ASSIGN_OR_RETURN(const ReadResult current,
                   ReadItemHistory(*subject.connection, subject.schema, subject.key,
                                   subject.sources.front(), [&](ItemVersion version) {
                                     versions.push_back(std::move(version));
                                     if (++total > arguments.limit) versions.pop_front();
                                   }));
  std::vector<int64_t> times_us;
  for (const ItemVersion& version : versions)
    times_us.push_back(version.event == ItemVersion::Event::kExpire ? 0 : version.time_us);
  const auto callers = FindCallers(context, arguments.table, subject.key, times_us);
  Table table({"time", "event", "version", "caller", "item"});
  for (size_t i = 0; i < versions.size(); ++i) {
    const ItemVersion& version = versions[i];
    if (context.is_json())
      Print(VersionJson(version, current, callers[i], arguments.is_dynamodb_json));
    table.Add({version.time_us == 0 ? "-" : MillisecondTimeText(version.time_us),
               kVersionEventNames.at(static_cast<size_t>(version.event)),
               VersionName(version, current), absl::StrJoin(callers[i], " or "),
               VersionItemText(version, subject.schema, arguments.is_dynamodb_json)});
  }
  table.DropIfEmpty("caller");
  if (!context.is_json())
    Print(total == 0 ? "The item does not exist, and the history has no change of it.\n"
                     : table.Text());
  if (total > arguments.limit)
    context.Warn(
        absl::StrCat(total - arguments.limit, " older versions are not shown; raise --limit"));
  if (subject.sources.size() > 1 && subject.sources.front() == HistorySource::kStream &&
      !context.is_json())
    context.Report("note",
                   "The stream has the last 24 hours. `--source backup` goes further back.");
  return absl::OkStatus();
}

// A version comparison can fail for an item that was and is missing.
absl::Status PutVersionBack(const HistorySubject& subject, const Item& wanted,
                            const ReadResult& current) {
  const WriteOptions unchanged =
      current.found ? WriteOptions{.if_version = current.version()}
                    : WriteOptions{.condition = "attribute_not_exists(#key)",
                                   .names = {{"#key", subject.schema.key.partition.name}}};
  client::Connection& connection = *subject.connection;
  return (wanted.empty() ? connection.Remove(subject.schema.name, subject.key, unchanged)
                         : connection.Put(subject.schema.name, wanted, unchanged))
      .status();
}

absl::Status RunRevert(const Context& context, const HistoryArguments& arguments) {
  const std::pair<std::string, std::string> name = absl::StrSplit(arguments.version, '-');
  if (name.second.empty()) {
    return MakeError(ErrorKind::kValidation,
                     "give a version as `ringctl history` shows it, such as 9c0d5e1a77b2-41f0c3d8");
  }
  ASSIGN_OR_RETURN(const HistorySubject subject, FindHistorySubject(context, arguments));
  std::optional<Item> wanted;
  ReadResult current;
  for (size_t i = 0; i < subject.sources.size() && !wanted.has_value(); ++i) {
    ASSIGN_OR_RETURN(current,
                     ReadItemHistory(*subject.connection, subject.schema, subject.key,
                                     subject.sources[i], [&](ItemVersion version) {
                                       if (version.item && ContentName(*version.item) == name.first)
                                         wanted = std::move(version.item);
                                     }));
  }
  if (!wanted.has_value()) {
    return MakeError(ErrorKind::kNotFound,
                     "the item's history has no such version; `ringctl history` lists them");
  }
  absl::Status changed =
      MakeError(ErrorKind::kConditionFailed,
                "the item has changed since that version was shown, so it was left as it is; run "
                "`ringctl history` again");
  if (StateName(current) != name.second) return changed;
  absl::Status written = PutVersionBack(subject, *wanted, current);
  if (!written.ok()) return KindOf(written) == ErrorKind::kConditionFailed ? changed : written;
  const AttributeValue* const expiry = wanted->Find(subject.schema.expiry_attribute);
  if (expiry != nullptr && expiry->is_number() &&
      expiry->number().ToDouble() * 1e6 < static_cast<double>(ClusterMicros(*subject.connection)))
    context.Warn("that version's time to live has passed, so expiry may delete it again");
  const ItemVersion result{.item = std::move(wanted)};
  Print(!context.is_json()     ? VersionItemText(result, subject.schema, false) + "\n"
        : result.item->empty() ? "null\n"
                               : ItemText(*result.item, false) + "\n");
  return absl::OkStatus();
}

CLI::App* AddHistoryCommand(CLI::App& app, Context& context, const char* name, const char* help,
                            decltype(&RunHistory) run,
                            const std::shared_ptr<HistoryArguments>& arguments) {
  CLI::App* command = app.add_subcommand(name, help);
  command->add_option("table", arguments->table, "The name of the table or bucket")->required();
  command
      ->add_option("key", arguments->key,
                   R"(The item's key as JSON, such as {"id": "ada"}, or a single value)")
      ->required();
  command
      ->add_option("--source", arguments->source,
                   "Read only the stream, or only the backup of point-in-time recovery")
      ->check(CLI::IsMember({"stream", "backup"}));
  command->callback([&context, arguments, run] {
    context.run = [&context, arguments, run] { return run(context, *arguments); };
  });
  return command;
}

}  // namespace

void AddHistoryCommands(CLI::App& app, Context& context) {
  const auto arguments = std::make_shared<HistoryArguments>();
  CLI::App* history = AddHistoryCommand(
      app, context, "history",
      "Show the versions of an item, from its table's stream or point-in-time recovery", RunHistory,
      arguments);
  history->add_option("--limit", arguments->limit, "Show this many of the newest versions")
      ->check(CLI::Range(1, 100'000))
      ->capture_default_str();
  history->add_flag("--dynamodb-json", arguments->is_dynamodb_json, "Print items as DynamoDB JSON");
  AddHistoryCommand(
      app, context, "revert",
      "Put back a version that `history` has shown, unless the item has changed since", RunRevert,
      arguments)
      ->add_option("version", arguments->version, "The version as `history` shows it")
      ->required();
}

}  // namespace ringleader::ctl

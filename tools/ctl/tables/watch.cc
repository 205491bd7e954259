// ringctl watch: prints the changes of a table from its stream.
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <fstream>
#include <iostream>
#include <memory>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "client/protocol/table_description.h"
#include "common/env/file_system.h"
#include "common/env/system_calls.h"
#include "ctl/frame/bucket_text.h"
#include "ctl/frame/cluster_facts.h"
#include "ctl/frame/context.h"
#include "ctl/frame/durations.h"
#include "ctl/frame/item_text.h"
#include "ctl/frame/output.h"
#include "model/json/writer.h"

namespace ringleader::ctl {
namespace {

constexpr Duration kWatchPollPeriod = std::chrono::milliseconds(200);
// A position takes about 30 bytes for each shard.
constexpr size_t kPositionBytesMax = 1 << 20;

struct WatchArguments {
  std::string table;
  std::string from = "latest";
  std::string key;
  std::string position_file;
  bool stops_at_end = false;
  bool is_dynamodb_json = false;
};

// The records that are printed, and how.
struct WatchView {
  int64_t since_us = 0;
  Item key;                   // empty: all
  model::TableSchema schema;  // empty if a bucket's values stay binary
};

absl::Status PositionFileError(absl::string_view action, const std::string& path,
                               absl::string_view cause) {
  return MakeError(ErrorKind::kValidation,
                   absl::StrCat("cannot ", action, " the position file ", path, ": ", cause));
}

absl::Status WatchOutputError() {
  return MakeError(ErrorKind::kInternal,
                   absl::StrCat("cannot write to standard output: ", std::strerror(errno)));
}

// Returns an empty text if there is no such file.
absl::StatusOr<std::string> LoadWatchPosition(const std::string& path) {
  if (path.empty()) return "";
  std::ifstream file(path);
  if (!file && errno == ENOENT) return "";
  std::string text(kPositionBytesMax, '\0');
  file.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (!file.is_open() || file.bad()) return PositionFileError("read", path, std::strerror(errno));
  if (file.gcount() == 0) {
    return MakeError(ErrorKind::kValidation, absl::StrCat("the position file ", path,
                                                          " is empty; delete it to start again"));
  }
  text.resize(static_cast<size_t>(file.gcount()));
  return text;
}

// If the output is a file, it is synced first, so that a power cut cannot lose records before the
// position. Pipes and terminals refuse the sync with EINVAL.
absl::Status SaveWatchPosition(const std::string& path, const std::string& position) {
  if (path.empty()) return absl::OkStatus();
  if (SyncFileData(fileno(stdout)) != 0 && (errno == EIO || errno == ENOSPC || errno == EDQUOT))
    return WatchOutputError();
  const absl::Status saved =
      ReplaceFile(PosixFileSystem(), path, position + "\n", Readers::kAnyone);
  return saved.ok() ? saved : PositionFileError("write", path, saved.message());
}

absl::string_view EventOf(const StreamRecord& record) {
  if (record.kind == StreamRecord::Kind::kInsert) return "INSERT";
  return record.kind == StreamRecord::Kind::kModify ? "MODIFY" : "REMOVE";
}

std::string RecordLine(const StreamRecord& record, const WatchView& view, bool is_json,
                       bool is_dynamodb_json) {
  const std::string time = MillisecondTimeText(record.time_us);
  auto json = model::JsonWriter::Spaced();
  json.Text("time", time).Text("event", EventOf(record)).Boolean("expired", record.expired);
  json.Text("shard", absl::StrCat(record.shard)).Text("sequence", absl::StrCat(record.sequence));
  std::string line = absl::StrCat(time, "  ", EventOf(record), record.expired ? " (expired)" : "");
  for (const auto& [name, item] :
       {std::pair{"key", &record.key}, std::pair{"old", &record.old_item},
        std::pair{"new", &record.new_item}}) {
    if (item->empty()) continue;
    const std::string text = ItemText(WithTextValue(view.schema, *item), is_dynamodb_json);
    json.Raw(name, text);
    absl::StrAppend(&line, "  ", name, " ", text);
  }
  return is_json ? json.Line() : line + "\n";
}

// The position is saved after the records are printed, so a crash can repeat records but not lose
// them.
absl::Status FollowStream(const Context& context, const WatchArguments& arguments,
                          const WatchView& view, StreamReader& reader) {
  std::string saved;
  for (bool is_over = false;;) {
    if (reader.position() != saved) {
      saved = reader.position();
      RETURN_IF_ERROR(SaveWatchPosition(arguments.position_file, saved));
    }
    if (is_over) return absl::OkStatus();
    const absl::StatusOr<StreamPage> page = reader.Read();
    if (!page.ok()) {
      if (arguments.stops_at_end || !client::IsTransient(page.status())) return page.status();
      std::cerr << "ringctl: " << page.status().message() << "; retrying\n";
      BlockFor(kWatchPollPeriod);
      continue;
    }
    for (const StreamRecord& record : page->records) {
      if (record.time_us < view.since_us || (!view.key.empty() && record.key != view.key)) continue;
      Print(RecordLine(record, view, context.is_json(), arguments.is_dynamodb_json));
    }
    if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0) return WatchOutputError();
    if (page->ended) std::cerr << "ringctl: the stream is disabled and has no more records\n";
    is_over = page->ended || (arguments.stops_at_end && page->records.empty());
    if (!is_over && page->records.empty()) BlockFor(kWatchPollPeriod);
  }
}

// The stream of a deleted table can still be read, so only --key needs the table.
absl::StatusOr<WatchView> ViewOfWatch(const Context& context, const WatchArguments& arguments,
                                      client::Connection& connection, bool resumes) {
  WatchView view;
  if (!resumes && arguments.from != "latest" && arguments.from != "oldest") {
    ASSIGN_OR_RETURN(const absl::Time since,
                     ParseMoment("--from", arguments.from, ClusterMicros(connection)));
    view.since_us = absl::ToUnixMicros(since);
  }
  const bool shows_text = !context.is_json() && !arguments.is_dynamodb_json;
  if (!shows_text && arguments.key.empty()) return view;
  const absl::StatusOr<coordinator::v1::Table> table = FindTable(connection, arguments.table);
  if (table.ok() && shows_text) view.schema = client::SchemaOf(*table);
  if (arguments.key.empty()) return view;
  RETURN_IF_ERROR(table.status());
  ASSIGN_OR_RETURN(view.key, ParseKeyOf(client::SchemaOf(*table), arguments.key));
  return view;
}

std::string CheckWatchStart(const std::string& from) {
  return from == "latest" || from == "oldest" || ParseMoment("", from, 0).ok()
             ? ""
             : from + " is not latest, oldest, an age such as 10m or a UTC time";
}

absl::Status RunWatch(const Context& context, const WatchArguments& arguments) {
  StreamOptions options;
  if (arguments.from == "latest") options.start = StreamOptions::Start::kLatest;
  ASSIGN_OR_RETURN(options.position, LoadWatchPosition(arguments.position_file));
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  ASSIGN_OR_RETURN(const auto reader, connection->OpenStream(arguments.table, options));
  ASSIGN_OR_RETURN(const WatchView view,
                   ViewOfWatch(context, arguments, *connection, !options.position.empty()));
  return FollowStream(context, arguments, view, *reader);
}

}  // namespace

void AddWatchCommand(CLI::App& app, Context& context) {
  CLI::App* command = app.add_subcommand("watch", "Print the changes of a table that has a stream");
  auto arguments = std::make_shared<WatchArguments>();
  command->add_option("table", arguments->table, "The table's name")->required();
  command
      ->add_option("--from", arguments->from,
                   "Where to start: latest (changes from now on), oldest (the last 24 hours), an "
                   "age such as 10m, or a UTC time")
      ->check(CheckWatchStart)
      ->capture_default_str();
  command->add_option("--key", arguments->key,
                      "Print only the changes of this item: its key as JSON, or a single value");
  command->add_option("--position-file", arguments->position_file,
                      "Resume at the position in this file if it exists, and keep it up to date");
  command->add_flag("--once", arguments->stops_at_end,
                    "Exit when there are no more changes, instead of waiting");
  command->add_flag("--dynamodb-json", arguments->is_dynamodb_json, "Print items as DynamoDB JSON");
  command->callback([&context, arguments] {
    context.run = [&context, arguments] { return RunWatch(context, *arguments); };
  });
}

}  // namespace ringleader::ctl

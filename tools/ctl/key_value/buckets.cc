// ringctl kv: reads and writes the keys of buckets.
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <iostream>
#include <optional>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "ctl/frame/cluster_facts.h"
#include "ctl/frame/context.h"
#include "ctl/frame/hints.h"
#include "ctl/frame/interruption.h"
#include "ctl/frame/output.h"
#include "ctl/key_value/lock_table.h"
#include "ctl/key_value/value_output.h"
#include "ctl/key_value/watch_printer.h"
#include "ringleader/bucket.h"

namespace ringleader::ctl {
namespace {

constexpr int kMissingKeyExitCode = 3;

using KeyPairs = std::vector<std::pair<std::string, std::string>>;

struct BucketArguments {
  std::string bucket;
  std::string key;  // or the prefix
  std::string value;
  const CLI::Option* value_option = nullptr;
  uint32_t ttl_s = 0;
  uint32_t term_s = KeepOptions().term / std::chrono::seconds(1);
  int64_t by = 1;
  BucketOptions options;
  BucketPageOptions page;
  FeedOptions feed;
  bool is_prefix = false;
  bool if_absent = false;
  std::optional<ReadVersion> if_version;
  // The options of a transaction.
  KeyPairs versions;
  std::vector<std::string> absent;
  std::vector<std::string> present;
  KeyPairs puts;
  std::vector<std::string> deletes;
  std::vector<std::pair<std::string, int64_t>> increments;
};

model::JsonWriter& AddExpiry(model::JsonWriter& json, const std::optional<ExpiryTime>& expires_at) {
  return expires_at.has_value()
             ? json.Integer("expires_at_ms", expires_at->time_since_epoch().count())
             : json;
}

model::JsonWriter& AddEntry(model::JsonWriter& json, const BucketEntry& entry) {
  json.Text("version", absl::StrCat(entry.version.number()));
  return AddExpiry(AddValue(json, entry.value), entry.expires_at);
}

std::string EntryJson(const std::optional<BucketEntry>& entry) {
  auto json = model::JsonWriter::Spaced();
  json.Boolean("found", entry.has_value());
  if (!entry.has_value()) return json.Line();
  return AddEntry(json, *entry).Line();
}

std::string EntriesJson(const BucketEntries& entries, bool is_watched) {
  auto json = model::JsonWriter::Spaced();
  json.Boolean("snapshot", entries.is_snapshot).Array("entries");
  for (const auto& [key, value] : entries.values)
    AddValue(json.Object().Text("key", key), value).End();
  if (!is_watched) return json.Line();
  json.End().Array("changed");
  for (const std::string& key : entries.changed) json.Text(key);
  return json.Line();
}

absl::Status CreateBucket(Context& context, const BucketHandle& bucket, const BucketArguments&) {
  if (!context.is_json()) return absl::OkStatus();
  return PrintNow(model::JsonWriter::Spaced()
                      .Text("bucket", bucket.name())
                      .Boolean("ordered", bucket.is_ordered())
                      .Line());
}

absl::Status PutKey(Context&, const BucketHandle& bucket, const BucketArguments& arguments) {
  std::string value = arguments.value;
  if (arguments.value_option->count() == 0) {
    value.resize(BucketHandle::kValueBytesMax + 1);  // The bucket refuses a value of this size.
    value.resize(std::fread(value.data(), 1, value.size(), stdin));
    if (std::ferror(stdin) != 0)
      return MakeError(ErrorKind::kValidation,
                       absl::StrCat("cannot read standard input: ", std::strerror(errno)));
  }
  return bucket.Put(
      arguments.key, value,
      {std::chrono::seconds(arguments.ttl_s), arguments.if_absent, arguments.if_version});
}

absl::Status GetKey(Context& context, const BucketHandle& bucket,
                    const BucketArguments& arguments) {
  ASSIGN_OR_RETURN(const std::optional<BucketEntry> entry, bucket.Get(arguments.key));
  if (!entry.has_value()) context.exit_code = kMissingKeyExitCode;
  if (context.is_json()) return PrintNow(EntryJson(entry));
  if (entry.has_value()) return PrintNow(entry->value + (isatty(STDOUT_FILENO) != 0 ? "\n" : ""));
  std::cerr << "ringctl: bucket " << bucket.name() << " has no key " << arguments.key << "\n";
  return absl::OkStatus();
}

// A caller that may list only some keys cannot know of the others, and is not stopped.
absl::Status CheckLeavesKeys(client::Connection& connection, const BucketHandle& bucket,
                             const std::string& prefix) {
  ASSIGN_OR_RETURN(const coordinator::v1::Table table, FindTable(connection, bucket.name()));
  if (!table.deletion_protection() || prefix.empty()) return absl::OkStatus();
  bool has_keys = false;
  for (const absl::StatusOr<BucketKey>& each : bucket.List("")) {
    if (KindOf(each.status()) == ErrorKind::kPermissionDenied) return absl::OkStatus();
    RETURN_IF_ERROR(each.status());
    if (!each->key.starts_with(prefix)) return absl::OkStatus();
    has_keys = true;
  }
  return has_keys ? ProtectedFromEmptying(bucket.name()) : absl::OkStatus();
}

absl::Status DeleteKey(Context& context, const BucketHandle& bucket,
                       const BucketArguments& arguments) {
  if (!arguments.is_prefix) return bucket.Delete(arguments.key, arguments.if_version);
  if (arguments.key.empty()) {
    return MakeError(ErrorKind::kValidation,
                     absl::StrCat("the prefix is empty; to delete all keys, run `ringctl kv empty ",
                                  bucket.name(), "`"));
  }
  ASSIGN_OR_RETURN(const uint64_t deleted, bucket.DeletePrefix(arguments.key));
  return PrintCount(context, "deleted", deleted);
}

// The sum is text in JSON, as `kv get` prints it.
absl::Status IncrementKey(Context& context, const BucketHandle& bucket,
                          const BucketArguments& arguments) {
  ASSIGN_OR_RETURN(
      const BucketCounter sum,
      bucket.IncrementCounter(arguments.key, arguments.by, std::chrono::seconds(arguments.ttl_s)));
  if (!context.is_json()) return PrintNow(absl::StrCat(sum.value, "\n"));
  auto json = model::JsonWriter::Spaced();
  return PrintNow(AddExpiry(json.Text("value", absl::StrCat(sum.value)), sum.expires_at).Line());
}

absl::Status TouchKey(Context& context, const BucketHandle& bucket,
                      const BucketArguments& arguments) {
  absl::Status status = bucket.Touch(arguments.key, std::chrono::seconds(arguments.ttl_s));
  if (KindOf(status) != ErrorKind::kConditionFailed) return status;
  context.exit_code = kMissingKeyExitCode;
  std::cerr << (context.is_json() ? ErrorJson(KindName(KindOf(status)), status.message())
                                  : absl::StrCat("ringctl: ", status.message(), "\n"));
  return absl::OkStatus();
}

absl::Status CommitKeys(Context&, const BucketHandle& bucket, const BucketArguments& arguments) {
  BucketTransaction transaction = bucket.NewTransaction();
  for (const auto& [key, text] : arguments.versions) {
    uint64_t number = 0;
    if (!absl::SimpleAtoi(text, &number)) {
      return MakeError(ErrorKind::kValidation, absl::StrCat("--if-version: the version of ", key,
                                                            " is not a number: ", text));
    }
    transaction.IfVersion(key, ReadVersion::FromNumber(number));
  }
  for (const std::string& key : arguments.absent) transaction.IfAbsent(key);
  for (const std::string& key : arguments.present) transaction.IfPresent(key);
  for (const std::string& key : arguments.deletes) transaction.Delete(key);
  for (const auto& [key, value] : arguments.puts) {
    if (std::ranges::count(arguments.deletes, key) > 0)
      return MakeError(ErrorKind::kValidation, "--put and --delete both name the key " + key);
    transaction.Put(key, value, std::chrono::seconds(arguments.ttl_s));
  }
  for (const auto& [key, by] : arguments.increments)
    transaction.Increment(key, by, std::chrono::seconds(arguments.ttl_s));
  return transaction.Commit();
}

absl::Status PrintEntries(Context& context, const BucketHandle& bucket,
                          const BucketArguments& arguments) {
  ASSIGN_OR_RETURN(const BucketEntries entries, bucket.Entries(arguments.key));
  if (context.is_json()) return PrintNow(EntriesJson(entries, /*is_watched=*/false));
  for (const auto& [key, value] : entries.values)
    Print(absl::StrCat(OnOneLine(key), "\t", OnOneLine(value), "\n"));
  return PrintNow("");
}

absl::Status PrintPage(Context& context, const BucketHandle& bucket,
                       const BucketArguments& arguments) {
  ASSIGN_OR_RETURN(const BucketPage page, bucket.Page(arguments.key, arguments.page));
  if (context.is_json()) {
    auto json = model::JsonWriter::Spaced();
    json.Array("entries");
    for (const auto& [key, entry] : page.entries)
      AddEntry(json.Object().Text("key", key), entry).End();
    json.End();
    return PrintNow((page.next.empty() ? json : json.Text("next", page.next)).Line());
  }
  for (const auto& [key, entry] : page.entries)
    Print(absl::StrCat(OnOneLine(key), "\t", OnOneLine(entry.value), "\n"));
  RETURN_IF_ERROR(PrintNow(""));
  if (!page.next.empty())
    std::cerr << "ringctl: more keys follow " << OnOneLine(page.next) << "; pass it to --after\n";
  return absl::OkStatus();
}

std::string BatchText(const Context& context, const ChangeBatch& batch) {
  auto json = model::JsonWriter::Spaced();
  json.Array("changes");
  std::string text;
  for (const BucketChange& change : batch.changes) {
    const char* const kind = change.value.has_value() ? "put"
                             : change.expired         ? "expire"
                                                      : "delete";
    if (!context.is_json()) {
      absl::StrAppend(&text, kind, "\t", OnOneLine(change.key),
                      change.value.has_value() ? "\t" + OnOneLine(*change.value) : "", "\n");
      continue;
    }
    json.Object().Text("kind", kind).Text("key", change.key);
    if (change.value.has_value()) AddValue(json, *change.value);
    if (change.old_value.has_value()) AddValue(json, *change.old_value, "old_value");
    AddExpiry(json, change.expires_at).End();
  }
  return context.is_json() ? json.End().Text("position", batch.position).Line()
                           : absl::StrCat(text, "position\t", batch.position, "\n");
}

absl::Status PrintChanges(Context& context, const BucketHandle& bucket,
                          const BucketArguments& arguments) {
  ASSIGN_OR_RETURN(BucketFeed feed, bucket.Changes(arguments.key, arguments.feed));
  for (WatchPrinter printer;;) {
    RETURN_IF_ERROR(printer.Check());
    const absl::StatusOr<ChangeBatch> batch = feed.Next(std::chrono::milliseconds(100));
    if (!batch.ok()) printer.Show(batch.status());
    if (batch.ok() && !batch->changes.empty()) printer.Show(BatchText(context, *batch));
  }
}

absl::Status ListKeys(Context& context, const BucketHandle& bucket,
                      const BucketArguments& arguments) {
  for (const absl::StatusOr<BucketKey>& each : bucket.List(arguments.key)) {
    RETURN_IF_ERROR(each.status());
    Print(context.is_json() ? model::JsonWriter::Spaced().Text("key", each->key).Line()
                            : each->key + "\n");
  }
  return PrintNow("");
}

std::string ChangeText(const Context& context, const std::optional<BucketEntry>& entry) {
  if (context.is_json()) return EntryJson(entry);
  return entry.has_value() ? entry->value + "\n" : "\n";
}

std::string ChangeText(const Context& context, const BucketEntries& entries) {
  if (context.is_json()) return EntriesJson(entries, /*is_watched=*/true);
  std::string text;
  for (const std::string& key : entries.changed) {
    const auto found = entries.values.find(key);
    found == entries.values.end()
        ? absl::StrAppend(&text, "delete\t", OnOneLine(key), "\n")
        : absl::StrAppend(&text, "put\t", OnOneLine(key), "\t", OnOneLine(found->second), "\n");
  }
  return text + "\n";
}

absl::Status WatchKey(Context& context, const BucketHandle& bucket,
                      const BucketArguments& arguments) {
  WatchPrinter printer;
  const auto print =
      printer.Callback([&context](const auto& state) { return ChangeText(context, state); });
  const WatchHandle watch = arguments.is_prefix ? bucket.WatchPrefix(arguments.key, print)
                                                : bucket.Watch(arguments.key, print);
  return printer.AwaitEnd();
}

absl::Status KeepKey(Context&, const BucketHandle& bucket, const BucketArguments& arguments) {
  WatchPrinter loss;
  const auto on_lost = [&loss](const absl::Status& cause) { loss.Show(cause); };
  ASSIGN_OR_RETURN(const KeptKey kept,
                   bucket.Keep(arguments.key, arguments.value,
                               {std::chrono::seconds(arguments.term_s), on_lost}));
  return loss.AwaitEnd();
}

// BucketCommands adds the commands of `kv`, which share their arguments.
class BucketCommands {
 public:
  BucketCommands(CLI::App& group, Context& context) : group_(group), context_(context) {}

  void AddWrites();
  void AddTransaction();
  void AddReads();

 private:
  CLI::App* Add(const char* name, decltype(&PutKey) run, const char* description);
  CLI::App* AddWithKey(const char* name, decltype(&PutKey) run, const char* description);

  CLI::App& group_;
  Context& context_;
  const std::shared_ptr<BucketArguments> arguments_ = std::make_shared<BucketArguments>();
};

CLI::App* BucketCommands::Add(const char* name, decltype(&PutKey) run, const char* description) {
  CLI::App* command = group_.add_subcommand(name, description);
  command->add_option("bucket", arguments_->bucket, "The bucket's name")->required();
  const bool creates =
      run == &CreateBucket || run == &PutKey || run == &IncrementKey || run == &KeepKey;
  if (creates) {
    command->add_flag("--ordered", arguments_->options.ordered,
                      "Keep all keys of a new bucket in one partition");
    command->add_flag("--history", arguments_->options.history,
                      "Record the bucket's changes from now on, for `kv changes`");
  }
  command->callback([&context = context_, arguments = arguments_, run, creates] {
    context.run = [&context, arguments, run, creates]() -> absl::Status {
      std::optional<Interruption> interruption;
      ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
      const bool is_new = !KnownKey(*connection, arguments->bucket).has_value();
      ASSIGN_OR_RETURN(const BucketHandle bucket,
                       creates ? connection->OpenBucket(arguments->bucket, arguments->options)
                               : connection->OpenExistingBucket(arguments->bucket));
      if (creates && is_new && run != &CreateBucket)
        context.Warn(absl::StrCat("the bucket ", bucket.name(), " did not exist, and was created"));
      if (run == &DeleteKey && arguments->is_prefix)
        RETURN_IF_ERROR(CheckLeavesKeys(*connection, bucket, arguments->key));
      if (run == &WatchKey || run == &KeepKey || run == &PrintChanges) interruption.emplace();
      return run(context, bucket, *arguments);
    };
  });
  return command;
}

CLI::App* BucketCommands::AddWithKey(const char* name, decltype(&PutKey) run,
                                     const char* description) {
  CLI::App* command = Add(name, run, description);
  command->add_option("key", arguments_->key, "The key")->required();
  return command;
}

void BucketCommands::AddWrites() {
  Add("create", &CreateBucket, "Create a bucket if it is missing");
  CLI::App* put =
      AddWithKey("put", &PutKey, "Store a value. It creates the bucket if that is missing");
  arguments_->value_option = put->add_option("value", arguments_->value,
                                             "The value; without it, standard input is stored");
  put->add_option("--ttl-s", arguments_->ttl_s, "The value's lifetime, in seconds");
  put->add_flag("--if-absent", arguments_->if_absent, "Fail if the key exists");
  CLI::App* remove = AddWithKey("delete", &DeleteKey, "Delete a key, or the keys of a prefix");
  for (CLI::App* write : {put, remove}) {
    write->add_option_function<uint64_t>(
        "--if-version",
        [arguments = arguments_](uint64_t number) {
          arguments->if_version = ReadVersion::FromNumber(number);
        },
        "Fail unless the key has this version, which `kv get --output json` prints");
  }
  remove
      ->add_flag("--prefix", arguments_->is_prefix,
                 "Delete all keys that start with the key, and print their number")
      ->excludes("--if-version");
  CLI::App* increment = AddWithKey(
      "increment", &IncrementKey,
      "Add to a decimal value, and print the sum. It creates the key and the bucket if missing");
  increment->add_option("--by", arguments_->by, "The amount, which may be negative")
      ->capture_default_str();
  increment->add_option("--ttl-s", arguments_->ttl_s,
                        "The lifetime in seconds, unless the key already has one");
  CLI::App* keep = AddWithKey("keep", &KeepKey,
                              "Store a value, and renew it until a signal ends the command and "
                              "deletes the key. It creates the bucket if that is missing");
  keep->add_option("value", arguments_->value, "The value")->required();
  keep->add_option("--term-s", arguments_->term_s,
                   "The seconds for which the key outlives a command that was killed")
      ->capture_default_str();
  AddWithKey("touch", &TouchKey,
             "Give a value a new lifetime. The exit code is 3 if the key is missing")
      ->add_option("--ttl-s", arguments_->ttl_s, "The lifetime, in seconds; 0 is unlimited")
      ->required();
}

void BucketCommands::AddTransaction() {
  CLI::App* commit = Add("commit", &CommitKeys,
                         "Test and change up to 100 keys atomically. Each option can be repeated");
  const auto add = [commit](const char* name, auto& values, const char* help) {
    commit->add_option(name, values, help)->allow_extra_args(false);
  };
  add("--if-version", arguments_->versions, "A key and a version: fail unless the key has it");
  add("--if-absent", arguments_->absent, "A key: fail if it exists");
  add("--if-present", arguments_->present, "A key: fail if it is missing");
  add("--put", arguments_->puts, "A key and a value to store");
  add("--delete", arguments_->deletes, "A key to delete");
  add("--increment", arguments_->increments, "A key and an amount to add");
  commit->add_option("--ttl-s", arguments_->ttl_s, "The lifetime of each value, in seconds");
}

void BucketCommands::AddReads() {
  AddWithKey("get", &GetKey, "Print a value unchanged. The exit code is 3 if the key is missing");
  CLI::App* list = Add("list", &ListKeys, "Print the keys in order");
  CLI::App* entries = Add(
      "entries", &PrintEntries,
      "Print the keys in order as one state, each with a tab and its value. Control characters and "
      "backslashes are escaped");
  CLI::App* page = Add("page", &PrintPage, "Print some keys in order, as `entries` does");
  page->add_option("--after", arguments_->page.after, "Begin after this key");
  page->add_option("--limit", arguments_->page.limit, "The number of keys, up to 10,000")
      ->capture_default_str();
  page->add_flag("--reverse", arguments_->page.reverse, "Go from the last key to the first");
  CLI::App* changes = Add(
      "changes", &PrintChanges,
      "Print the present entries, and then every change. A line with a position ends each batch");
  changes->add_option("--after", arguments_->feed.after,
                      "Print only the changes after this position");
  for (CLI::App* listing : {list, entries, page, changes})
    listing->add_option("prefix", arguments_->key, "Print only the keys that start with this");
  AddWithKey("watch", &WatchKey,
             "Print a key's value, and then its later ones. A line break follows each, and a "
             "missing key is an empty line")
      ->add_flag("--prefix", arguments_->is_prefix,
                 "Watch all keys that start with the key. Each changed key is "
                 "a line, and an empty line ends each state");
}

}  // namespace

void AddKeyValueCommands(CLI::App& app, Context& context) {
  CLI::App* group = app.add_subcommand("kv", "Store bytes under the keys of a bucket");
  group->require_subcommand(1);
  BucketCommands commands(*group, context);
  commands.AddWrites();
  commands.AddTransaction();
  commands.AddReads();
  AddLockTableCommands(app, context);
}

}  // namespace ringleader::ctl

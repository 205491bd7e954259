// ringctl kv: reads and writes the keys of buckets.
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <iostream>
#include <optional>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "client/errors.h"
#include "ctl/frame/context.h"
#include "ctl/frame/output.h"
#include "model/item_codec.h"
#include "model/json/writer.h"
#include "ringleader/bucket.h"

namespace ringleader::ctl {
namespace {

constexpr int kMissingKeyExitCode = 3;

struct BucketArguments {
  std::string bucket;
  std::string key;  // or the prefix
  std::string value;
  const CLI::Option* value_option = nullptr;
  uint32_t ttl_s = 0;
  bool if_absent = false;
  std::optional<ReadVersion> if_version;
};

absl::Status PrintNow(absl::string_view text) {
  Print(text);
  if (std::fflush(stdout) == 0 && std::ferror(stdout) == 0) return absl::OkStatus();
  return MakeError(ErrorKind::kInternal,
                   absl::StrCat("cannot write to standard output: ", std::strerror(errno)));
}

std::string EntryJson(const std::optional<BucketEntry>& entry) {
  auto json = model::JsonWriter::Spaced();
  json.Boolean("found", entry.has_value());
  if (!entry.has_value()) return json.Line();
  json.Text("version", absl::StrCat(entry->version.number()));
  if (model::IsUtf8(entry->value)) return json.Text("value", entry->value).Line();
  return json.Text("value_base64", absl::Base64Escape(entry->value)).Line();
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

absl::Status DeleteKey(Context&, const BucketHandle& bucket, const BucketArguments& arguments) {
  return bucket.Delete(arguments.key, arguments.if_version);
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

absl::Status PrintChange(const Context& context, const BucketHandle::Found& found) {
  if (client::IsTransient(found.status())) {
    std::cerr << "ringctl: " << found.status().message() << "; retrying\n";
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(found.status());
  if (context.is_json()) return PrintNow(EntryJson(*found));
  return PrintNow(found->has_value() ? (*found)->value + "\n" : "\n");
}

absl::Status WatchKey(Context& context, const BucketHandle& bucket,
                      const BucketArguments& arguments) {
  client::Awaited<absl::Status> failed;
  const WatchHandle watch = bucket.Watch(arguments.key, [&](const BucketHandle::Found& found) {
    if (const absl::Status status = PrintChange(context, found); !status.ok())
      failed.Done()(status);
  });
  return failed.Wait();
}

}  // namespace

void AddKeyValueCommands(CLI::App& app, Context& context) {
  CLI::App* group = app.add_subcommand("kv", "Store bytes under the keys of a bucket");
  group->require_subcommand(1);
  const auto arguments = std::make_shared<BucketArguments>();
  const auto add = [&](const char* name, decltype(&PutKey) run, const char* description) {
    CLI::App* command = group->add_subcommand(name, description);
    command->add_option("bucket", arguments->bucket, "The bucket's name")->required();
    if (run != &ListKeys) command->add_option("key", arguments->key, "The key")->required();
    command->callback([&context, arguments, run] {
      context.run = [&context, arguments, run]() -> absl::Status {
        ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
        ASSIGN_OR_RETURN(const BucketHandle bucket,
                         run == &PutKey ? connection->OpenBucket(arguments->bucket)
                                        : connection->OpenExistingBucket(arguments->bucket));
        return run(context, bucket, *arguments);
      };
    });
    return command;
  };
  CLI::App* put = add("put", &PutKey, "Store a value. It creates the bucket if that is missing");
  arguments->value_option =
      put->add_option("value", arguments->value, "The value; without it, standard input is stored");
  put->add_option("--ttl-s", arguments->ttl_s, "The value's lifetime, in seconds");
  put->add_flag("--if-absent", arguments->if_absent, "Fail if the key exists");
  add("get", &GetKey, "Print a value unchanged. The exit code is 3 if the key is missing");
  for (CLI::App* write : {put, add("delete", &DeleteKey, "Delete a key")}) {
    write->add_option_function<uint64_t>(
        "--if-version",
        [arguments](uint64_t number) { arguments->if_version = ReadVersion::FromNumber(number); },
        "Fail unless the key has this version, which `kv get --output json` prints");
  }
  add("list", &ListKeys, "Print the keys, in no particular order")
      ->add_option("prefix", arguments->key, "Print only the keys that start with this");
  add("watch", &WatchKey,
      "Print a key's value, and then its later ones. A line break follows each, and a missing key "
      "is an empty line");
}

}  // namespace ringleader::ctl

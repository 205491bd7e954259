#include "ctl/redis/redis_commands.h"

#include <sys/mman.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <iostream>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/env/file_replacement.h"
#include "ctl/frame/interruption.h"
#include "ctl/frame/progress_bar.h"
#include "ctl/redis/gateway_link.h"
#include "ctl/redis/redis_loader.h"
#include "ctl/redis/server_reader.h"
#include "ctl/redis/snapshot_keys.h"
#include "redis/dump/rdb_streams.h"
#include "redis/dump/rdb_values.h"
#include "ringleader/error.h"

namespace ringleader::ctl {
namespace {

constexpr size_t kRdbChunkBytes = 256 << 10;

struct RedisArguments {
  std::string file;
  std::string gateway;
  std::string source;
  std::string source_authority;
  bool replaces = false;
  bool has_short_lengths = false;
  bool reads_key_by_key = false;
};

absl::Status RedisFileError(const std::string& path, absl::string_view cause) {
  return MakeError(ErrorKind::kValidation, absl::StrCat(path, ": ", cause));
}

absl::Status ImportRedisFile(const Context& context, const RedisArguments& arguments) {
  const std::string& path = arguments.file;
  const std::unique_ptr<FILE, int (*)(FILE*)> file(std::fopen(path.c_str(), "rb"), std::fclose);
  struct stat facts = {};
  if (file == nullptr || fstat(fileno(file.get()), &facts) != 0)
    return RedisFileError(path, std::strerror(errno));
  const auto size = static_cast<size_t>(facts.st_size);
  if (!S_ISREG(facts.st_mode) || size == 0)
    return RedisFileError(path, "it is empty or not a regular file");
  void* const start = mmap(nullptr, size, PROT_READ, MAP_PRIVATE, fileno(file.get()), 0);
  if (start == MAP_FAILED) return RedisFileError(path, std::strerror(errno));
  const std::shared_ptr<void> mapping(start, [size](void* mapped) { munmap(mapped, size); });
  const absl::string_view bytes(static_cast<const char*>(start), size);
  // A first pass finds a damaged file before anything is written.
  const absl::Status intact =
      redis::ReadRdbFile(bytes, [](const redis::RdbEntry&, size_t) { return absl::OkStatus(); });
  if (!intact.ok()) return RedisFileError(path, intact.message());
  ASSIGN_OR_RETURN(RedisLink gateway, OpenRedisGateway(context, arguments.gateway));
  RedisReport report;
  RedisLoader loader(gateway, report, arguments.replaces);
  ProgressBar progress(size);
  RETURN_IF_ERROR(redis::ReadRdbFile(bytes, [&](redis::RdbEntry entry, size_t offset) {
    progress.Show(report.keys(), offset);
    return loader.Add(std::move(entry));
  }));
  RETURN_IF_ERROR(loader.Flush());
  progress.End();
  return report.Finish(context.is_json());
}

absl::Status ReadWithProgress(decltype(ReadRedisServer)* read, RedisLink& link, RedisReport& report,
                              absl::FunctionRef<absl::Status(redis::RdbEntry)> write) {
  ProgressBar progress;
  uint64_t bytes = 0;
  return read(link, report, [&](redis::RdbEntry entry) {
    progress.Show(report.keys(), bytes += entry.key.size() + entry.data.size());
    return write(std::move(entry));
  });
}

absl::Status CopyRedisServer(const Context& context, const RedisArguments& arguments) {
  ASSIGN_OR_RETURN(RedisEndpoint endpoint, ParseRedisUrl(arguments.source));
  endpoint.authority_file = arguments.source_authority;
  ASSIGN_OR_RETURN(RedisLink source, RedisLink::Open(endpoint));
  ASSIGN_OR_RETURN(RedisLink gateway, OpenRedisGateway(context, arguments.gateway));
  RedisReport report;
  RedisLoader loader(gateway, report, arguments.replaces);
  ASSIGN_OR_RETURN(const WriteCount before, CountWrites(source));
  absl::Status status =
      ReadWithProgress(ReadRedisServer, source, report,
                       [&loader](redis::RdbEntry entry) { return loader.Add(std::move(entry)); });
  status.Update(loader.Flush());
  RETURN_IF_ERROR(status);
  ASSIGN_OR_RETURN(const WriteCount after, CountWrites(source));
  RETURN_IF_ERROR(report.Finish(context.is_json()));
  if (!after.Follows(before)) return absl::OkStatus();
  return MakeError(ErrorKind::kConflict,
                   "the source was written to during the copy, so keys may be missing or outdated. "
                   "Stop its writers, run FLUSHALL here and copy again; or import the file of "
                   "`redis-cli --rdb`, which holds one moment");
}

// No form of such a stream suits all servers (redis/format.md).
void ChooseLengths(bool has_short_lengths, redis::RdbEntry& entry) {
  if (entry.kind != redis::RdbEntry::Kind::kKey) return;
  std::string shortened = redis::DumpWithShortLengths(entry.data);
  if (has_short_lengths) {
    entry.data = std::move(shortened);
  } else if (shortened.size() != entry.data.size()) {
    std::cerr << "warning: the stream \"" << absl::CHexEscape(entry.key.substr(0, 256))
              << "\" would crash Redis 8.8, Valkey 9.1 and later; for those, add --short-lengths\n";
  }
}

// Valkey has expiring fields too, but stores them in another format.
void WarnOfExpiringFields(const redis::RdbEntry& entry) {
  if (entry.kind != redis::RdbEntry::Kind::kKey ||
      static_cast<redis::RdbType>(entry.data.front()) != redis::RdbType::kExpiringHash) {
    return;
  }
  std::cerr
      << "warning: the hash \"" << absl::CHexEscape(entry.key.substr(0, 256)) << "\" of database "
      << entry.database
      << " has fields that expire, so Valkey and Redis before 7.4 refuse the file; for those, "
         "run HPERSIST on its fields and export again\n";
}

absl::Status WriteRedisFile(RedisLink& gateway, RedisReport& report,
                            const RedisArguments& arguments) {
  ASSIGN_OR_RETURN(const auto file,
                   FileReplacement::Begin(PosixFileSystem(), arguments.file, Readers::kAnyone));
  redis::RdbFileWriter writer;
  std::string bytes = writer.Begin();
  const auto read = arguments.reads_key_by_key ? ReadRedisServer : ReadRedisSnapshot;
  const auto write = [&](redis::RdbEntry entry) {
    RETURN_IF_ERROR(Interruption::Check());
    ChooseLengths(arguments.has_short_lengths, entry);
    WarnOfExpiringFields(entry);
    report.Moved(entry);
    bytes += writer.Add(entry);
    return bytes.size() < kRdbChunkBytes ? absl::OkStatus()
                                         : file->Append(std::exchange(bytes, {}));
  };
  RETURN_IF_ERROR(ReadWithProgress(read, gateway, report, write));
  RETURN_IF_ERROR(file->Append(bytes + writer.End()));
  return file->Commit();
}

// An earlier export stays until the new one is complete.
absl::Status ExportRedisFile(const Context& context, const RedisArguments& arguments) {
  ASSIGN_OR_RETURN(RedisLink gateway, OpenRedisGateway(context, arguments.gateway));
  RedisReport report;
  const Interruption interruption;
  const absl::Status status = WriteRedisFile(gateway, report, arguments);
  if (status.ok()) return report.Finish(context.is_json());
  return KindOf(status) == ErrorKind::kInternal ? RedisFileError(arguments.file, status.message())
                                                : status;
}

}  // namespace

void AddRedisCommands(CLI::App& app, Context& context) {
  CLI::App* const group =
      app.add_subcommand("redis", "Move Redis data into and out of the cluster");
  group->require_subcommand(1);
  const auto arguments = std::make_shared<RedisArguments>();
  const auto add = [&](const char* name, const char* description, auto run) {
    CLI::App* const command = group->add_subcommand(name, description);
    command
        ->add_option(
            "--gateway", arguments->gateway,
            "The URL of a Redis port of this cluster; by default port 6379 of this machine")
        ->envname("RING_REDIS_URL");
    command->callback([&context, arguments, run] {
      context.run = [&context, arguments, run] { return run(context, *arguments); };
    });
    return command;
  };
  CLI::App* const load = add("import", "Load an RDB file of Redis or Valkey", ImportRedisFile);
  load->add_option("file", arguments->file, "The RDB file")->required();
  CLI::App* const save = add(
      "export", "Write all keys as of one moment, and the functions, to an RDB file for Redis 7",
      ExportRedisFile);
  save->add_option("file", arguments->file, "The RDB file")->required();
  save->add_flag("--short-lengths", arguments->has_short_lengths,
                 "Write streams for Redis 8.8, Valkey 9.1 and later");
  save->add_flag(
      "--key-by-key", arguments->reads_key_by_key,
      "Read with SCAN and DUMP, which needs no coordinator. The keys are not of one moment");
  CLI::App* const copy =
      add("copy", "Copy all keys and functions from a running Redis server", CopyRedisServer);
  copy->add_option("--from", arguments->source,
                   "The server's URL: redis://[USER:PASSWORD@]HOST[:PORT], or rediss:// for TLS. "
                   "Other users can see arguments, so put a password only into the variable")
      ->envname("SOURCE_REDIS_URL")
      ->required();
  copy->add_option("--from-ca-file", arguments->source_authority,
                   "The authorities that sign the server's certificate; by default the system's");
  for (CLI::App* const command : {load, copy})
    command->add_flag("--replace", arguments->replaces, "Overwrite keys and libraries that exist");
}

}  // namespace ringleader::ctl

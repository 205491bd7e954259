#include "gateway/redis/server/server_commands.h"

#include <map>
#include <utility>

namespace ringleader::redis {
namespace {

void DescribeCommand(const Command* command, ReplyWriter& reply) {
  if (command == nullptr) return reply.Null();
  std::vector<const char*> flags;
  if (command->Has(kWrites)) flags.push_back("write");
  if (!command->Has(kWrites) && command->keys.first != 0) flags.push_back("readonly");
  if (command->Has(kMayGrow)) flags.push_back("denyoom");
  if (command->Has(kBlocks)) flags.push_back("blocking");
  if (command->keys.count_at != 0 || command->keys.follow_streams) flags.push_back("movablekeys");
  if (command->Has(kSubscribes) || absl::StrContains(command->name, "pub"))
    flags.push_back("pubsub");
  reply.Array(10);
  reply.Bulk(command->name);
  reply.Integer(command->arity);
  reply.Set(flags.size());
  for (const char* const flag : flags) reply.Simple(flag);
  // Cluster clients route a sharded channel as they route a key.
  const bool has_channels = command->name == "ssubscribe" || command->name == "sunsubscribe";
  const KeyPositions keys = has_channels                  ? kAllKeys
                            : command->name == "spublish" ? kOneKey
                                                          : command->keys;
  reply.Integer(keys.first);
  reply.Integer(keys.last);
  reply.Integer(keys.first == 0 ? 0 : keys.step);
  // Categories, tips, key specifications and subcommands are not described.
  for (int list = 0; list < 4; ++list) reply.Array(0);
}

absl::Status WriteKeysOf(const Arguments& arguments, ReplyWriter& reply) {
  if (FindCommand(arguments[0]) == nullptr) return Refusal("Invalid command specified");
  const Command* const command = ResolveCommand(arguments).value_or(nullptr);
  if (command == nullptr) return Refusal("Invalid number of arguments specified for command");
  std::vector<size_t> keys = Request{command, arguments}.KeyArguments();
  if (keys.empty() && !command->Has(kScript)) return Refusal("The command has no key arguments");
  // SORT and GEORADIUS name their target in an option.
  const bool may_store = command->name == "sort" || absl::StartsWith(command->name, "georadius");
  for (size_t at = arguments.size() - 1;
       may_store && keys.size() == 1 && std::cmp_greater(at, -command->arity); --at) {
    if (IsWord(arguments[at - 1], "store") || IsWord(arguments[at - 1], "storedist"))
      keys.push_back(at);
  }
  reply.Array(keys.size());
  for (const size_t at : keys) reply.Bulk(arguments[at]);
  return absl::OkStatus();
}

absl::Status RunCommandQuery(const ServerCallPtr& call) {
  const Arguments& arguments = call->arguments;
  if (arguments.size() == 1 || (arguments.size() == 2 && IsWord(arguments[1], "info"))) {
    call->reply.Array(AllCommands().size());
    for (const Command& command : AllCommands()) DescribeCommand(&command, call->reply);
  } else if (IsWord(arguments[1], "count") && arguments.size() == 2) {
    call->reply.Count(AllCommands().size());
  } else if (IsWord(arguments[1], "info") && arguments.size() <= kTransactionKeysMax) {
    call->reply.Array(arguments.size() - 2);
    for (size_t at = 2; at < arguments.size(); ++at)
      DescribeCommand(FindCommand(arguments[at]), call->reply);
  } else if (IsWord(arguments[1], "getkeys") && arguments.size() > 2) {
    RETURN_IF_ERROR(WriteKeysOf({arguments.begin() + 2, arguments.end()}, call->reply));
  } else {
    return UnknownSubcommand(arguments);
  }
  call->Finish();
  return absl::OkStatus();
}

}  // namespace

void RunServerCommand(const Command& command, const ServerCallPtr& call) {
  const std::map<absl::string_view, absl::Status (*)(const ServerCallPtr&)> commands = {
      {"info", RunInfo},         {"config", RunConfig},    {"command", RunCommandQuery},
      {"cluster", RunCluster},   {"scan", RunListKeys},    {"slowlog", RunSlowLog},
      {"client", RunClientList}, {"keys", RunListKeys},    {"randomkey", RunRandomKey},
      {"flushdb", RunFlush},     {"flushall", RunFlush},   {"dbsize", RunDatabaseSize},
      {"script", RunScript},     {"function", RunFunction}};
  if (const absl::Status status = commands.at(command.name)(call); !status.ok())
    call->Finish(status);
}

void PrepareAndSubmit(Server& server, const ClientState& client, JobPtr job, size_t at,
                      size_t prepared_bytes) {
  while (at < job->requests.size() && !job->requests[at].command->Has(kServer)) ++at;
  // Past the limit, the transaction fails before it reaches a command without a reply.
  if (at == job->requests.size() || prepared_bytes > kReplyBytesMax)
    return server.jobs.Submit({&server.engine, &server.scheduler}, std::move(job));
  const auto done = [&server, &client, job, at,
                     prepared_bytes](const absl::StatusOr<std::string>& reply) {
    std::string& output = job->prepared[at] = reply.value_or("");
    if (!reply.ok()) ReplyWriter(output, client.protocol).Error(reply.status().message());
    if (IsOutage(reply.status())) job->outage = reply.status();
    server.engine.executor.Post(
        [&server, &client, job, at, bytes = prepared_bytes + output.size()] {
          job->outage.ok() ? PrepareAndSubmit(server, client, job, at + 1, bytes) : job->done(*job);
        });
  };
  const Request& request = job->requests[at];
  RunServerCommand(*request.command,
                   ServerCallPtr(new ServerCall{server, client, request.arguments, done}));
}

}  // namespace ringleader::redis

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
  reply.Array(10);
  reply.Bulk(command->name);
  reply.Integer(command->arity);
  reply.Set(flags.size());
  for (const char* const flag : flags) reply.Simple(flag);
  reply.Integer(command->keys.first);
  reply.Integer(command->keys.last);
  reply.Integer(command->keys.first == 0 ? 0 : command->keys.step);
  // Categories, tips, key specifications and subcommands are not described.
  for (int list = 0; list < 4; ++list) reply.Array(0);
}

absl::Status RefuseCluster(const ServerCallPtr&) {
  return Refusal("This instance has cluster support disabled");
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
  } else {
    return UnknownSubcommand(arguments);
  }
  call->Finish();
  return absl::OkStatus();
}

}  // namespace

void RunServerCommand(const Command& command, const ServerCallPtr& call) {
  const std::map<absl::string_view, absl::Status (*)(const ServerCallPtr&)> commands = {
      {"info", RunInfo},          {"config", RunConfig},  {"command", RunCommandQuery},
      {"cluster", RefuseCluster}, {"scan", RunListKeys},  {"slowlog", RunSlowLog},
      {"client", RunClientList},  {"keys", RunListKeys},  {"randomkey", RunRandomKey},
      {"flushdb", RunFlush},      {"flushall", RunFlush}, {"dbsize", RunDatabaseSize},
      {"script", RunScript}};
  if (const absl::Status status = commands.at(command.name)(call); !status.ok())
    call->Finish(status);
}

}  // namespace ringleader::redis

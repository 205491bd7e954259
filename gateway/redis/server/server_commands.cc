#include "gateway/redis/server/server_commands.h"

#include <map>
#include <utility>

#include "gateway/redis/execution/stepped_delete.h"

namespace ringleader::redis {
namespace {

absl::Status RunSteppedDelete(const ServerCallPtr& call) {
  Server& server = call->server;
  DeleteInSteps(server.jobs, {&server.engine, &server.scheduler}, call->client.database,
                call->arguments, [call](const absl::StatusOr<int64_t>& deleted) {
                  call->reply.Integer(deleted.value_or(0));
                  call->Finish(deleted.status());
                });
  return absl::OkStatus();
}

}  // namespace

void RunServerCommand(const Command& command, const ServerCallPtr& call) {
  const std::map<absl::string_view, absl::Status (*)(const ServerCallPtr&)> commands = {
      {"info", RunInfo},
      {"config", RunConfig},
      {"command", RunCommandQuery},
      {"cluster", RunCluster},
      {"scan", RunListKeys},
      {"slowlog", RunSlowLog},
      {"client", RunClientList},
      {"keys", RunListKeys},
      {"randomkey", RunRandomKey},
      {"flushdb", RunFlush},
      {"flushall", RunFlush},
      {"dbsize", RunDatabaseSize},
      {"script", RunScript},
      {"function", RunFunction},
      {"del", RunSteppedDelete},
      {"unlink", RunSteppedDelete},
      {"ringleader.snapshot", RunSnapshot}};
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
  RunServerCommand(*request.command, ServerCallPtr(new ServerCall{server, client, request.arguments,
                                                                  done, job->call}));
}

}  // namespace ringleader::redis

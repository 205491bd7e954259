// The commands that concern a whole database or the server (kServer), and deletes in steps. None of
// them is atomic, so none runs inside a transaction.
#ifndef RINGLEADER_GATEWAY_REDIS_SERVER_SERVER_COMMANDS_H_
#define RINGLEADER_GATEWAY_REDIS_SERVER_SERVER_COMMANDS_H_

#include <memory>
#include <string>

#include "gateway/redis/server/client_state.h"

namespace ringleader::redis {

// One execution of such a command. The server and the client outlive it.
struct ServerCall {
  Server& server;
  const ClientState& client;
  Arguments arguments;
  // Takes the reply, or the error that is the reply. It may be called at once.
  Callback<std::string> done;
  std::shared_ptr<gateway::GatewayCall> call;
  std::string output = {};
  ReplyWriter reply{output, client.protocol};

  absl::Status Authorize(Action action) const {
    return Check(client.login.guard(), action, client.database, nullptr);
  }
  // Replies with `output`, unless `status` is an error.
  void Finish(const absl::Status& status = absl::OkStatus()) {
    status.ok() ? done(std::move(output)) : done(status);
  }
  void FinishWithOk(const absl::Status& status) {
    reply.Ok();
    Finish(status);
  }
};
using ServerCallPtr = std::shared_ptr<ServerCall>;

void RunServerCommand(const Command& command, const ServerCallPtr& call);
// Runs the server commands of an EXEC from position `at` on, and then submits the job with their
// replies. The job's `done` must keep the client alive.
void PrepareAndSubmit(Server& server, const ClientState& client, JobPtr job, size_t at = 0,
                      size_t prepared_bytes = 0);

// Each of these returns an error, or calls Finish now or later.
absl::Status RunListKeys(const ServerCallPtr& call);
absl::Status RunInfo(const ServerCallPtr& call);
absl::Status RunCommandQuery(const ServerCallPtr& call);
absl::Status RunSlowLog(const ServerCallPtr& call);
absl::Status RunCluster(const ServerCallPtr& call);
absl::Status RunConfig(const ServerCallPtr& call);
absl::Status RunClientList(const ServerCallPtr& call);
absl::Status RunRandomKey(const ServerCallPtr& call);
absl::Status RunDatabaseSize(const ServerCallPtr& call);
absl::Status RunSnapshot(const ServerCallPtr& call);
absl::Status RunFlush(const ServerCallPtr& call);
absl::Status RunScript(const ServerCallPtr& call);
absl::Status RunFunction(const ServerCallPtr& call);
absl::Status ResetStatistics(const ServerCallPtr& call);
// Updates ServerCounters::commands_per_second once a second from now on.
void SampleCommandRate(Engine& engine, ServerCounters& counters);
// Stops the running scripts, or else the functions, of the caller's principal at this gateway.
void KillScripts(const ServerCallPtr& call, bool are_functions);

// Returns true if nothing but SYNC or ASYNC follows from `at` on. Both wait for the deletes.
bool HasOnlyFlushMode(const Arguments& arguments, size_t at);
// Deletes the keys of a database that begin with `prefix`. CANCELLED: the database has more than
// `count_max` keys, and some are left.
void EraseKeys(Store& store, int database, const std::string& prefix, size_t count_max, Done done);

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_SERVER_SERVER_COMMANDS_H_

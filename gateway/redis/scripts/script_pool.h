// ScriptPool runs scripts in a bounded number of child processes (script_process.h). A process
// serves only one principal, and the pool trusts nothing that it sends.
//
// Threads: everything runs on the event loop. The message of every error is a reply for the client.
#ifndef RINGLEADER_GATEWAY_REDIS_SCRIPTS_SCRIPT_POOL_H_
#define RINGLEADER_GATEWAY_REDIS_SCRIPTS_SCRIPT_POOL_H_

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "gateway/redis/io/event_loop.h"
#include "redis/protocol/request_parser.h"

namespace ringleader::redis {

struct ScriptRun {
  using Reply = absl::AnyInvocable<void(absl::StatusOr<std::string>)>;

  std::string principal;
  Arguments message;  // "run" or "compile" (messages.h)
  // Executes a command of the script. An error status ends the script with that status.
  std::function<void(Arguments command, int protocol, Reply reply)> call;
  // Receives the script's reply, or OUT_OF_RANGE if it was stopped or has not started. It is never
  // called while a command is being executed.
  Reply done;
  std::string function = {};           // of FCALL
  const Arguments* command = nullptr;  // that has started it, which outlives the run
};

class ScriptPool {
 public:
  // Gets a run and its duration so far. If it returns true, the run ends with CANCELLED.
  using Visitor = std::function<bool(const ScriptRun&, Duration)>;

  ScriptPool(EventLoop& loop, const Clock& clock) : loop_(loop), clock_(clock) {}
  // Kills the processes. The loop must have stopped.
  ~ScriptPool();

  void Run(ScriptRun run);
  void Visit(const Visitor& visit);

 private:
  struct Worker;
  using WorkerPtr = std::shared_ptr<Worker>;

  void Dispatch();
  // Returns a live idle worker, of the principal if there is one, or null.
  WorkerPtr FindIdle(const std::string& principal);
  void EnforceDeadline(const WorkerPtr& worker);
  absl::StatusOr<WorkerPtr> Spawn(const std::string& principal);
  void Send(const WorkerPtr& worker, const Arguments& message);
  void Receive(const WorkerPtr& worker);
  // Handles the next message among the bytes that have arrived, or else receives more.
  void Continue(const WorkerPtr& worker);
  void Handle(const WorkerPtr& worker, Arguments message);
  // Executes the command of a "call" or a "post".
  void Execute(const WorkerPtr& worker, Arguments message);
  // Kills the process unless its script `has_ended`.
  void Finish(const WorkerPtr& worker, absl::StatusOr<std::string> result, bool has_ended = false);
  void Kill(const WorkerPtr& worker);

  EventLoop& loop_;
  const Clock& clock_;
  std::vector<WorkerPtr> workers_;
  std::deque<ScriptRun> waiting_;  // at most one for each connection
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_SCRIPTS_SCRIPT_POOL_H_

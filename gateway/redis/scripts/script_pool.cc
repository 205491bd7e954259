#include "gateway/redis/scripts/script_pool.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstring>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "gateway/redis/scripts/messages.h"
#include "gateway/workers/buffer_limits.h"

namespace ringleader::redis {
namespace {

constexpr size_t kScriptProcessesMax = 8;
// The process limits its own processor time. The first limit is for the time between two
// commands, because a command may wait for an election or for other transactions.
constexpr Duration kScriptSilenceMax = std::chrono::seconds(10);
constexpr Duration kScriptDurationMax = std::chrono::seconds(60);

absl::Status ScriptStopped() {
  return absl::OutOfRangeError(
      "ERR the script was stopped at its limit of time or memory; nothing was changed");
}

// The process has stayed below its limit of processor time, so the machine or the cluster was slow.
absl::Status ScriptTimedOut() {
  return absl::OutOfRangeError(
      "TRYAGAIN the script did not finish in time, because the coordinator is overloaded or "
      "its commands were slow; nothing was changed");
}

absl::Status SpawnFailure(int error) {
  return absl::OutOfRangeError(
      absl::StrCat("TRYAGAIN the process for scripts cannot be started: ", std::strerror(error)));
}

// Returns 0 or an errno.
int SpawnScriptProcess(int socket, pid_t* pid) {
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, socket, STDIN_FILENO);
  posix_spawn_file_actions_addopen(&files, STDOUT_FILENO, "/dev/null", O_WRONLY, 0);
  posix_spawn_file_actions_adddup2(&files, STDOUT_FILENO, STDERR_FILENO);
  posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
  std::string name = kScriptProcessName;
  char* const arguments[] = {name.data(), nullptr};
  char* const environment[] = {nullptr};
  const int error = posix_spawn(pid, "/proc/self/exe", &files, nullptr, arguments, environment);
  posix_spawn_file_actions_destroy(&files);
  return error;
}

}  // namespace

struct ScriptPool::Worker {
  pid_t pid = 0;
  std::string principal;
  std::shared_ptr<Stream> stream;
  RequestParser parser{kScriptMessageBytesMax};
  std::string received;
  absl::string_view unparsed;  // the rest of `received`
  int posts = 0;               // since the last message of another kind
  Arguments failed_post;       // the answer to that next message, or empty
  std::optional<ScriptRun> run;
  absl::Status conflict;  // that has ended the run
  TimerId deadline = 0;   // 0 during a run: it has passed
  Instant began;
  std::optional<Instant> resumed;  // none: a command is under way
  bool is_killed = false;

  absl::Status WhyClosed() const {
    if (is_killed)
      return absl::CancelledError(
          "ERR Script killed by user with SCRIPT KILL or FUNCTION KILL; nothing was changed");
    return deadline == 0 ? ScriptTimedOut() : ScriptStopped();
  }
};

ScriptPool::~ScriptPool() {
  for (const WorkerPtr& worker : std::vector(workers_)) Kill(worker);
}

void ScriptPool::Run(ScriptRun run) {
  waiting_.push_back(std::move(run));
  Dispatch();
}

void ScriptPool::Visit(const Visitor& visit) {
  for (const WorkerPtr& worker : workers_) {
    if (!worker->run.has_value() ||
        !visit(*worker->run, WaiterElapsed(worker->began, clock_.Now()))) {
      continue;
    }
    worker->is_killed = true;
    worker->stream->Close();
  }
}

void ScriptPool::EnforceDeadline(const WorkerPtr& worker) {
  const Instant now = clock_.Now();
  const Duration silence = WaiterElapsed(worker->resumed.value_or(now), now);
  const Duration left =
      std::min(kScriptSilenceMax - silence, kScriptDurationMax - WaiterElapsed(worker->began, now));
  worker->deadline = 0;
  if (left <= Duration(0)) return worker->stream->Close();  // the next read or write ends the run
  worker->deadline = loop_.executor().PostAfter(left, [this, worker] { EnforceDeadline(worker); });
}

ScriptPool::WorkerPtr ScriptPool::FindIdle(const std::string& principal) {
  while (true) {
    WorkerPtr idle;
    for (const WorkerPtr& worker : workers_) {
      if (worker->run.has_value()) continue;
      idle = worker;
      if (idle->principal == principal) break;
    }
    if (idle == nullptr || waitpid(idle->pid, nullptr, WNOHANG) == 0) return idle;
    std::erase(workers_, idle);  // something has killed it
  }
}

void ScriptPool::Dispatch() {
  while (!waiting_.empty()) {
    const WorkerPtr idle = FindIdle(waiting_.front().principal);
    const bool is_full = workers_.size() >= gateway::BufferLimit(kScriptProcessesMax, 2);
    if (idle == nullptr && is_full) return;
    ScriptRun run = std::move(waiting_.front());
    waiting_.pop_front();
    const bool fits = idle != nullptr && idle->principal == run.principal;
    if (!fits && is_full) Kill(idle);
    const absl::StatusOr<WorkerPtr> chosen = fits ? idle : Spawn(run.principal);
    if (!chosen.ok()) {
      loop_.executor().Post(
          [done = std::move(run.done), status = chosen.status()]() mutable { done(status); });
      continue;
    }
    const WorkerPtr& worker = *chosen;
    worker->run = std::move(run);
    worker->began = clock_.Now();
    worker->resumed = worker->began;
    EnforceDeadline(worker);
    Send(worker, std::exchange(worker->run->message, {}));
  }
}

absl::StatusOr<ScriptPool::WorkerPtr> ScriptPool::Spawn(const std::string& principal) {
  int sockets[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets) != 0) return SpawnFailure(errno);
  auto worker = std::make_shared<Worker>();
  worker->principal = principal;
  worker->stream = loop_.Adopt(sockets[0]);
  const int error = SpawnScriptProcess(sockets[1], &worker->pid);
  close(sockets[1]);
  if (error != 0) return SpawnFailure(error);
  workers_.push_back(worker);
  return worker;
}

void ScriptPool::Send(const WorkerPtr& worker, const Arguments& message) {
  worker->stream->Write(EncodeMessage(message), [this, worker](bool is_written) {
    is_written ? Receive(worker) : Finish(worker, worker->WhyClosed());
  });
}

void ScriptPool::Receive(const WorkerPtr& worker) {
  worker->stream->Read([this, worker](absl::string_view bytes) {
    if (bytes.empty()) return Finish(worker, worker->WhyClosed());
    worker->unparsed = worker->received.assign(bytes.data(), bytes.size());
    Continue(worker);
  });
}

void ScriptPool::Continue(const WorkerPtr& worker) {
  absl::StatusOr<Arguments> message = worker->parser.Next(worker->unparsed);
  if (!message.ok()) return Finish(worker, ScriptStopped());
  message->empty() ? Receive(worker) : Handle(worker, *std::move(message));
}

void ScriptPool::Handle(const WorkerPtr& worker, Arguments message) {
  const bool is_post = message[0] == kPostMessage;
  worker->posts = is_post ? worker->posts + 1 : 0;
  if (is_post ? worker->posts > kPostsMax : !worker->unparsed.empty())
    return Finish(worker, ScriptStopped());
  if (!worker->failed_post.empty())
    return is_post ? Continue(worker) : Send(worker, std::exchange(worker->failed_post, {}));
  if (message[0] == kDoneMessage && message.size() == 2)
    return Finish(worker, std::move(message[1]), /*has_ended=*/true);
  if (!worker->conflict.ok()) return Finish(worker, worker->conflict);
  const bool is_command =
      is_post ? message.size() > 3 : message[0] == kCallMessage && message.size() > 2;
  if (!is_command || !worker->run->call) return Finish(worker, ScriptStopped());
  Execute(worker, std::move(message));
}

void ScriptPool::Execute(const WorkerPtr& worker, Arguments message) {
  std::optional<std::string> line;  // of a post
  if (message[0] == kPostMessage) line = std::move(message[1]);
  const int protocol_at = line.has_value() ? 2 : 1;
  const std::string& named = message[protocol_at];
  const int protocol = named == "3" ? 3 : named == "2" ? 2 : kCheckOnly;
  worker->resumed.reset();
  message.erase(message.begin(), message.begin() + protocol_at + 1);
  const auto call = worker->run->call;  // a copy, because the call may end the run
  call(std::move(message), protocol, [this, worker, line](absl::StatusOr<std::string> reply) {
    worker->resumed = clock_.Now();
    // An error ends most scripts, which saves starting another process for the next attempt.
    if (absl::IsAborted(reply.status()) || absl::IsResourceExhausted(reply.status())) {
      worker->conflict = reply.status();
      reply = "-TRYAGAIN the script has met a conflict\r\n";
    }
    if (!reply.ok()) return Finish(worker, reply.status());
    if (!line.has_value()) return Send(worker, {kReplyMessage, *std::move(reply)});
    // The socket was closed during the command, and the remaining messages must not count.
    if (worker->is_killed || worker->deadline == 0) return Finish(worker, worker->WhyClosed());
    if (reply->starts_with('-')) worker->failed_post = {kFailedMessage, *line, *std::move(reply)};
    Continue(worker);
  });
}

void ScriptPool::Finish(const WorkerPtr& worker, absl::StatusOr<std::string> result,
                        bool has_ended) {
  if (!worker->conflict.ok()) result = std::exchange(worker->conflict, absl::OkStatus());
  if (worker->is_killed) result = worker->WhyClosed();
  loop_.executor().Cancel(worker->deadline);
  ScriptRun::Reply done = std::move(worker->run->done);
  worker->run.reset();
  if (!has_ended || worker->deadline == 0 || worker->is_killed) Kill(worker);
  Dispatch();
  done(std::move(result));
}

void ScriptPool::Kill(const WorkerPtr& worker) {
  kill(worker->pid, SIGKILL);
  waitpid(worker->pid, nullptr, 0);
  worker->stream->Close();
  worker->run.reset();
  std::erase(workers_, worker);
}

}  // namespace ringleader::redis

// Transaction executes one or more jobs atomically. It first offers them to their partition's
// leader (leader_batch.h). Otherwise it reads their keys, runs their commands on a private copy,
// and commits if none of the keys has changed. After a conflict it starts again, and reserves the
// keys as it reads them. No reply is final before the reads behind it have been validated.
//
// A transaction that is too large gives back its later jobs and commands.   It always decides at
// least one command or EXEC. A job with watches runs alone.
//
// Threads: the executor of one loop.
#ifndef RINGLEADER_GATEWAY_REDIS_EXECUTION_TRANSACTION_H_
#define RINGLEADER_GATEWAY_REDIS_EXECUTION_TRANSACTION_H_

#include <memory>
#include <optional>
#include <vector>

#include "gateway/redis/execution/job.h"
#include "gateway/redis/execution/working_set.h"

namespace ringleader::redis {

class Transaction : public std::enable_shared_from_this<Transaction> {
 public:
  // Calls `done` later, when every job has its outcome.
  static void Start(Engine& engine, std::vector<JobPtr> jobs, Task done);

  Transaction(Engine& engine, std::vector<JobPtr> jobs, Task done)
      : engine_(engine),
        jobs_(std::move(jobs)),
        done_(std::move(done)),
        began_(engine.clock.Now()) {}

 private:
  // Returns a callback that continues with `next`, or handles the error.
  Done Then(void (Transaction::*next)());

  // Returns true if the client of a delayed command has given up waiting for the reply.
  bool IsAbandoned(const Job& job) const;
  uint32_t Affinity() const;
  AttemptOptions NextOptions();
  void ExpectScriptKeys();
  void Attempt();
  void AttemptSoon();
  // Follows a dry run. After one that has failed, there is no other.
  void EndDryRun(bool has_failed);
  void RecheckWatches();
  void BeginJobs();
  void Continue();
  // Returns true if the command is complete, and false if the transaction goes on from a callback.
  bool Step(Job& job);
  // Returns the size of the replies up to the current command.
  size_t ReplyBytes() const;
  absl::Status CheckSize();
  // Returns false if requests, reads or replies of this size have to wait for memory.
  bool ClaimMemory(size_t bytes);
  // Drops the attempt, and makes the next one with fewer jobs or when the memory is granted.
  void AwaitMemory();
  void StartScript(Job& job);
  void Committed();

  void Handle(const absl::Status& error);
  void Retry(const absl::Status& conflict);
  // Handles an error of the current command, which inconsistent reads may have caused.
  void CommandFailed(const absl::Status& error);
  // Handles an error that the current command caused.
  void Isolate(const absl::Status& error);
  // Keeps the first `count` jobs, and defers the others.
  void KeepJobs(size_t count);
  // Returns false if only one command or EXEC is left.
  bool Halve();
  // Erases the expired fields that may have made the attempt too large, and then tries again.
  // Returns false if there are none, or if it has done that before.
  bool PurgeAndRetry();
  void Fail(const absl::Status& error);
  void AbortExec();
  void Finish(bool has_released = false);

  Engine& engine_;
  std::vector<JobPtr> jobs_;
  Task done_;
  Instant began_;
  Priority priority_;
  std::optional<Reservation> reservation_;
  std::unique_ptr<WorkingSet> keys_;
  size_t job_ = 0;  // the position of the current command
  size_t command_ = 0;
  int conflicts_ = 0;
  int reserving_attempts_ = 0;
  int dry_runs_ = 0;
  bool has_purged_ = false;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_EXECUTION_TRANSACTION_H_

// Runtime is the part of a connection that its watches and locks share. Their handles keep it
// alive, so they can be destroyed after the client. It starts its thread and its cache on first
// use.
//
// Threads: the connection's executor owns the state of watches and locks. The application's
// callbacks run on a second executor, so they cannot delay an invalidation or a renewal.
//
// Invariants
//   1. A task that Post has accepted runs before the connection closes.
//   2. The connection stays open while a result of KeepOpen exists, for up to kCleanUpMax.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_RUNTIME_H_
#define RINGLEADER_CLIENT_KEY_VALUE_RUNTIME_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "client/connection.h"
#include "client/watched_reads.h"
#include "ringleader/future.h"

namespace ringleader::key_value {

class Runtime : public std::enable_shared_from_this<Runtime> {
 public:
  // The longest time for which a destructor waits for the cluster.
  static constexpr std::chrono::seconds kCleanUpMax{2};

  Runtime(client::Connection& connection, Network& network, Threads& threads, Clock& clock,
          uint64_t seed)
      : connection_(connection),
        executor_(&connection.executor()),
        network_(network),
        threads_(threads),
        clock_(clock),
        random_(seed) {}

  // Fails in a forked child, and for an application's own subclass of Client.
  static absl::StatusOr<Runtime*> Of(Client& client);
  static absl::Status ClosedError();

  // The connection calls these before it closes its router, and after it has stopped its executor.
  void Close();
  void Detach();

  // Any thread may call these, also after the connection has closed. Post then returns false.
  bool Post(Task task);
  Clock& clock() const { return clock_; }
  bool IsForked() const { return made_.IsForked(); }
  bool IsOnExecutor() const;
  // Unlike Future::Wait, this may be called in the application's callbacks.
  template <typename T>
  T Wait(Future<T> future) const {
    CHECK(!IsOnExecutor()) << "a callback of the client waits for the client";
    client::Awaited<T> awaited;
    future.OnReady(awaited.Done());
    return awaited.Wait();
  }

  client::Connection& connection() const { return connection_; }

  // Only the executor may call the rest.
  WatchedReads& reads();
  void ReleaseLeases(Task done) {
    reads_ == nullptr ? done() : reads_->ReleaseLeases(std::move(done));
  }
  void PostCallback(Task task);
  // Returns a random number that identifies a watch or a lock's owner.
  uint64_t NewId() { return random_.Next(); }
  // Runs `task` when the connection closes.
  void AddCloser(uint64_t id, Task task) { closers_[id] = std::move(task); }
  void RemoveCloser(uint64_t id) { closers_.erase(id); }
  // Returns a token for the callback of a write that others would have to wait out if it were lost.
  std::shared_ptr<void> KeepOpen();
  // Receives the outcome of each update of the cluster map.
  void NoteMapUpdate(const absl::Status& status);
  // Returns `error`, or a permanent error if its cause is that the cluster has been replaced.
  absl::Status Explain(const absl::Status& error) const;

 private:
  void EndCleanUp();

  const ForkMark made_;
  client::Connection& connection_;
  std::atomic<Executor*> executor_;  // null once it has stopped
  Network& network_;
  Threads& threads_;
  Clock& clock_;

  Random random_;
  std::unique_ptr<WatchedReads> reads_;
  std::map<uint64_t, Task> closers_;
  size_t open_tokens_ = 0;
  Task after_clean_up_;  // set while Close waits for them
  bool is_cluster_replaced_ = false;

  Mutex mutex_;
  std::unique_ptr<Executor> callbacks_ ABSL_GUARDED_BY(mutex_);
  bool is_used_ ABSL_GUARDED_BY(mutex_) = false;
  bool is_closed_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_RUNTIME_H_

// Runtime is the part of a connection, or of a gateway's worker, that watches and locks share.
// Their handles keep it alive, so they can be destroyed after the client. It starts its thread and
// its cache on first use.
//
// Threads: the connection's executor owns the state of watches and locks. The application's
// callbacks run on a second executor, so they cannot delay an invalidation or a renewal.
//
// Invariants
//   1. A task that Post has accepted runs before the connection closes.
//   2. The connection stays open while a result of KeepOpen exists, for up to kCleanUpMax.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_KEY_VALUE_RUNTIME_H_
#define RINGLEADER_CLIENT_KEY_VALUE_KEY_VALUE_RUNTIME_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "client/calls/await.h"
#include "client/key_value/cluster_clock.h"
#include "client/key_value/watches/watched_reads.h"
#include "common/base/check.h"
#include "common/base/fork_mark.h"
#include "common/base/status.h"
#include "ringleader/future.h"

namespace ringleader::key_value {

class Runtime : public std::enable_shared_from_this<Runtime> {
 public:
  // The longest time for which a destructor waits for the cluster.
  static constexpr std::chrono::seconds kCleanUpMax{2};

  // They outlive Detach.
  struct Parts {
    Executor& executor;
    client::RequestSender& router;
    Network& network;
    Threads& threads;
    Clock& clock;
    // The watched values count against it, as lasting bytes. Null sets no limit.
    std::shared_ptr<flow::ByteBudget> budget = nullptr;
  };

  // `name` is as CacheOptions::name.
  Runtime(const Parts& parts, std::string name, uint64_t seed)
      : parts_(parts),
        name_(std::move(name)),
        executor_(&parts.executor),
        clock_(parts.clock),
        random_(seed) {}

  // Fails in a forked child, and for an application's own subclass of Client.
  static absl::StatusOr<Runtime*> Of(Client& client);
  static absl::Status ClosedError();

  // The connection calls these before it closes its router, and after it has stopped its executor.
  void Close();
  void Detach();
  // Replaces Close for an owner whose executor has already stopped. It releases nothing.
  void Abort();

  // Any thread may call these, also after the connection has closed. Post then returns false.
  bool Post(Task task);
  // Its time of day is the cluster's.
  const ClusterClock& clock() const { return clock_; }
  ClusterClock& clock() { return clock_; }
  const std::string& name() const { return name_; }
  // Returns a future that is true after the delay, or false once the connection closes.
  Future<bool> Pause(Duration delay);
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

  // Calls `start` on the executor, with a Callback for the future's result.
  template <typename T, typename Start>
  Future<absl::StatusOr<T>> OnExecutor(Start start) {
    return Future<absl::StatusOr<T>>::Start([&](auto done) {
      if (IsOnExecutor()) return start(done);
      if (!Post([run = std::move(start), done]() mutable { run(done); })) done(ClosedError());
    });
  }

  // Only the executor may call the rest.
  Executor& executor() const { return parts_.executor; }
  client::RequestSender& router() const { return parts_.router; }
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
  void NoteMapUpdate(const absl::StatusOr<coordinator::v1::MapUpdate>& update);
  void NoteTime(int64_t time_us) { clock_.Take(time_us); }
  // Returns `error`, or a permanent error if its cause is that the cluster has been replaced.
  absl::Status Explain(const absl::Status& error) const;

 private:
  void EndCleanUp();

  const ForkMark made_;
  const Parts parts_;
  const std::string name_;
  std::atomic<Executor*> executor_;  // null once it has stopped
  ClusterClock clock_;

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

#endif  // RINGLEADER_CLIENT_KEY_VALUE_KEY_VALUE_RUNTIME_H_

// Runtime is the executor on which a coordinator's jobs run, with their one router, map watcher and
// stream watcher, and the threads for their blocking steps.
//
// Threads: that executor, except for the constructor, Stop, loop(), clock(), waits() and router().
#ifndef RINGLEADER_JOBS_RUNNER_RUNTIME_H_
#define RINGLEADER_JOBS_RUNNER_RUNTIME_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/routing/map_watcher.h"
#include "client/routing/request_sender.h"
#include "common/async/future.h"
#include "jobs/runner/process_start.h"
#include "jobs/runner/stream_watcher.h"
#include "jobs/runner/waits.h"

namespace ringleader::jobs {

namespace v1 = coordinator::v1;

inline int64_t MillisOf(Duration duration) { return duration / std::chrono::milliseconds(1); }

class Runtime {
 public:
  Runtime(std::vector<std::string> coordinators, Network& network, Threads& threads, Clock& clock,
          Random random);
  ~Runtime();

  // Waits for the blocking steps in progress. No task resumes after this returns.
  void Stop();

  const async::Loop& loop() const { return loop_; }
  Executor& executor() { return *executor_; }
  Clock& clock() { return clock_; }
  Waits& waits() { return waits_; }
  client::RequestSender& router();
  Random& random() { return random_; }
  Duration Now() const;
  const ProcessStart& start() const { return start_; }
  // Returns a number that rises for as long as the process runs.
  uint64_t NextNumber() { return ++last_number_; }
  // The first use starts the watcher, so a coordinator without such work watches no map.
  const client::ClusterMap& Map();

  async::Future<bool> Sleep(Duration pause) { return async::Sleep(loop_, pause); }
  async::Future<data::v1::Response> Execute(data::v1::Request request);
  // Executes the requests concurrently, and returns their responses in order.
  async::Task<std::vector<data::v1::Response>> ExecuteAll(std::vector<data::v1::Request> requests);
  // Waits for a few seconds at most. Returns true if the shard still has nothing to read.
  async::Future<bool> StaysQuiet(const v1::Stream& stream, uint64_t shard, uint64_t next);
  // Calls another process of this cluster.
  async::Future<absl::StatusOr<std::string>> Call(const std::string& address,
                                                  absl::string_view method, std::string request,
                                                  Duration timeout);
  // Runs a step that blocks on the thread of this name, after that thread's earlier steps. The step
  // runs even if its future has ended, so it must own everything that may end before the runtime.
  template <typename Step>
  auto RunBlocking(const std::string& thread, Step step) {
    async::Future<decltype(step())> result(loop_);
    std::unique_ptr<Executor>& executor = blocking_[thread];
    if (executor == nullptr) executor = threads_.Start(thread);
    executor->Post([run = std::move(step), done = result.Callback()] { done(run()); });
    return result;
  }

 private:
  Threads& threads_;
  Clock& clock_;
  const ProcessStart start_{clock_};
  Random random_;
  const std::unique_ptr<Executor> executor_;
  async::Loop loop_;
  const std::unique_ptr<client::Router> router_;
  const std::shared_ptr<client::MapWatcher> watcher_;
  StreamWatcher streams_;
  UnaryClient calls_;
  Waits waits_{*executor_};
  std::map<std::string, std::unique_ptr<Executor>> blocking_;  // by name
  bool is_watching_ = false;
  uint64_t last_number_ = 0;
};

// Returns the first error among the responses as UNAVAILABLE.
absl::Status FirstError(const std::vector<data::v1::Response>& responses);

}  // namespace ringleader::jobs

#endif  // RINGLEADER_JOBS_RUNNER_RUNTIME_H_

// Dispatcher reads the requests of the plug-ins, and gives each to the cache of its caller.
//
// Threads: the executor that it is given, which is stopped before it is destroyed.
#ifndef RINGLEADER_STANDALONE_AGENT_DISPATCHER_H_
#define RINGLEADER_STANDALONE_AGENT_DISPATCHER_H_

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "standalone/agent/class_caches.h"

namespace ringleader::agent {

class Dispatcher {
 public:
  //   The board outlives this object.
  Dispatcher(ClusterSettings settings, uint64_t cache_bytes, board::Writer& board,
             Executor& executor);

  // Connects the cache of an open cluster. Calls `done` once.
  void Prepare(std::function<void(absl::Status)> done);
  void Handle(const std::string& text, Respond respond);
  // Calls `done` on another thread when all leases are released. A later read takes new ones.
  void ReleaseLeases(Task done) { caches_.ReleaseAll(std::move(done)); }

 private:
  // Returns false while a jump of the time of day is being dealt with.
  bool TrustsClocks();
  void FindCaller(const Credentials& credentials, const Callers::Found& found);
  void Serve(const Caller& caller, ReadService::Request request, Respond respond,
             std::optional<Duration> may_wait_until = std::nullopt);

  const ClusterSettings settings_;
  board::Writer& board_;
  Executor& executor_;
  bool is_dropping_leases_ = false;
  const std::unique_ptr<Callers> callers_;  // null in an open cluster
  ClassCaches caches_;
};

}  // namespace ringleader::agent

#endif  // RINGLEADER_STANDALONE_AGENT_DISPATCHER_H_

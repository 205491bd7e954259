// ClassCaches keeps one cache, with its own connection, for each verdict class that has callers. An
// open cluster has one class.
//
// Invariants
//   1. A cache serves only callers that had its class when a coordinator last described them.
//   2. A cache's confirmation is extended only while its lease holder is admitted with that class.
//      All its other callers then have the class too (access/verdict_class.h).
//   3. The caches' sizes add up to at most the budget.
//
// Threads: the executor that it is given, which is stopped before it is destroyed.
#ifndef RINGLEADER_STANDALONE_AGENT_CLASS_CACHES_H_
#define RINGLEADER_STANDALONE_AGENT_CLASS_CACHES_H_

#include <map>
#include <memory>
#include <string>

#include "standalone/agent/callers.h"
#include "standalone/agent/lease_holder.h"
#include "standalone/agent/read_service.h"

namespace ringleader::agent {

class ClassCaches {
 public:
  struct Cache {
    std::string class_id;
    std::shared_ptr<LeaseHolder> holder;
    uint64_t scope = 0;
    Duration created_boot{0};
    Duration used_boot{0};
    std::shared_ptr<client::GrantDeadline> confirmation = std::make_shared<client::GrantDeadline>();
    std::shared_ptr<ReadService> service = nullptr;  // null until it is connected
    absl::Status trouble = {};                       // of the latest attempt to connect
    Duration connects_boot{0};                       // the next attempt begins no earlier
  };

  // `callers` is null in an open cluster. All references outlive this object.
  ClassCaches(const ClusterSettings& settings, uint64_t bytes_max, board::Writer& board,
              Callers* callers, Executor& executor);
  // Releases all leases.
  ~ClassCaches();

  // Returns the caller's cache, and begins to connect it if need be. Returns null if there is no
  // room for another. The pointer is valid during the current task.
  const Cache* For(const Caller& caller);
  // Drops all caches, and calls `done` on another thread when their leases are released.
  void ReleaseAll(Task done);

 private:
  using CachePtr = std::shared_ptr<Cache>;

  bool MakeRoom(Duration now_boot);
  void ConnectSoon(const CachePtr& cache);
  void Confirm(const CachePtr& cache);
  bool IsKept(const CachePtr& cache) const;
  void Retire(CachePtr cache);

  const ClusterSettings& settings_;
  const uint64_t bytes_max_;
  board::Writer& board_;
  Callers* const callers_;
  Executor& executor_;
  Random random_{SystemEntropy()};
  std::map<std::string, CachePtr> caches_;
  size_t shares_ = 1;  // each cache has this part of the budget
  // Opening and closing a connection both block.
  const std::unique_ptr<Executor> opener_ = SystemThreads().Start("agent-open");
  const std::unique_ptr<Executor> closer_ = SystemThreads().Start("agent-close");
};

}  // namespace ringleader::agent

#endif  // RINGLEADER_STANDALONE_AGENT_CLASS_CACHES_H_

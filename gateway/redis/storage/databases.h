// Databases creates the reserved tables at their first use, and follows their size limits.
//
// Threads: everything runs on the executor of one loop, including the callbacks. The message of
// every error is a reply for the client.
#ifndef RINGLEADER_GATEWAY_REDIS_STORAGE_DATABASES_H_
#define RINGLEADER_GATEWAY_REDIS_STORAGE_DATABASES_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "common/env/executor.h"
#include "gateway/redis/storage/shared_state.h"
#include "redis/commands/keyspace.h"

namespace ringleader::gateway {
class Worker;
}  // namespace ringleader::gateway

namespace ringleader::redis {

using Done = absl::AnyInvocable<void(absl::Status)>;
template <typename Result>
using Callback = absl::AnyInvocable<void(absl::StatusOr<Result>)>;

class Databases {
 public:
  struct Size {
    uint64_t bytes = 0;      // as the nodes last measured it
    uint64_t bytes_max = 0;  // of the table; 0: no limit
  };

  Databases(gateway::Worker& worker, Executor& executor, SharedState& shared);

  // Begins to follow the limits. One loop does that for all.
  void Start() { Poll(); }

  SharedState& shared() { return shared_; }
  gateway::Worker& worker() { return worker_; }
  const std::string& TableName(int database) const { return states_[database].name; }
  // Calls `done`, possibly at once, when the tables exist whose bits are set in `databases`.
  void WhenReady(uint32_t databases, Done done);
  // Makes the next use look for the tables again.
  void ForgetTables();

  // Returns OOM if the database is above its limit and nothing can be evicted.
  absl::Status CheckRoom(int database) const;
  // Asks the metadata leader. A database without a table has the size 0.
  void Measure(int database, Callback<Size> done);
  void SetLimit(int database, uint64_t bytes_max, Done done);

  // Replaces the table by an empty one with the same limit. `done` gets false if the table is
  // unchanged because it cannot be deleted now.
  void Replace(int database, Callback<bool> done);
  // Waits while the table is being deleted, or still has the id `deleted`.
  void AwaitRemoval(int database, uint64_t deleted, Done done);

 private:
  struct State {
    std::string name;
    bool is_ready = false;
    std::vector<Done> waiting;  // not empty while the table is being created
  };

  void DeleteAndCreate(int database, uint64_t id, uint64_t bytes_max, Done done);
  void Poll();

  void Created(int database, const absl::Status& status);

  gateway::Worker& worker_;
  Executor& executor_;
  SharedState& shared_;
  std::array<State, kMessageDatabase + 1> states_;
  std::atomic<bool> has_map_{false};  // the worker's executor sets it
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_STORAGE_DATABASES_H_

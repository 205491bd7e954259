// Evictor keeps the databases whose policy is allkeys-lru or volatile-lru below their limits.
//
// The gateway that takes a database's lock runs one round. It samples keys from a random position
// on, and deletes the least recently used of each sample until it has freed the excess and a tenth
// of the limit. The lock then stays until the nodes have measured the database again. No gateway
// acts twice on one measurement, however long the next one takes.
//
// Threads: the engine's executor.
#ifndef RINGLEADER_GATEWAY_REDIS_BACKGROUND_EVICTOR_H_
#define RINGLEADER_GATEWAY_REDIS_BACKGROUND_EVICTOR_H_

#include <string>
#include <vector>

#include "gateway/redis/background/use_exchange.h"
#include "gateway/redis/execution/scheduler.h"

namespace ringleader::redis {

class Evictor {
 public:
  Evictor(Engine& engine, Scheduler& scheduler) : engine_(engine), scheduler_(scheduler) {}

  void Start();

 private:
  DatabaseState& state() { return engine_.store.shared().databases[database_]; }
  void FindFullDatabase();
  void SearchLater();
  void TryRound();
  // Returns the command that takes or extends the lock.
  Request LockRequest(bool only_if_free);
  void Sample();
  void ChooseVictims();
  void EvictNext();
  void EndRound();

  Engine& engine_;
  Scheduler& scheduler_;
  UseExchange uses_{engine_};
  int database_ = 0;
  int64_t excess_bytes_ = 0;
  std::string measurement_;  // the size and the limit that began the round
  bool has_freed_ = false;
  double share_ = 0;  // of each sample, which is evicted
  uint64_t cursor_ = 0;
  bool has_wrapped_ = false;
  std::vector<std::string> sample_;  // later the victims, with the first at the back
  size_t batch_ = 1;                 // the number of victims in one transaction
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_BACKGROUND_EVICTOR_H_

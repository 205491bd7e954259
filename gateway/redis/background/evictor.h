// Evictor keeps one database within its limit.
//
// The gateway that holds the database's lock runs rounds. A round counts the live bytes after the
// deletes of the previous one, and deletes victims for the excess, so no excess is evicted twice.
// A delete requires the version that was sampled. The lock ends when the database has fitted for a
// second, or three seconds after its holder has died.
//
// Threads: the engine's executor.
#ifndef RINGLEADER_GATEWAY_REDIS_BACKGROUND_EVICTOR_H_
#define RINGLEADER_GATEWAY_REDIS_BACKGROUND_EVICTOR_H_

#include <vector>

#include "gateway/redis/background/use_exchange.h"
#include "gateway/redis/background/victim_pool.h"
#include "gateway/redis/execution/scheduler.h"

namespace ringleader::redis {

class Evictor {
 public:
  Evictor(Engine& engine, Scheduler& scheduler, const UseExchange& uses, int database)
      : engine_(engine), scheduler_(scheduler), uses_(uses), database_(database) {}

  // Tries to take the lock and to run rounds, unless that is under way.
  void Wake();

 private:
  const DatabaseState& state() const { return engine_.store.shared().databases[database_]; }
  // Returns 0 if nothing may be evicted.
  uint64_t ExcessOf(const Usage& usage) const;
  void BeginRound();
  // Takes or extends the lock, or gives it up. `done` gets 1 unless another gateway has it.
  void SetLock(bool holds, Callback<int64_t> done);
  void Count();
  void Evict(const Usage& usage);
  void Delete(std::vector<Store::SampledKey> victims);
  void EndDelete();
  // Follows a round without deletes.
  void Pause();
  void Sleep();
  void Report();

  Engine& engine_;
  Scheduler& scheduler_;
  const UseExchange& uses_;
  const int database_;
  VictimPool pool_{engine_, database_};
  bool is_awake_ = false;
  bool is_behind_ = false;         // the last count found a large excess
  std::optional<Instant> locked_;  // when it last asked for the lock that it holds
  Instant evicted_;                // when it woke or last deleted
  size_t deletes_ = 0;             // under way
  bool has_failed_ = false;        // one of them, and not for a conflict
  uint64_t unreported_keys_ = 0;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_BACKGROUND_EVICTOR_H_

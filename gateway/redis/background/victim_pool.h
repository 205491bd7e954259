// VictimPool holds the next keys to evict from one database. It samples the database in order, as
// the hand of a clock does, and keeps the fifth of each sample that the policy values least. While
// eviction is behind it keeps a third, which is less exact but needs fewer reads.
//
// Threads: the engine's executor.
#ifndef RINGLEADER_GATEWAY_REDIS_BACKGROUND_VICTIM_POOL_H_
#define RINGLEADER_GATEWAY_REDIS_BACKGROUND_VICTIM_POOL_H_

#include <map>
#include <string>
#include <vector>

#include "gateway/redis/execution/job.h"

namespace ringleader::redis {

class VictimPool {
 public:
  VictimPool(Engine& engine, int database);

  // Takes a new sample, unless victims of this policy are left. May call `done` at once.
  void Fill(EvictionPolicy policy, bool is_behind, Done done);
  // Removes victims until they have `bytes`. It skips those that were used since their sample.
  std::vector<Store::SampledKey> Take(EvictionPolicy policy, uint64_t bytes);

 private:
  struct Victim {
    uint64_t rank = 0;  // the lowest goes first
    Store::SampledKey key;
  };

  void Sample(Done done);
  void Choose();
  uint64_t RankOf(const Store::SampledKey& key);

  Engine& engine_;
  const int database_;
  EvictionPolicy policy_ = EvictionPolicy::kNone;
  std::string position_;
  std::map<std::string, Store::SampledKey> sample_;  // by name
  uint64_t sampled_bytes_ = 0;
  size_t sampled_per_victim_ = 1;
  bool has_wrapped_ = false;
  std::vector<Victim> victims_;  // the first is at the back
  Instant chosen_;
  bool is_fresh_ = false;  // nothing has been taken since the sample
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_BACKGROUND_VICTIM_POOL_H_

// UseExchange shares the recent uses of keys among the gateways, while a database evicts by use.
// Once a second it writes this gateway's journal to kUseQueue and reads the journals of the others.
// A journal that fails or arrives late is lost, which only makes eviction less exact.
//
// Threads: the engine's executor.
#ifndef RINGLEADER_GATEWAY_REDIS_BACKGROUND_USE_EXCHANGE_H_
#define RINGLEADER_GATEWAY_REDIS_BACKGROUND_USE_EXCHANGE_H_

#include <set>
#include <string>

#include "gateway/redis/execution/job.h"

namespace ringleader::redis {

class UseExchange {
 public:
  explicit UseExchange(Engine& engine) : engine_(engine) {}

  void Start() { Exchange(); }
  // Returns whether the last exchange has read all journals.
  bool is_current() const { return is_current_; }

 private:
  void Exchange();
  void ReadJournals(const std::string& after);
  void ExchangeLater(bool is_current);

  Engine& engine_;
  int64_t read_through_ms_ = 0;  // the time of the newest journal that was read
  bool is_current_ = false;
  std::set<std::string> known_;  // the names of the recent journals whose uses have been counted
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_BACKGROUND_USE_EXCHANGE_H_

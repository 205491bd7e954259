// Census counts the keys and bytes of all databases for INFO. Clients send INFO whenever they
// connect, so it counts only on demand, shares each count, and keeps nobody waiting for long.
//
// Threads: any thread may call Ask. Everything else, and the answers, run on the engine's executor.
#ifndef RINGLEADER_GATEWAY_REDIS_BACKGROUND_CENSUS_H_
#define RINGLEADER_GATEWAY_REDIS_BACKGROUND_CENSUS_H_

#include <array>
#include <functional>
#include <optional>
#include <vector>

#include "gateway/redis/execution/job.h"

namespace ringleader::redis {

class Census {
 public:
  struct KeyCount {
    uint64_t keys = 0;
    uint64_t expiring = 0;
    double time_to_live_ms = 0;  // the sum over the expiring keys
    uint64_t bytes = 0;
  };
  // Nothing: there is no recent count.
  using Counts = std::optional<std::array<KeyCount, kDatabases>>;

  explicit Census(Engine& engine) : engine_(engine) {}

  // Answers with a new count if that ends soon, and otherwise with a recent one.
  void Ask(std::function<void(const Counts&)> answer);

 private:
  void CountFrom(int database);
  void EndCount(bool is_complete);
  void AnswerAll();

  Engine& engine_;
  Counts counts_;
  std::array<KeyCount, kDatabases> partial_;
  std::vector<std::function<void(const Counts&)>> waiting_;  // at most one for each connection
  bool is_counting_ = false;
  TimerId timer_ = 0;  // 0: no count is expected to end soon
  Instant ended_;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_BACKGROUND_CENSUS_H_

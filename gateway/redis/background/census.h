// Census counts the keys of all databases for INFO, and measures their sizes. Clients send INFO
// whenever they connect, so it counts only on demand, rests twenty times as long as its last count
// took, and keeps nobody waiting for long. When a count is more than a second old, it takes the
// numbers of keys from the partitions' counters, so only the figures of expiry lag further.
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
    bool is_measured = true;     // the shared state has the database's size
  };
  // Nothing: there is no recent count.
  using Counts = std::optional<std::array<KeyCount, kDatabases>>;

  explicit Census(Engine& engine) : engine_(engine) {}

  // Answers with a new count if that ends soon, and otherwise with the last one.
  void Ask(std::function<void(const Counts&)> answer);

 private:
  void CountFrom(int database);
  void CountKeys(int database);
  void EndCount(bool is_complete);
  void AnswerOrRefresh();
  void RefreshFrom(int database, std::array<KeyCount, kDatabases> fresh);
  void AnswerAll(const Counts& counts);

  Engine& engine_;
  Counts counts_;
  std::array<KeyCount, kDatabases> partial_;
  std::vector<std::function<void(const Counts&)>> waiting_;  // at most one for each connection
  bool is_counting_ = false;
  bool is_awaited_ = false;  // the count under way may still end soon
  TimerId timer_ = 0;
  bool is_refreshing_ = false;
  TimerId refresh_timer_ = 0;  // 0: nobody waits for a refresh
  Instant counted_;            // the age of the numbers of keys
  Instant began_;
  Duration period_{0};  // from the beginning of the last count to that of the next
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_BACKGROUND_CENSUS_H_

// PollingLoop handles the events of one source, and finishes their Turn whenever the source is
// idle. A standby thread takes over the polling if such a turn blocks, so that heartbeats never
// wait for a slow disk. Only one of the two threads polls at a time.
#ifndef RINGLEADER_COMMON_ENV_POLLING_LOOP_H_
#define RINGLEADER_COMMON_ENV_POLLING_LOOP_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <thread>

#include "common/base/mutex.h"
#include "common/env/turn.h"

namespace ringleader {

class PollingLoop {
 public:
  enum class Polled : uint8_t { kEvent, kIdle, kEnded };
  // Handles at most one event. It may wait for one only if `waits`.
  using Poll = std::function<Polled(bool waits)>;

  // The standby takes over after one to two of these.
  static constexpr Duration kWatchPeriod = std::chrono::milliseconds(10);

  // If the process has several loops, each has a `number` from 1. It then has cores to spare, so
  // a loop spends at most a quarter of its time on turns, and otherwise wakes the executors.
  explicit PollingLoop(Poll poll, int number = 0);
  // Waits until `poll` has returned kEnded.
  ~PollingLoop();
  PollingLoop(const PollingLoop&) = delete;
  PollingLoop& operator=(const PollingLoop&) = delete;

 private:
  void Run(bool polls);
  // Returns false if the source has ended.
  bool PollEvents(const Turn& turn);
  // Both return true if the calling thread is to poll next.
  bool FinishTurn(Turn& turn);
  bool Watch();

  const Poll poll_;
  const int number_;

  Mutex mutex_;
  Condition changed_;
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;
  bool has_standby_ ABSL_GUARDED_BY(mutex_) = false;
  bool is_parked_ ABSL_GUARDED_BY(mutex_) = false;  // the standby waits for the next turn
  uint64_t turns_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t open_turn_ ABSL_GUARDED_BY(mutex_) = 0;  // the number of the poller's turn, if in one
  // The recent turns have used the loop's share of the time until then.
  Duration paid_at_ ABSL_GUARDED_BY(mutex_){0};

  std::thread first_;
  std::thread second_;
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_ENV_POLLING_LOOP_H_

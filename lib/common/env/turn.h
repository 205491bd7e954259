// A Turn runs a request to completion on one thread (node/write-path.md, "Threads").
//
// Waking a thread costs more than most tasks. While a thread has a Turn, a post to an idle executor
// with a TurnPolicy wakes nobody. The thread runs that executor's tasks itself when it calls
// Finish. The executor's guarantees stay: its tasks run one at a time, in order, never inside Post.
//
// An executor whose tasks have recently taken long keeps to its own thread, so a loaded process
// uses all its cores. A Turn holds no claim on an executor: a timer or another thread's post still
// starts it.
#ifndef RINGLEADER_COMMON_ENV_TURN_H_
#define RINGLEADER_COMMON_ENV_TURN_H_

#include <cstdint>
#include <memory>
#include <vector>

#include "common/env/executor.h"

namespace ringleader {

class TaskQueue;

enum class TurnPolicy : uint8_t {
  kNone,         // Posts wake its thread at once, and so do the posts of its tasks.
  kNeverBlocks,  // Any Turn may run its tasks.
  kMayBlock,     // Only a Turn whose thread has a standby may run them.
  kAlwaysBlocks  // They run on its own thread, which wakes when the posting turn ends.
};

// Has no effect on a simulated executor. The tasks must not wait for other executors with a policy.
void SetTurnPolicy(Executor& executor, TurnPolicy policy);

class Turn {
 public:
  // Makes this the calling thread's turn until it is destroyed.
  Turn();
  ~Turn();
  Turn(const Turn&) = delete;
  Turn& operator=(const Turn&) = delete;

  // Returns null if the calling thread has none.
  static Turn* Current();

  bool is_empty() const { return deferred_.empty(); }
  // Runs or wakes every executor that was posted to. The caller must hold no lock.
  void Finish(bool may_block);
  // Wakes them all instead.
  void WakeAll();

 private:
  friend class TaskQueue;

  void Defer(TaskQueue& queue);

  std::vector<std::shared_ptr<TaskQueue>> deferred_;
};

// Runs an Asio io_context until it stops. Events that are ready together share one turn.
template <typename IoContext>
void RunInTurns(IoContext& io, Turn& turn) {
  constexpr int kEventsMax = 64;
  while (io.run_one() > 0) {
    for (int events = 1; !turn.is_empty() && events < kEventsMax && io.poll_one() > 0;) ++events;
    turn.Finish(/*may_block=*/false);
  }
}

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_ENV_TURN_H_

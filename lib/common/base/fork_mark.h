// Tells a forked child from the process in which an object was made. Of the parent's threads only
// the one that forked goes on in the child: whoever waits there for another one waits for ever, and
// what others kept up to date stands still.
//
// Thread-safe. Knows of fork(), not of a bare clone().
#ifndef RINGLEADER_COMMON_BASE_FORK_MARK_H_
#define RINGLEADER_COMMON_BASE_FORK_MARK_H_

#include <atomic>
#include <cstdint>

namespace ringleader {

class ForkMark {
 public:
  ForkMark();
  // Whether this process came out of a fork() since.
  bool IsForked() const { return forks_.load(std::memory_order_relaxed) != made_at_; }

 private:
  static std::atomic<uint64_t> forks_;  // between the first process and this one

  const uint64_t made_at_;
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_BASE_FORK_MARK_H_

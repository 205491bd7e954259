#include "common/base/log_queue.h"

#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <string>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/mutex.h"

namespace ringleader {
namespace {

constexpr size_t kQueuedLogBytesMax = 1 << 20;
constexpr std::chrono::seconds kLogFlushMax{1};

// It avoids stdio, because exit() would wait for the lock of a stream that is blocked.
void WriteToStandardError(absl::string_view text) {
  while (!text.empty()) {
    const ssize_t written = write(STDERR_FILENO, text.data(), text.size());
    if (written < 0 && errno != EINTR) return;
    if (written > 0) text.remove_prefix(static_cast<size_t>(written));
  }
}

class LogQueue {
 public:
  void Start() {
    MutexLock lock(mutex_);
    if (!std::exchange(is_started_, true)) std::thread([this] { Run(); }).detach();
  }

  void Add(absl::string_view line, bool may_drop) {
    MutexLock lock(mutex_);
    if (!is_started_) {
      lock.Unlock();
      return WriteToStandardError(line);
    }
    if (may_drop && queued_.size() >= kQueuedLogBytesMax) return void(++dropped_);
    queued_.append(line.data(), line.size());
    has_lines_.NotifyOne();
  }

  void Flush() {
    MutexLock lock(mutex_);
    if (is_writing_ || !queued_.empty()) is_empty_.WaitFor(lock, kLogFlushMax);
  }

  uint64_t dropped() {
    MutexLock lock(mutex_);
    return dropped_;
  }

 private:
  [[noreturn]] void Run() {
    uint64_t reported = 0;
    MutexLock lock(mutex_);
    while (true) {
      while (queued_.empty()) has_lines_.Wait(lock);
      std::string text = std::exchange(queued_, {});
      if (const uint64_t lines = dropped_ - std::exchange(reported, dropped_); lines > 0)
        absl::StrAppend(&text, lines, " log lines were dropped: standard error took no output\n");
      is_writing_ = true;
      lock.Unlock();
      WriteToStandardError(text);
      lock.Lock();
      is_writing_ = false;
      if (queued_.empty()) is_empty_.NotifyAll();
    }
  }

  Mutex mutex_;
  Condition has_lines_;
  Condition is_empty_;
  std::string queued_ ABSL_GUARDED_BY(mutex_);
  uint64_t dropped_ ABSL_GUARDED_BY(mutex_) = 0;
  bool is_started_ ABSL_GUARDED_BY(mutex_) = false;
  bool is_writing_ ABSL_GUARDED_BY(mutex_) = false;
};

// It is never destroyed, because its thread runs until the process ends.
LogQueue& TheLogQueue() {
  static auto* const queue = new LogQueue();
  return *queue;
}

}  // namespace

void StartLogQueue() {
  TheLogQueue().Start();
  std::atexit(FlushLog);
  std::at_quick_exit(FlushLog);
}

void WriteLogLine(absl::string_view line) { TheLogQueue().Add(line, /*may_drop=*/true); }

void FlushLog() { TheLogQueue().Flush(); }

void WriteLastLogLine(absl::string_view line) {
  TheLogQueue().Add(line, /*may_drop=*/false);
  FlushLog();
}

uint64_t DroppedLogLines() { return TheLogQueue().dropped(); }

}  // namespace ringleader

// SlowLog keeps the latest slow commands of one gateway for SLOWLOG. It holds only their names and
// first keys, so no value and no secret. Thread-safe.
#ifndef RINGLEADER_GATEWAY_REDIS_SERVER_SLOW_LOG_H_
#define RINGLEADER_GATEWAY_REDIS_SERVER_SLOW_LOG_H_

#include <atomic>
#include <deque>
#include <string>
#include <vector>

#include "common/base/mutex.h"
#include "redis/protocol/request_parser.h"

namespace ringleader::redis {

class SlowLog {
 public:
  static constexpr int64_t kLengthMax = 10'000;

  struct SlowCommand {
    uint64_t id = 0;
    int64_t time_s = 0;
    int64_t duration_us = 0;
    int database = 0;
    Arguments words;
    std::string address;
    std::string client_name;
  };

  // Negative: nothing is slow.
  std::atomic<int64_t>& threshold_us() { return threshold_us_; }

  size_t length() const {
    MutexLock lock(mutex_);
    return length_;
  }

  // Sets the number of entries that it keeps.
  void SetLength(size_t length) {
    MutexLock lock(mutex_);
    length_ = length;
    if (commands_.size() > length) commands_.resize(length);
  }

  // Returns the id of the entry. The ids count up from that of the first command, so that gateways
  // can have different ones.
  uint64_t Add(SlowCommand command) {
    MutexLock lock(mutex_);
    if (next_id_ == 0) next_id_ = command.id;
    command.id = next_id_++;
    commands_.push_front(std::move(command));
    if (commands_.size() > length_) commands_.pop_back();
    return next_id_ - 1;
  }

  // Returns the newest first.
  std::vector<SlowCommand> commands() const {
    MutexLock lock(mutex_);
    return {commands_.begin(), commands_.end()};
  }

  void Clear() {
    MutexLock lock(mutex_);
    commands_.clear();
  }

 private:
  std::atomic<int64_t> threshold_us_{10'000};
  mutable Mutex mutex_;
  std::deque<SlowCommand> commands_ ABSL_GUARDED_BY(mutex_);
  size_t length_ ABSL_GUARDED_BY(mutex_) = 128;
  uint64_t next_id_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_SERVER_SLOW_LOG_H_

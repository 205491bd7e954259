// LargeReads admits the reads of large values, and their replies, against the gateway's budget. A
// transaction with large requests counts as a read of their size.
//
// A read claims its bytes as soon as it knows them, and its reply keeps a claim until the client
// has taken it. Light and heavy clients, as ByteBudget defines them, each have a quarter of the
// budget and a queue.
//
//   1. A claim begins or grows only while the other claims are below the share. A share is
//      therefore exceeded by at most one claim, and a read of any legal size can run.
//   2. A refused read drops all that it holds before it waits, so waiting reads cannot deadlock.
//   3. A new claim never overtakes a waiting one, so no read starves.
//   4. A share that is full of replies is also full in the budget, which then cuts stalled clients.
//
// LargeReads is thread-safe. A Claim is thread-compatible.
#ifndef RINGLEADER_GATEWAY_REDIS_STORAGE_LARGE_READS_H_
#define RINGLEADER_GATEWAY_REDIS_STORAGE_LARGE_READS_H_

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "common/base/mutex.h"
#include "common/env/executor.h"
#include "common/flow/byte_budget.h"

namespace ringleader::redis {

class LargeReads {
 public:
  // Reads and replies up to this size need no claim.
  static constexpr uint64_t kSmallBytesMax = 128 << 10;
  // A running read is held several times: as the nodes sent it, decoded, and in its growing reply.
  static constexpr uint64_t kCopiesOfRunningRead = 5;

  // Claim is the memory of one running read or of one reply. It is empty at first.
  class Claim {
   public:
    // `unsent_bytes` are the client's earlier replies, which may make it heavy.
    Claim(std::shared_ptr<LargeReads> owner, uint64_t unsent_bytes)
        : owner_(std::move(owner)), unsent_bytes_(unsent_bytes) {}
    ~Claim() { Release(); }
    Claim(const Claim&) = delete;
    Claim& operator=(const Claim&) = delete;

    // Makes the claim cover a running read of `bytes`. Returns false if the read has to wait.
    [[nodiscard]] bool TryGrow(uint64_t bytes);
    // Releases the claim, and posts `granted` to the caller's executor when the claim covers the
    // size that was last refused. `granted` must keep the claim alive.
    void Await(Executor& executor, Task granted);
    // Turns the claim into that of a reply, whether it fits or not. The connection counts the reply
    // in the budget.
    void HoldReply(uint64_t bytes);
    void Release() { HoldReply(0); }

   private:
    friend class LargeReads;

    void CutStalledWhileWaiting(Executor& executor);

    const std::shared_ptr<LargeReads> owner_;
    const uint64_t unsent_bytes_;
    uint64_t refused_bytes_ = 0;
    uint64_t ticket_ = 0;  // a read that waits again keeps its place
    uint64_t bytes_ = 0;
    TimerId waiting_timer_ = 0;
    bool is_running_ = false;
    bool is_heavy_ = false;
  };

  explicit LargeReads(std::shared_ptr<flow::ByteBudget> budget) : budget_(std::move(budget)) {}

  // Drops the waiting reads. Their threads must have stopped.
  void Close();

 private:
  struct Waiter {
    Claim* claim = nullptr;
    Task granted;
  };
  struct Share {
    uint64_t running_bytes = 0;
    uint64_t reply_bytes = 0;
    std::map<uint64_t, Waiter> waiters;  // by ticket
  };

  // Returns whether the share's claims, without `own_bytes` of running ones, leave room.
  bool HasRoom(const Share& share, uint64_t own_bytes) const;
  void Set(Claim& claim, uint64_t bytes, bool is_running) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void GrantWaiting() ABSL_LOCKS_EXCLUDED(mutex_);

  const std::shared_ptr<flow::ByteBudget> budget_;
  Mutex mutex_;
  std::array<Share, 2> shares_ ABSL_GUARDED_BY(mutex_);  // light, heavy
  uint64_t tickets_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_STORAGE_LARGE_READS_H_

// CallMemory decides whether a call may hold more memory (gateway/design.md). Each call owns one
// Charge, which counts its request and its results in the gateway's budget until the call ends.
//
// Large results also count in a **share**, which is a quarter of the budget. The call's policy
// chooses the share, and whether a call without room is throttled or waits.
//
//   1. A charge enters or grows in a share only while the others leave room. A share is therefore
//      exceeded by at most one charge, and a result of any legal size fits.
//   2. A call drops its results before it waits, so waiting calls cannot deadlock.
//   3. A new charge never overtakes a waiting one, so no call starves.
//   4. Unread responses count in the shares of waiting calls. A share that they fill is also full
//      in the budget, which then cuts stalled clients.
//
// CallMemory is thread-safe. A Charge is thread-compatible.
#ifndef RINGLEADER_GATEWAY_CALLS_CALL_MEMORY_H_
#define RINGLEADER_GATEWAY_CALLS_CALL_MEMORY_H_

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "common/base/mutex.h"
#include "common/env/executor.h"
#include "common/flow/byte_budget.h"

namespace ringleader::gateway {

enum class CallPolicy : uint8_t {
  kThrottled,  // Its caller retries, so the call is refused if there is no room.
  kWaiting,    // Its caller does not retry, so the call waits for room.
  kAlone,    // It cannot drop its bytes or tell their total, so it waits until it is the only one.
  kLasting,  // It is a stream, which holds only its request, in the budget's lasting half.
};

class CallMemory {
  enum ShareId : uint8_t { kThrottled, kLight, kHeavy, kAlone, kShares };

 public:
  // Results up to this size need no room in a share.
  static constexpr uint64_t kSmallBytesMax = 128 << 10;
  // A waiting call holds its results several times: as the nodes sent them, decoded, and in its
  // growing reply.
  static constexpr uint64_t kCopiesOfResults = 5;

  class Charge {
   public:
    // `unread_bytes` are the client's earlier responses, which may make it heavy.
    Charge(std::shared_ptr<CallMemory> owner, CallPolicy policy, uint64_t unread_bytes = 0)
        : owner_(std::move(owner)), policy_(policy), unread_bytes_(unread_bytes) {}
    ~Charge() { Release(); }
    Charge(const Charge&) = delete;
    Charge& operator=(const Charge&) = delete;

    // Counts bytes outside the shares. Returns false, and counts nothing, if the budget is full.
    [[nodiscard]] bool TryAdd(uint64_t bytes);
    // Does the same whether they fit or not.
    void Add(uint64_t bytes);
    // Frees so many of `parts` equal parts of those bytes.
    void FreeParts(uint64_t freed, uint64_t parts);

    // Makes the charge cover results of `bytes` in all. Returns false if there is no room.
    [[nodiscard]] bool TryCover(uint64_t bytes);
    // Drops the results, and posts `granted` to the caller's executor when the charge covers the
    // size that was last refused. `granted` must keep the charge alive.
    void Await(Executor& executor, Task granted);
    void DropResults();
    void Release();

    uint64_t result_bytes() const { return result_bytes_; }

   private:
    friend class CallMemory;

    flow::ByteBudget::Use use() const;
    ShareId ShareFor(uint64_t bytes) const;
    void ReviewWhileWaiting(Executor& executor);

    const std::shared_ptr<CallMemory> owner_;
    const CallPolicy policy_;
    const uint64_t unread_bytes_;
    uint64_t other_bytes_ = 0;
    uint64_t result_bytes_ = 0;
    ShareId share_ = kShares;  // of `result_bytes_`; kShares if they are small
    uint64_t refused_bytes_ = 0;
    uint64_t ticket_ = 0;  // a call that waits again keeps its place
    TimerId waiting_timer_ = 0;
  };

  explicit CallMemory(std::shared_ptr<flow::ByteBudget> budget) : budget_(std::move(budget)) {}

  // Continues the waiting calls that have room. Call it when a client has read a large response.
  void GrantWaiting() ABSL_LOCKS_EXCLUDED(mutex_);
  // Drops the waiting calls. Their threads must have stopped.
  void DropWaiting();

 private:
  struct Waiter {
    Charge* charge = nullptr;
    Task granted;
  };
  struct Share {
    uint64_t bytes = 0;
    std::map<uint64_t, Waiter> waiters;  // by ticket
  };

  // Returns whether the share's charges, without `own_bytes`, leave room.
  bool HasRoom(ShareId share, uint64_t own_bytes) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Cover(Charge& charge, uint64_t bytes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const std::shared_ptr<flow::ByteBudget> budget_;
  Mutex mutex_;
  std::array<Share, kShares> shares_ ABSL_GUARDED_BY(mutex_);
  uint64_t tickets_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_CALLS_CALL_MEMORY_H_

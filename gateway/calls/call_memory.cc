#include "gateway/calls/call_memory.h"

#include <vector>

#include "common/base/check.h"

namespace ringleader::gateway {
namespace {

constexpr Duration kWaiterReviewPeriod = std::chrono::milliseconds(500);

}  // namespace

flow::ByteBudget::Use CallMemory::Charge::use() const {
  using enum flow::ByteBudget::Use;
  return policy_ == CallPolicy::kLasting ? kLasting : kWork;
}

CallMemory::ShareId CallMemory::Charge::ShareFor(uint64_t bytes) const {
  if (policy_ == CallPolicy::kAlone) return bytes == 0 ? kShares : kAlone;
  if (bytes <= kSmallBytesMax) return kShares;
  if (policy_ != CallPolicy::kWaiting) return kThrottled;
  return unread_bytes_ + bytes > flow::ByteBudget::kLightClientBytesMax ? kHeavy : kLight;
}

bool CallMemory::Charge::TryAdd(uint64_t bytes) {
  if (!owner_->budget_->TryAdd(use(), bytes)) return false;
  other_bytes_ += bytes;
  return true;
}

void CallMemory::Charge::Add(uint64_t bytes) {
  owner_->budget_->Add(use(), static_cast<int64_t>(bytes));
  other_bytes_ += bytes;
}

void CallMemory::Charge::FreeParts(uint64_t freed, uint64_t parts) {
  const uint64_t bytes = other_bytes_ / parts * freed;
  owner_->budget_->Add(use(), -static_cast<int64_t>(bytes));
  other_bytes_ -= bytes;
}

bool CallMemory::Charge::TryCover(uint64_t bytes) {
  if (bytes <= result_bytes_) return true;
  const ShareId wanted = ShareFor(bytes);
  if (wanted == kShares) {
    if (policy_ == CallPolicy::kWaiting) return true;
    if (!owner_->budget_->TryAdd(use(), bytes - result_bytes_)) return false;
    result_bytes_ = bytes;
    return true;
  }
  const ShareId before = share_;
  {
    MutexLock lock(owner_->mutex_);
    const bool has_room =
        wanted == before ? owner_->HasRoom(wanted, result_bytes_)
                         : owner_->shares_[wanted].waiters.empty() && owner_->HasRoom(wanted, 0);
    if (!has_room) {
      refused_bytes_ = bytes;
      return false;
    }
    owner_->Cover(*this, bytes);
  }
  if (before != wanted && before != kShares) owner_->GrantWaiting();
  return true;
}

void CallMemory::Charge::ReviewWhileWaiting(Executor& executor) {
  waiting_timer_ = executor.PostAfter(kWaiterReviewPeriod, [this, &executor] {
    ReviewWhileWaiting(executor);
    owner_->budget_->CutStalled();
    owner_->GrantWaiting();
  });
}

void CallMemory::Charge::Await(Executor& executor, Task granted) {
  CHECK(policy_ != CallPolicy::kThrottled && refused_bytes_ != 0);
  ReviewWhileWaiting(executor);
  Task post = [this, &executor, then = std::move(granted)]() mutable {
    executor.Post([this, &executor, last = std::move(then)]() mutable {
      executor.Cancel(waiting_timer_);
      std::move(last)();
    });
  };
  {
    MutexLock lock(owner_->mutex_);
    owner_->Cover(*this, 0);
    if (ticket_ == 0) ticket_ = ++owner_->tickets_;
    owner_->shares_[ShareFor(refused_bytes_)].waiters.emplace(ticket_,
                                                              Waiter{this, std::move(post)});
  }
  owner_->GrantWaiting();
}

void CallMemory::Charge::DropResults() {
  if (result_bytes_ == 0) return;
  if (share_ == kShares)
    return owner_->budget_->Add(use(), -static_cast<int64_t>(std::exchange(result_bytes_, 0)));
  {
    MutexLock lock(owner_->mutex_);
    owner_->Cover(*this, 0);
  }
  owner_->GrantWaiting();
}

void CallMemory::Charge::Release() {
  ticket_ = 0;
  if (other_bytes_ != 0)
    owner_->budget_->Add(use(), -static_cast<int64_t>(std::exchange(other_bytes_, 0)));
  DropResults();
}

// A full budget still runs one waiting call of each share, as it runs one call of each flow.
bool CallMemory::HasRoom(ShareId share, uint64_t own_bytes) const {
  const uint64_t others = shares_[share].bytes - own_bytes;
  const uint64_t bytes_max = budget_->bytes_max() / 4;
  if (share == kAlone) return others == 0;
  if (share == kThrottled) return others < bytes_max && !budget_->IsFull();
  if (own_bytes == 0 && others != 0 && budget_->IsFull()) return false;
  return kCopiesOfResults * others + budget_->unread_by(/*heavy=*/share == kHeavy) < bytes_max;
}

void CallMemory::Cover(Charge& charge, uint64_t bytes) {
  if (charge.share_ != kShares) shares_[charge.share_].bytes -= charge.result_bytes_;
  charge.share_ = charge.ShareFor(bytes);
  // With this margin, a call that grows in small steps begins again only a few times.
  if (charge.policy_ == CallPolicy::kWaiting) bytes += bytes / 4;
  if (charge.share_ != kShares) shares_[charge.share_].bytes += bytes;
  const uint64_t before = std::exchange(charge.result_bytes_, bytes);
  budget_->Add(charge.use(), static_cast<int64_t>(bytes - before));
}

void CallMemory::GrantWaiting() {
  std::vector<Task> granted;
  {
    MutexLock lock(mutex_);
    for (const ShareId share : {kLight, kHeavy, kAlone}) {
      std::map<uint64_t, Waiter>& waiters = shares_[share].waiters;
      for (; !waiters.empty() && HasRoom(share, 0); waiters.erase(waiters.begin())) {
        Waiter& first = waiters.begin()->second;
        Cover(*first.charge, first.charge->refused_bytes_);
        granted.push_back(std::move(first.granted));
      }
    }
  }
  for (Task& each : granted) std::move(each)();
}

void CallMemory::DropWaiting() {
  std::vector<std::map<uint64_t, Waiter>> dropped;  // destroyed after the lock is released
  MutexLock lock(mutex_);
  for (Share& share : shares_) dropped.push_back(std::exchange(share.waiters, {}));
}

}  // namespace ringleader::gateway

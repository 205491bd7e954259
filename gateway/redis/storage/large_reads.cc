#include "gateway/redis/storage/large_reads.h"

#include <vector>

namespace ringleader::redis {
namespace {

constexpr Duration kStallCheckPeriod = std::chrono::milliseconds(500);

bool IsHeavy(uint64_t bytes) { return bytes > flow::ByteBudget::kLightClientBytesMax; }

}  // namespace

bool LargeReads::Claim::TryGrow(uint64_t bytes) {
  if (bytes <= bytes_) return true;
  const bool is_heavy = IsHeavy(unsent_bytes_ + bytes);
  const bool is_admitted = bytes_ != 0 && is_heavy == is_heavy_;
  {
    MutexLock lock(owner_->mutex_);
    const Share& share = owner_->shares_[is_heavy ? 1 : 0];
    if (is_admitted ? !owner_->HasRoom(share, bytes_)
                    : !share.waiters.empty() || !owner_->HasRoom(share, 0)) {
      refused_bytes_ = bytes;
      return false;
    }
    owner_->Set(*this, bytes, /*is_running=*/true);
  }
  if (is_heavy && !is_admitted) owner_->GrantWaiting();  // it may have left the light share
  return true;
}

void LargeReads::Claim::CutStalledWhileWaiting(Executor& executor) {
  waiting_timer_ = executor.PostAfter(kStallCheckPeriod, [this, &executor] {
    owner_->budget_->CutStalled();
    CutStalledWhileWaiting(executor);
  });
}

void LargeReads::Claim::Await(Executor& executor, Task granted) {
  CutStalledWhileWaiting(executor);
  Task post = [this, &executor, then = std::move(granted)]() mutable {
    executor.Post([this, &executor, last = std::move(then)]() mutable {
      executor.Cancel(waiting_timer_);
      std::move(last)();
    });
  };
  {
    MutexLock lock(owner_->mutex_);
    owner_->Set(*this, 0, /*is_running=*/false);
    if (ticket_ == 0) ticket_ = ++owner_->tickets_;
    Share& share = owner_->shares_[IsHeavy(unsent_bytes_ + refused_bytes_) ? 1 : 0];
    share.waiters.emplace(ticket_, Waiter{this, std::move(post)});
  }
  owner_->GrantWaiting();
}

void LargeReads::Claim::HoldReply(uint64_t bytes) {
  if (bytes == 0 && bytes_ == 0) return;
  {
    MutexLock lock(owner_->mutex_);
    owner_->Set(*this, bytes, /*is_running=*/false);
  }
  owner_->GrantWaiting();
}

// A full budget still runs one read of each share, as it runs one call of each other flow.
bool LargeReads::HasRoom(const Share& share, uint64_t own_bytes) const {
  const uint64_t running_bytes = share.running_bytes - own_bytes;
  if (own_bytes == 0 && running_bytes != 0 && budget_->IsFull()) return false;
  return kCopiesOfRunningRead * running_bytes + share.reply_bytes < budget_->bytes_max() / 4;
}

void LargeReads::Set(Claim& claim, uint64_t bytes, bool is_running) {
  const auto count = [this, &claim](int64_t sign) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const int64_t change = sign * static_cast<int64_t>(claim.bytes_);
    Share& share = shares_[claim.is_heavy_ ? 1 : 0];
    (claim.is_running_ ? share.running_bytes : share.reply_bytes) += static_cast<uint64_t>(change);
    if (claim.is_running_) budget_->Add(flow::ByteBudget::Use::kWork, change);
  };
  count(-1);
  claim.is_heavy_ = IsHeavy(claim.unsent_bytes_ + bytes);
  claim.is_running_ = is_running;
  // With this margin, a read that grows in small steps is refused only a few times.
  claim.bytes_ = is_running ? bytes + bytes / 4 : bytes;
  count(1);
}

void LargeReads::GrantWaiting() {
  std::vector<Task> granted;
  {
    MutexLock lock(mutex_);
    for (Share& share : shares_) {
      while (!share.waiters.empty() && HasRoom(share, 0)) {
        Waiter& first = share.waiters.begin()->second;
        Set(*first.claim, first.claim->refused_bytes_, /*is_running=*/true);
        granted.push_back(std::move(first.granted));
        share.waiters.erase(share.waiters.begin());
      }
    }
  }
  for (Task& each : granted) std::move(each)();
}

void LargeReads::Close() {
  std::vector<std::map<uint64_t, Waiter>> dropped;  // destroyed after the lock is released
  MutexLock lock(mutex_);
  for (Share& share : shares_) dropped.push_back(std::exchange(share.waiters, {}));
}

}  // namespace ringleader::redis

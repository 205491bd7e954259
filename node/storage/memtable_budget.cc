#include "node/storage/memtable_budget.h"

#include <algorithm>

namespace ringleader {
namespace {

// A larger memtable saves few writes, and one thread replays it after a crash.
constexpr uint64_t kOneMemtableBytesMax = 64 << 20;
// A few compactions run at once, and each may rewrite a dozen memtables.
constexpr uint64_t kFreeBytesPerMemtableByte = 32;
constexpr uint64_t kTightDiskMemtableBytes = 4 << 20;
// Every store can have a dozen memtables in level 0.
constexpr uint64_t kFreeBytesPerBudgetByte = 12;
constexpr uint64_t kTightDiskFreeBytesMax = uint64_t{2} << 30;

}  // namespace

MemtableBudget::Account::Account(MemtableBudget& budget) : budget_(budget) {
  MutexLock lock(budget_.mutex_);
  budget_.accounts_.push_back(this);
}

MemtableBudget::Account::~Account() {
  Frozen();
  Flushed();
  MutexLock lock(budget_.mutex_);
  std::erase(budget_.accounts_, this);
}

void MemtableBudget::Account::Add(uint64_t bytes) {
  budget_.filling_ += bytes;
  filling_ += bytes;
  total_ += bytes;
}

void MemtableBudget::Account::Frozen() {
  const uint64_t bytes = filling_.exchange(0);
  budget_.filling_ -= bytes;
  budget_.frozen_ += bytes;
  frozen_ += bytes;
  last_frozen_ = bytes;
}

void MemtableBudget::Account::Flushed() { budget_.frozen_ -= frozen_.exchange(0); }

// Evenly written memtables are flushed at twice their average size, and a busier one later.
uint64_t MemtableBudget::Account::ExpectedFlushBytes() const {
  const uint64_t even = budget_.bytes_ / 4 * 5 / budget_.stores();
  return std::min(budget_.FlushBytes(), std::max({even, last_frozen_.load(), filling_.load()}));
}

// Three eighths of the budget are left for the memtables that are being flushed.
bool MemtableBudget::Account::ShouldFlush() const {
  const uint64_t own = filling_;
  if (own >= budget_.FlushBytes()) return true;
  if (budget_.filling_ < budget_.bytes_ / 8 * 5) return false;
  MutexLock lock(budget_.mutex_);
  if (2 * own * budget_.accounts_.size() < budget_.filling_) return false;
  return std::ranges::none_of(budget_.accounts_, [own](const Account* other) {
    return other->can_flush_ && other->filling_ > own + own / 4;
  });
}

bool MemtableBudget::Account::IsFull() const {
  if (filling_ >= budget_.memtable_bytes_max()) return true;
  return budget_.filling_ + budget_.frozen_ >= budget_.bytes_ &&
         (budget_.frozen_ > 0 || !can_flush_);
}

uint64_t MemtableBudget::memtable_bytes_max() const {
  return std::min(bytes_ / 4, kOneMemtableBytesMax);
}

uint64_t MemtableBudget::FlushBytes() const {
  return std::min(memtable_bytes_max(),
                  std::max(free_disk_bytes_ / kFreeBytesPerMemtableByte, kTightDiskMemtableBytes));
}

bool MemtableBudget::IsDiskTight() const {
  return free_disk_bytes_ < std::min(bytes_ * kFreeBytesPerBudgetByte, kTightDiskFreeBytesMax);
}

double MemtableBudget::Debt() const {
  // Memory alone causes debt from 90% of the budget on, and the full debt at 115%.
  double debt = 4 * (static_cast<double>(filling_ + frozen_) / static_cast<double>(bytes_) - 0.9);
  MutexLock lock(mutex_);
  for (const Account* account : accounts_) debt = std::max<double>(debt, account->debt_);
  return std::clamp(debt, 0.0, 1.0);
}

size_t MemtableBudget::stores() const {
  MutexLock lock(mutex_);
  return accounts_.size();
}

}  // namespace ringleader

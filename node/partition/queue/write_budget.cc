#include "node/partition/queue/write_budget.h"

#include <algorithm>
#include <utility>

namespace ringleader {
namespace {

constexpr double kBudgetPeriodSeconds = 0.1;
// A small request may be an update that rewrites a larger item.
constexpr uint64_t kBudgetedWriteBytesMin = 256;
// The waiting writes of one table must leave most of their partition's admission to other tables.
constexpr uint64_t kBudgetedWaitingBytesMax = 8 << 20;
// Requests that name ever new tables are not limited beyond this.
constexpr size_t kBudgetedTablesMax = 16384;

double SecondsBetween(const Instant& from, const Instant& to) {
  return std::chrono::duration<double>(HolderElapsed(from, to)).count();
}

}  // namespace

void WriteBudget::Advance(const Instant& now, double debt) {
  if (const double seconds = SecondsBetween(measured_, now); seconds >= kBudgetPeriodSeconds) {
    measured_ = now;
    Measure(seconds, debt);
  }
  const double seconds = SecondsBetween(refilled_, now);
  if (seconds < kBudgetPeriodSeconds / 20) return;
  refilled_ = now;
  if (limit_ == 0) return;
  for (auto& [id, table] : tables_)
    table.balance = std::min(table.balance + limit_ * seconds, limit_ * kBudgetPeriodSeconds);
}

// The rates average over about a second.
void WriteBudget::Measure(double seconds, double debt) {
  double highest = 0;
  for (auto& [id, table] : tables_) {
    const double rate = std::exchange(table.written, 0) / seconds;
    if (limit_ == 0) table.balance = 0;
    if (limit_ == 0 || (table.balance >= 0 && rate < limit_ / 2))
      table.rate += std::min(seconds, 1.0) * (rate - table.rate);
    highest = std::max(highest, table.rate);
  }
  std::erase_if(tables_,
                [](const auto& each) { return each.second.rate < 1 && each.second.balance >= 0; });
  limit_ = debt > 0 ? std::max(highest * (1 - debt), bytes_per_second_min_) : 0;
}

void WriteBudget::Charge(uint64_t id, uint64_t bytes) {
  if (tables_.size() >= kBudgetedTablesMax && !tables_.contains(id)) return;
  const auto cost = static_cast<double>(std::max(bytes, kBudgetedWriteBytesMin));
  Table& table = tables_[id];
  table.written += cost;
  table.balance -= cost;
}

uint64_t WriteBudget::WaitingBytesMax() const {
  return std::min(static_cast<uint64_t>(limit_), kBudgetedWaitingBytesMax);
}

bool WriteBudget::HasRoom(uint64_t table) const {
  const auto found = limit_ == 0 ? tables_.end() : tables_.find(table);
  return found == tables_.end() || found->second.balance >= 0;
}

}  // namespace ringleader

#include "node/partition/state/capacity_limits.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "node/execution/evaluate.h"
#include "node/execution/reads.h"

namespace ringleader {
namespace {

// Unused capacity is saved for this long, as in DynamoDB.
constexpr double kProvisionedBurstSeconds = 300;
constexpr double kOnDemandBurstSeconds = 1;
constexpr double kCapacityRetryMinMs = 20;
constexpr double kCapacityRetryMaxMs = 1000;
// A node repays slowly until its share has followed its debt, so a minute is not yet deep.
constexpr double kDeepDebtSeconds = 60;
// A read transaction has up to 4 MiB in 100 items, and each unit counts twice.
constexpr double kTransactionReadUnitsMax = 2 * (double{4 << 20} / kReadUnitBytes + 100);

}  // namespace

void CapacityLimits::Refill(Bucket& bucket, bool provisioned) const {
  bucket.tokens.Refill(clock_.Now(), bucket.rate,
                       provisioned ? kProvisionedBurstSeconds : kOnDemandBurstSeconds);
}

void CapacityLimits::SetShares(const coordinator::v1::CapacityShares& shares) {
  MutexLock lock(mutex_);
  std::map<uint64_t, Share> before = std::exchange(shares_, {});
  for (const coordinator::v1::CapacityShare& given : shares.shares()) {
    Share& share = shares_[given.id()] = before[given.id()];
    for (const auto& [bucket, rate] : {std::pair(&share.reads, given.units().reads()),
                                       std::pair(&share.writes, given.units().writes())}) {
      Refill(*bucket, share.provisioned);
      if (bucket->rate == 0) bucket->tokens = async::TokenBucket(clock_.Now(), rate);
      bucket->rate = rate;
    }
    share.provisioned = given.provisioned();
  }
  is_active_ = !shares_.empty();
}

std::optional<data::v1::Response> CapacityLimits::Check(uint64_t id,
                                                        const model::TableSchema* table,
                                                        Bucket Share::*kind, bool is_tolerant) {
  const auto found = shares_.find(id);
  if (found == shares_.end()) return std::nullopt;
  Bucket& bucket = found->second.*kind;
  const bool provisioned = found->second.provisioned;
  Refill(bucket, provisioned);
  const double deep_debt =
      kind == &Share::reads ? kTransactionReadUnitsMax : kDeepDebtSeconds * bucket.rate;
  if (bucket.rate == 0 || bucket.tokens.balance() > (is_tolerant ? -deep_debt : 0))
    return std::nullopt;
  bucket.demand += bucket.last_charge;
  std::string owner = "the table";
  std::string index;
  if (table != nullptr) {
    const auto named = std::ranges::find(table->global_indexes, id, &model::IndexSchema::id);
    if (named != table->global_indexes.end()) index = named->name;
    owner =
        absl::StrCat(index.empty() ? "" : "the index " + index + " of ", "the table ", table->name);
  }
  data::v1::Response refusal =
      ErrorResponse(data::v1::ERROR_RESOURCE_EXHAUSTED,
                    absl::StrCat("The ", provisioned ? "provisioned " : "maximum on-demand ",
                                 kind == &Share::reads ? "read" : "write", " capacity of ", owner,
                                 " is exceeded. Retry later, or raise it with UpdateTable"));
  refusal.set_throttled_index(index);
  if (table != nullptr) refusal.set_throttled_table(table->name);
  refusal.set_throttled_reads(kind == &Share::reads);
  refusal.set_throttling(provisioned ? data::v1::THROTTLING_PROVISIONED
                                     : data::v1::THROTTLING_ON_DEMAND);
  refusal.set_retry_after_ms(static_cast<uint32_t>(std::clamp(
      1000 * bucket.tokens.Debt(bucket.rate).count(), kCapacityRetryMinMs, kCapacityRetryMaxMs)));
  return refusal;
}

void CapacityLimits::Charge(uint64_t id, Bucket Share::*kind, double units) {
  const auto found = shares_.find(id);
  if (found == shares_.end()) return;
  Bucket& bucket = found->second.*kind;
  if (bucket.rate > 0) bucket.tokens.Charge(units);
  bucket.demand += units;
  bucket.last_charge = units;
}

std::optional<data::v1::Response> CapacityLimits::CheckRead(uint64_t id,
                                                            const model::TableSchema* table,
                                                            bool is_admitted) {
  MutexLock lock(mutex_);
  return Check(id, table, &Share::reads, is_admitted);
}

std::optional<data::v1::Response> CapacityLimits::CheckWrite(const model::TableSchema& table,
                                                             bool is_step) {
  MutexLock lock(mutex_);
  for (const model::IndexSchema& index : table.global_indexes) {
    if (auto refusal = Check(index.id, &table, &Share::writes, is_step)) return refusal;
  }
  return Check(table.id, &table, &Share::writes, is_step);
}

void CapacityLimits::ChargeRead(uint64_t id, uint64_t bytes, double factor) {
  const uint64_t units = std::max<uint64_t>((bytes + kReadUnitBytes - 1) / kReadUnitBytes, 1);
  MutexLock lock(mutex_);
  Charge(id, &Share::reads, factor * static_cast<double>(units));
}

// A failed condition reports no units, and costs one.
void CapacityLimits::ChargeWrite(const model::TableSchema& table, const data::v1::Capacity& units,
                                 double factor) {
  MutexLock lock(mutex_);
  double table_units = factor * std::max(units.table_units(), 1U);
  for (const data::v1::Capacity::Index& changed : units.indexes()) {
    const auto index =
        std::ranges::find(table.global_indexes, changed.name(), &model::IndexSchema::name);
    if (index == table.global_indexes.end()) {
      table_units += changed.units();
    } else {
      Charge(index->id, &Share::writes, changed.units());
    }
  }
  Charge(table.id, &Share::writes, table_units);
}

std::map<uint64_t, CapacityLimits::Units> CapacityLimits::TakeDemand() {
  std::map<uint64_t, Units> demand;
  MutexLock lock(mutex_);
  for (auto& [id, share] : shares_) {
    // A node in debt needs a larger share, or it would repay more slowly than the table's limit.
    for (Bucket* const bucket : {&share.reads, &share.writes}) {
      Refill(*bucket, share.provisioned);
      bucket->demand += std::max(-bucket->tokens.balance(), 0.0);
    }
    if (share.reads.demand == 0 && share.writes.demand == 0) continue;
    demand[id] = {std::exchange(share.reads.demand, 0), std::exchange(share.writes.demand, 0)};
  }
  return demand;
}

}  // namespace ringleader

// CapacityLimits enforces this node's share of the capacity of tables and global indexes
// (docs/operations/scaling.md). The metadata leader sets the shares from the demand that nodes
// report.
//
// Each share is a token bucket. Thread-safe.
#ifndef RINGLEADER_NODE_PARTITION_STATE_CAPACITY_LIMITS_H_
#define RINGLEADER_NODE_PARTITION_STATE_CAPACITY_LIMITS_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>

#include "common/async/token_bucket.h"
#include "common/base/mutex.h"
#include "common/env/clock.h"
#include "model/table_schema.h"
#include "ringleader/coordinator/v1/membership.pb.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader {

class CapacityLimits {
 public:
  struct Units {
    double reads = 0;
    double writes = 0;
  };

  explicit CapacityLimits(const Clock& clock) : clock_(clock) {}

  // Replaces all shares. A bucket that stays keeps its balance.
  void SetShares(const coordinator::v1::CapacityShares& shares);
  bool is_active() const { return is_active_.load(std::memory_order_relaxed); }

  // Both return the refusal if there is no capacity. A write also needs that of the global indexes.
  // The refusal takes its names from `table`.
  // A read that `is_admitted` is the rest of a transaction. It passes unless the debt exceeds the
  // one that a single transaction can cause, because any client can claim that.
  std::optional<data::v1::Response> CheckRead(uint64_t id,
                                              const model::TableSchema* table = nullptr,
                                              bool is_admitted = false);
  // The home of a transaction judges it, so a write that `is_step` passes unless the debt is deep.
  std::optional<data::v1::Response> CheckWrite(const model::TableSchema& table,
                                               bool is_step = false);
  // `factor` is 0.5 for an eventually consistent read and 2 in a transaction.
  void ChargeRead(uint64_t id, uint64_t bytes, double factor);
  void ChargeWrite(const model::TableSchema& table, const data::v1::Capacity& units, double factor);

  // Returns the units that were charged or refused since the last call, and those still owed.
  std::map<uint64_t, Units> TakeDemand();

 private:
  struct Bucket {
    double rate = 0;  // units per second; 0: no limit
    async::TokenBucket tokens;
    double last_charge = 1;  // stands for the size of a refused request
    double demand = 0;
  };
  struct Share {
    Bucket reads;
    Bucket writes;
    bool provisioned = false;
  };

  std::optional<data::v1::Response> Check(uint64_t id, const model::TableSchema* table,
                                          Bucket Share::*kind, bool is_tolerant)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Charge(uint64_t id, Bucket Share::*kind, double units) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Refill(Bucket& bucket, bool provisioned) const;

  const Clock& clock_;
  std::atomic<bool> is_active_ = false;
  Mutex mutex_;
  std::map<uint64_t, Share> shares_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STATE_CAPACITY_LIMITS_H_

// BackgroundScheduler owns the rate budgets of a node's background work, and decides which step of
// that work may run (docs/operations/scaling.md, "Background work").
//
// The accounts of a budget share it by start-time fair queueing (Goyal, Vin and Cheng, 1996). An
// account that is refused waits in the order of the units that it has used. A step may run only if
// the balance leaves an average step for each waiting account that has used less. The order in
// which partitions ask therefore does not matter, and small jobs pass large ones.
//
// Thread-safe.
#ifndef RINGLEADER_NODE_BACKGROUND_SCHEDULER_H_
#define RINGLEADER_NODE_BACKGROUND_SCHEDULER_H_

#include <cstdint>
#include <deque>
#include <map>
#include <utility>

#include "common/async/token_bucket.h"
#include "common/base/mutex.h"
#include "replication/types.h"

namespace ringleader {

// Expiry counts deletes and purging counts keys. The others count bytes.
enum class Budget : uint8_t { kReading, kBackfill, kTrimming, kExpiry, kPurging };

// Each item counts as at least this many bytes, because small items cost time too.
inline constexpr uint64_t kBudgetedItemBytesMin = 256;

class BackgroundScheduler {
 public:
  // A partition, and one of its tables or 0.
  using Account = std::pair<replication::GroupId, uint64_t>;

  BackgroundScheduler(const Clock& clock, uint64_t bytes_per_second);

  // Returns true if the account may run one step now. Otherwise it keeps its place in the queue for
  // as long as it asks again in each round of maintenance.
  bool Admit(Budget budget, const Account& account);
  // Charges a step after it has run, so the balance may become negative. Ends the account's wait.
  void Charge(Budget budget, const Account& account, uint64_t units);
  // Returns the part of a full step or rate that the budget allows at present, at least 1.
  uint64_t Scaled(Budget budget, uint64_t full) const;

  // Lowers the rates to their floors while more urgent work waits, and otherwise raises them again.
  // Reading and purging also yield to snapshots. Is called once in each round of maintenance.
  void Adapt(bool yields, bool moves_snapshots);

 private:
  struct Usage {
    double units = 0;
    int waits_for_rounds = 0;  // 0: it is not in the queue
  };
  struct Pool {
    void Dequeue(Usage& usage);

    double rate = 0;
    double share_min = 0;  // of the rate
    bool yields_to_snapshots = false;
    async::TokenBucket bucket;
    double share = 1;
    double step_units = 0;  // a moving average
    double units_min = 0;   // an account that was idle resumes here, so it cannot save up
    std::map<Account, Usage> accounts = {};
    std::deque<double> queue = {};  // the units of the waiting accounts, ascending
  };

  const Clock& clock_;
  mutable Mutex mutex_;
  std::map<Budget, Pool> pools_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_BACKGROUND_SCHEDULER_H_

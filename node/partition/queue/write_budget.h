// WriteBudget slows the tables that write the most while the node's flushes and compactions lag
// (node/storage.md, "Write pacing"). All tables get the same limit, a part of the highest recent
// rate, so it reaches the heaviest first. Their writes wait in the FairQueue.
//
// Not thread-safe.
#ifndef RINGLEADER_NODE_PARTITION_QUEUE_WRITE_BUDGET_H_
#define RINGLEADER_NODE_PARTITION_QUEUE_WRITE_BUDGET_H_

#include <cstdint>
#include <map>

#include "common/env/clock.h"

namespace ringleader {

class WriteBudget {
 public:
  // No table is slowed below `bytes_per_second_min`.
  WriteBudget(uint64_t bytes_per_second_min, const Instant& now)
      : bytes_per_second_min_(static_cast<double>(bytes_per_second_min)),
        refilled_(now),
        measured_(now) {}

  // Refills the budgets. `debt` is the node's, from 0 to 1.
  void Advance(const Instant& now, double debt);
  void Charge(uint64_t table, uint64_t bytes);
  bool HasRoom(uint64_t table) const;
  bool is_limiting() const { return limit_ > 0; }
  // Returns how many bytes of a table's writes may wait while it is limiting: those of a second.
  uint64_t WaitingBytesMax() const;

 private:
  struct Table {
    double written = 0;  // bytes since `measured_`
    double rate = 0;     // bytes per second; it does not fall while the limit holds it down
    double balance = 0;  // bytes that it may write while there is debt
  };

  void Measure(double seconds, double debt);

  const double bytes_per_second_min_;
  std::map<uint64_t, Table> tables_;
  double limit_ = 0;  // of each table, in bytes per second; 0: none
  Instant refilled_;
  Instant measured_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_QUEUE_WRITE_BUDGET_H_

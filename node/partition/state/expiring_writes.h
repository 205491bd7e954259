// ExpiringWrites estimates how much a replica writes to each table with expiry, and when the first
// of those items expires. It decodes one item in about 32 KiB, so most writes cost one addition.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_STATE_EXPIRING_WRITES_H_
#define RINGLEADER_NODE_PARTITION_STATE_EXPIRING_WRITES_H_

#include <map>
#include <optional>
#include <utility>

#include "common/env/random.h"
#include "model/decimal.h"
#include "node/index/delivery.h"

namespace ringleader {

class ExpiringWrites {
 public:
  struct Written {
    uint64_t bytes = 0;  // as a pass would be charged for them
    std::optional<model::Decimal> earliest_expiry;
  };

  // Takes the key and the encoded item of a put.
  void Note(absl::string_view key, absl::string_view item, const AppliedTables& tables);
  // Returns the writes since the last call, by table id.
  std::map<uint64_t, Written> Take() { return std::exchange(written_, {}); }
  bool empty() const { return written_.empty(); }

 private:
  std::map<uint64_t, Written> written_;
  uint64_t unsampled_bytes_ = 0;
  uint64_t gap_bytes_ = 0;  // random, so that a periodic workload cannot hide a table
  Random random_{1};
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STATE_EXPIRING_WRITES_H_

// ReceiptTotals counts the receipts of all replicas of a node, which share its bounds. Thread-safe.
#ifndef RINGLEADER_NODE_BACKGROUND_RECEIPT_TOTALS_H_
#define RINGLEADER_NODE_BACKGROUND_RECEIPT_TOTALS_H_

#include <atomic>
#include <cstdint>

#include "common/metrics/counters.h"

namespace ringleader {

// An amount that several replicas hold together.
struct SharedAmount {
  std::atomic<int64_t> total = 0;
  std::atomic<int64_t> holders = 0;  // the replicas that hold any
};

struct ReceiptTotals {
  SharedAmount receipts;
  SharedAmount item_bytes;
  StripedCounter repeats;
  StripedCounter forgotten_receipts;  // these two before their time
  StripedCounter forgotten_item_bytes;
  // Health warns until this reading of the boot-time clock, because receipts were forgotten early.
  std::atomic<int64_t> warns_until_ns = INT64_MIN;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_BACKGROUND_RECEIPT_TOTALS_H_

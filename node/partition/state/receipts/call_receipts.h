// CallReceipts holds the outcomes of recent calls, so that each call applies once however often
// its caller sends it (node/write-path.md).
//
// Every replica stores the receipts of the entries that it applies. It forgets them by its own
// clock and within its node's bounds, so they are no part of the state that replicas compare.
//
// The first attempts of calls whose ids may collide have a series of their own, because they cannot
// repeat each other. A reopened replica indexes its receipts in steps, and calls wait for that.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_STATE_RECEIPTS_CALL_RECEIPTS_H_
#define RINGLEADER_NODE_PARTITION_STATE_RECEIPTS_CALL_RECEIPTS_H_

#include <cstdint>
#include <optional>

#include "absl/types/span.h"
#include "node/background/receipt_totals.h"
#include "node/partition/state/receipts/receipt_queue.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader {

struct ReceiptLimits {
  // It covers four attempts of a minute, which is boto3's timeout.
  Duration lifetime = std::chrono::minutes(5);
  // These two bound all replicas of a node together. The oldest receipts or items go first.
  uint64_t memory_bytes_max = 128 << 20;
  uint64_t item_bytes_max = uint64_t{2} << 30;
};

// Returns the call of a client's write that names one.
std::optional<CallAttempt> CallOf(const data::v1::Request& request);

// Returns that call if this outcome of the write needs its receipt.
std::optional<CallAttempt> CallToRecord(const data::v1::Request& request,
                                        const data::v1::Response& outcome);

// Returns whether a request gets the outcome of an earlier one. An outcome without an effect does
// not bar the attempts after its own, because they show that the caller has not accepted it.
bool Repeats(const CallAttempt& request, const CallAttempt& earlier, bool has_applied);

class CallReceipts {
 public:
  // `store` and `totals` must outlive the object. Null stands for totals of its own.
  CallReceipts(Store& store, const ReceiptLimits& limits, ReceiptTotals* totals);
  ~CallReceipts();
  CallReceipts(const CallReceipts&) = delete;
  CallReceipts& operator=(const CallReceipts&) = delete;

  absl::Status Open(const Instant& now);
  // Adds the receipts of the entry at `index` to `batch`.
  void Apply(absl::Span<const CallReceipt> receipts, uint64_t index, const Instant& now,
             leveldb::WriteBatch& batch);
  // Returns the response for a request that must not be evaluated. That is the outcome that it
  // repeats, or UNAVAILABLE while that is not known yet. An error is the store's.
  absl::StatusOr<std::optional<data::v1::Response>> Find(const CallAttempt& request);
  // Forgets and indexes some receipts. Returned items do not take the last space of a tight disk.
  absl::Status Maintain(const Instant& now, bool is_disk_tight);

  ReceiptTotals& totals() { return totals_; }

 private:
  absl::StatusOr<std::optional<data::v1::Response>> FindIn(const ReceiptQueue& queue,
                                                           const CallAttempt& request) const;
  absl::StatusOr<data::v1::Response> OutcomeOf(const CallReceipt& receipt, uint64_t index) const;
  bool is_indexed() const { return retries_.is_indexed() && first_attempts_.is_indexed(); }
  void Publish();
  void WarnOfEarlyEnd(const Instant& now);

  const ReceiptLimits limits_;
  ReceiptTotals own_totals_;
  ReceiptTotals& totals_;
  ReceiptQueue first_attempts_;
  ReceiptQueue retries_;
  ReceiptQueue items_;
  int64_t published_receipts_ = 0;  // its parts of the totals
  int64_t published_item_bytes_ = 0;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STATE_RECEIPTS_CALL_RECEIPTS_H_

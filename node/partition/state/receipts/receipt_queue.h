// ReceiptQueue is one series of receipt records in the store, with its index in memory. Records
// are appended at one end and dropped at the other, a whole generation at a time.
//
// A generation maps 32 bits of each call's id to the record that holds its receipt, which takes
// about 12 bytes. The caller reads that record and compares the whole id.
//
// Invariant: deleted_end_ <= kept_from_ <= indexed_from_ <= next_. The records before deleted_end_
// are gone, and those before kept_from_ wait for their deletion. Those before indexed_from_ were in
// the store when it was opened, and are not in the index yet.
//
// Both children of a split inherit all records. Each indexes only its own receipts, and deletes the
// returned items of the others.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_STATE_RECEIPTS_RECEIPT_QUEUE_H_
#define RINGLEADER_NODE_PARTITION_STATE_RECEIPTS_RECEIPT_QUEUE_H_

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "common/env/clock.h"
#include "node/storage/receipt_records.h"
#include "node/storage/store.h"

namespace ringleader {

class ReceiptQueue {
 public:
  // A generation ends after a tenth of `lifetime`, or at `generation_weight`. A weight is a number
  // of receipts, or of bytes for ReceiptSeries::kItems.
  ReceiptQueue(Store& store, ReceiptSeries series, Duration lifetime, uint64_t generation_weight)
      : store_(store),
        series_(series),
        lifetime_(lifetime),
        generation_weight_(generation_weight) {}

  // Finds the records in the store. Their lifetime starts again.
  absl::Status Open(const Instant& now);
  // Indexes about `receipts_max` more of those records' receipts, the newest first. Tells `items`
  // which of its records belong to the receipts of other partitions.
  absl::Status IndexOlder(uint64_t receipts_max, ReceiptQueue& items);
  bool is_indexed() const { return indexed_from_ == kept_from_; }

  // Adds a record to `batch`, and returns its number.
  uint64_t Append(absl::string_view value, const Instant& now, leveldb::WriteBatch& batch);
  // Notes that the newest record has a receipt of this call.
  void Index(const CallId& call);
  // Returns the numbers of the records that may have a receipt of the call, the newest first.
  absl::InlinedVector<uint64_t, 2> Candidates(const CallId& call) const;
  // Returns an empty string if the record has been deleted.
  absl::StatusOr<std::string> Read(uint64_t number) const;

  void DropExpired(const Instant& now);
  // Drops the oldest generation, and returns its weight. The queue must have some.
  uint64_t DropOldest();
  // Deletes some dropped records from the store, faster than new ones have arrived.
  absl::Status DeleteDropped();
  // Deletes some items of other partitions, and weighs the own ones between them. All receipts must
  // be indexed.
  absl::Status DeleteForeign();

  uint64_t weight() const { return weight_; }
  // Returns when the oldest generation was last written. The queue must have some weight.
  const Instant& oldest() const { return generations_.front().newest; }

 private:
  struct Generation {
    uint64_t end = 0;  // the number after its last record
    Instant began = {};
    Instant newest = {};
    uint64_t weight = 0;
    absl::flat_hash_map<uint32_t, uint32_t> records = {};  // the low bits of their numbers
  };

  void AddTo(Generation& generation, const CallId& call, uint64_t number);
  void NoteForeign(uint64_t number);

  Store& store_;
  const ReceiptSeries series_;
  const Duration lifetime_;
  const uint64_t generation_weight_;
  std::deque<Generation> generations_;  // the oldest first
  uint64_t weight_ = 0;
  uint64_t deleted_end_ = 1;
  uint64_t kept_from_ = 1;
  uint64_t indexed_from_ = 1;
  uint64_t next_ = 1;
  uint64_t opened_next_ = 1;   // next_ after Open
  uint64_t followed_end_ = 1;  // next_ at the last deletion
  bool has_emptied_record_ = false;
  std::vector<bool> is_foreign_;  // for the numbers below opened_next_, the newest first
  uint64_t sifted_end_ = 0;       // DeleteForeign has passed the records before it
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STATE_RECEIPTS_RECEIPT_QUEUE_H_

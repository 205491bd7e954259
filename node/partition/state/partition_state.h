// PartitionState is the applied state of one replica: its store, and in-memory copies of the
// tables, write sessions, eras and locks in it. It changes only by applying log entries, so it is
// the same on every replica at the same index. The exceptions are unreachable data and old
// receipts, which each replica deletes at its own pace (purger.h, receipts/call_receipts.h), and
// the sorted keys of buckets, which each fills in at its own (execution/key_order.h).
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_STATE_PARTITION_STATE_H_
#define RINGLEADER_NODE_PARTITION_STATE_PARTITION_STATE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/types/span.h"
#include "model/codec/key_codec.h"
#include "node/execution/reads.h"
#include "node/execution/table_info.h"
#include "node/index/delivery.h"
#include "node/lease/eras.h"
#include "node/partition/state/expiring_writes.h"
#include "node/partition/state/kept_items.h"
#include "node/partition/state/partition_place.h"
#include "node/partition/state/purger.h"
#include "node/partition/state/redis_key_counts.h"
#include "node/partition/state/sessions.h"
#include "node/partition/state/tables/stored_tables.h"
#include "node/partition/state/transaction_state.h"
#include "node/storage/index_records.h"
#include "node/storage/split_records.h"
#include "node/storage/store.h"

namespace ringleader {

class PartitionState {
 public:
  using Tables = AppliedTables;

  // `place` must outlive the object.
  PartitionState(const PartitionPlace& place, replication::GroupId group,
                 std::unique_ptr<Store> store)
      : place_(place),
        group_(group),
        store_(std::move(store)),
        purger_(*store_),
        sessions_(*store_, place.options.sessions),
        receipts_(*store_, place.options.receipts,
                  place.background == nullptr ? nullptr : &place.background->receipts) {}

  // Reads the in-memory copies from the store.
  absl::Status Load();

  // Applies entries from the front of `entries` in one write batch and removes them from the span.
  // Stops after an entry that asks for a hash and returns its range, because the store must be at
  // exactly that index to be hashed. An empty limit of the range means the end of the store.
  absl::StatusOr<std::optional<model::KeyRange>> ApplySome(
      absl::Span<const replication::Entry>* entries);

  // Passes each batch to `observer` once the store has applied it.
  using WriteObserver = std::function<void(const leveldb::WriteBatch&)>;
  void ObserveWrites(WriteObserver observer) { write_observer_ = std::move(observer); }

  replication::GroupId group() const { return group_; }
  Purger& purger() { return purger_; }
  RedisKeyCounts& redis_key_counts() { return redis_key_counts_; }
  const RedisKeyCounts& redis_key_counts() const { return redis_key_counts_; }
  ExpiringWrites& expiring_writes() { return expiring_writes_; }
  KeptItems& kept_items() { return kept_items_; }
  RecentKeys& recent_keys() { return recent_keys_; }
  KeyOrder& key_order() { return key_order_; }
  const KeyOrder& key_order() const { return key_order_; }
  // Returns whether the cluster has feature::kPrefixes.
  bool has_prefixes() const;
  PrefixSources prefix_sources() { return {recent_keys_, key_order_, has_prefixes()}; }
  // Starts to sort the hashed buckets that have keys here. Errors are the store's.
  absl::Status SortBuckets();
  // Returns the key ranges that each replica changes at its own pace, ordered by their starts.
  std::vector<model::KeyRange> UnreachableRanges() const;
  // Returns the ranges that may hold data of the other child of a split.
  const std::vector<model::KeyRange>& foreign_ranges() const { return foreign_; }
  // Returns those of a child that has these tokens, and the stream records after that sequence.
  std::vector<model::KeyRange> ForeignRanges(const model::TokenRange& own,
                                             uint64_t foreign_sequence) const;
  // Returns the ids of the live tables, indexes and stamps that may have keys here.
  std::vector<uint64_t> UsedIds() const;

  // Returns the live table that `request` names, or null and the response in `error`. `is_current`
  // states that this replica has applied everything committed before the request arrived, or that
  // the reply waits until that is known.
  std::shared_ptr<const TableInfo> FindTable(const data::v1::Request& request, bool is_current,
                                             data::v1::Response* error) const;

  Store& store() const { return *store_; }
  const StoreState& stored() const { return store_->state(); }
  replication::Index applied_index() const { return stored().applied.last.index; }
  const Tables& tables() const { return tables_.applied(); }
  const StoredTables& stored_tables() const { return tables_; }
  // Rises whenever tables() changes.
  uint64_t tables_revision() const { return tables_.revision(); }
  // Returns a sequence that no queued index change exceeds.
  uint64_t last_index_change() const { return last_index_change_; }
  const SessionTable& sessions() const { return sessions_; }
  SessionTable& sessions() { return sessions_; }
  CallReceipts& receipts() { return receipts_; }
  // Has a value once the partition has ended for a split.
  const std::optional<Seal>& seal() const { return seal_; }
  const Lineage& lineage() const { return lineage_; }
  // Returns the sequence up to which stream records belong to another partition.
  uint64_t foreign_sequence() const {
    return lineage_.foreign_through == 0 ? 0 : LastSequenceOf(lineage_.foreign_through);
  }
  // Returns the index of the newest shard boundary (node/shards.md), or 0.
  uint64_t boundary() const { return boundary_; }
  const Eras& eras() const { return eras_; }
  const TransactionState& transactions() const { return transactions_; }
  // Returns the highest sequence of each stream that may have records here, by stream id.
  const std::map<uint64_t, uint64_t>& streams() const { return streams_; }
  // Returns the bytes of the stream records and receipts that were stored since the replica was
  // opened, as the BackgroundScheduler counts them.
  uint64_t trimmable_bytes() const { return trimmable_bytes_; }
  size_t tables_to_purge() const { return purger_.size(); }

 private:
  // The result of a run of entries that is not written yet.
  struct Unwritten {
    StoreState next;
    leveldb::WriteBatch batch;
    std::vector<uint64_t> sessions;  // changed or expired, with repetitions
    std::optional<model::KeyRange> to_hash;
    uint64_t next_change = 0;  // the sequence of the current entry's next change
    std::string value;         // a buffer
  };

  absl::Status LoadStreams();
  absl::Status LoadSplits();
  absl::Status AddEffect(const Effect& effect, const replication::Entry& entry,
                         Unwritten& unwritten);
  absl::Status AddChangeRecord(const Effect& effect, uint64_t sequence, Unwritten& unwritten);
  absl::Status AddEntry(const replication::Entry& entry, Unwritten& unwritten);
  absl::Status AddEffects(const replication::Entry& entry, Unwritten& unwritten);
  void Retired(uint64_t id);
  void ForgetEndedStream(absl::string_view deleted_key);

  const PartitionPlace& place_;
  const replication::GroupId group_;
  const std::unique_ptr<Store> store_;
  Purger purger_;
  SessionTable sessions_;
  CallReceipts receipts_;
  RedisKeyCounts redis_key_counts_{*store_};
  ExpiringWrites expiring_writes_;
  KeptItems kept_items_{place_.store.clock};
  RecentKeys recent_keys_{place_.store.clock};
  KeyOrder key_order_{*store_};
  WriteObserver write_observer_;
  StoredTables tables_{place_.registry, group_, [this](uint64_t id) { Retired(id); }};
  uint64_t last_index_change_ = 0;
  uint64_t trimmable_bytes_ = 0;
  Eras eras_;
  TransactionState transactions_;
  std::map<uint64_t, uint64_t> streams_;
  std::optional<Seal> seal_;
  uint64_t boundary_ = 0;
  Lineage lineage_;
  std::vector<model::KeyRange> foreign_;
};

data::v1::Response TableNotFound();
data::v1::Response WrongSchema(const data::v1::Request& request, const TableInfo& table);
data::v1::Response StorageDamaged();
data::v1::Response PartitionHasSplit();

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STATE_PARTITION_STATE_H_

// CacheLeases manages the leases that one term grants to client caches: grants and renewals,
// invalidations before writes, the eras that record in the log where leases may exist, and the
// revocation of all leases before a leadership transfer (docs/internals/cache-protocol.md).
//
// Methods may add effects to the pipeline's building batch. The end of the turn proposes it.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_WRITE_CACHE_LEASES_H_
#define RINGLEADER_NODE_PARTITION_WRITE_CACHE_LEASES_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "model/codec/key_prefix.h"
#include "node/lease/lease_gate.h"
#include "node/partition/write/item_locks.h"
#include "node/partition/write/write_pipeline.h"

namespace ringleader {

class CacheLeases {
 public:
  // `quiet_since` is the time after which no earlier leader can have granted a lease.
  CacheLeases(const ReplicaContext& context, replication::Term term, const Instant& quiet_since,
              WritePipeline& pipeline, const ItemLocks& locks);

  // Returns nothing if no cache holds the item, its collection or one of its prefixes. Otherwise
  // invalidates the copies, and returns the blocked key on which the write must be parked.
  std::optional<std::string> EnterGate(const std::string& key);
  // Sends the notices for an entry that has been applied, before the pipeline forgets it.
  void NotifyWatchers(const replication::Entry& entry);
  // Invalidates the cached pages of one collection of a global index, and blocks nothing.
  void Recall(absl::string_view collection);
  // Does the same for all global indexes of a table whose definition is about to change.
  void RecallIndexes(const model::TableSchema& table);
  // Returns true if no cache holds an item of the table. Otherwise invalidates the copies and lists
  // the table in tables_ending().
  bool MayEndTable(const TableRecord& table);
  // Must be called for every batch that was applied or refused.
  void BatchFinished(const Batch& batch);

  // Grants a lease and sends the item or page, or returns the reason for refusing. Adds the bytes
  // that a query has scanned to `page_bytes`.
  LeaseGate::Refusal TryGrant(const ReplicaPointer& replica, const CacheFill& fill,
                              uint64_t& page_bytes);
  // Returns for how long the session's leases are extended; 0 if they are not.
  Duration Renew(const ReplicaPointer& replica, CacheSessionId session);

  // Starts to revoke all leases. Advance then closes the eras.
  void RevokeAll();
  // Returns true once no lease exists and the log says so.
  bool AreAllRevoked();
  // Grants leases again. Returns false, and does nothing, while a change of eras is unapplied.
  bool Resume();
  // Starts to revoke all leases, after which leadership is transferred to `to`.
  void HandOver(replication::ReplicaId to);
  // Charges holders for finished waits, opens and closes eras, and advances a leadership transfer.
  void Advance(const ReplicaPointer& replica);
  // Forgets finished waits at most once a second, and evicts lapsed holders at a bound.
  void ForgetGrants(const Instant& now);
  // Updates this partition's share of the node's lease metrics.
  void CountHeld(const LeaseGate::Counts& now);

  LeaseGate& gate() { return gate_; }
  bool is_handing_over() const { return handing_over_.has_value(); }
  const std::map<uint64_t, TableRecord>& tables_ending() const { return tables_ending_; }

 private:
  struct HandingOver {
    replication::ReplicaId to = 0;
    Instant began;
    bool is_asked = false;  // the Raft transfer has been requested
    Instant asked;          // for the first time
    Instant target_asked;   // for the current target
  };

  struct Leased {
    std::string key;
    std::optional<model::KeyPrefix> prefix = {};
    bool is_notice = false;
  };

  absl::StatusOr<Leased> LeasedBy(const data::v1::Request& read, const TableInfo& table) const;
  void SendInvalidations(const std::vector<Invalidation>& invalidations);
  bool IsChanging(const Leased& leased, const CacheFill& fill, const TableInfo& table) const;
  void AnswerGranted(const CacheFill& fill, const std::string& key, Duration life,
                     data::v1::Response response);
  void EvictLapsed(const Instant& now);
  void TendEras();
  void ShrinkEras(const Instant& now);
  void TendHandingOver(const ReplicaPointer& replica);
  void AskForTransfer(const ReplicaPointer& replica, bool is_again);

  const ReplicaContext context_;
  const replication::Term term_;
  WritePipeline& pipeline_;
  const ItemLocks& locks_;
  LeaseGate gate_;
  // The gate's keys of the prefixes that may have holders.
  model::PrefixMap<std::string> leased_prefixes_;
  model::PrefixMap<std::string> watched_prefixes_;
  Instant gate_maintained_;
  LeaseGate::Counts gate_counts_;  // as the node's metrics have them
  std::set<uint16_t> eras_wanted_;
  uint64_t era_batch_ = 0;  // the unfinished batch that changes eras
  Instant eras_shrunk_;     // when shrinking was last considered
  std::map<uint64_t, TableRecord> tables_ending_;
  std::optional<HandingOver> handing_over_;
  bool is_revoking_ = false;
  bool has_met_bound_ = false;  // since the last eviction
};

cache::v1::Event FilledEvent(uint64_t number, data::v1::Response response);
cache::v1::Denial DenialOf(LeaseGate::Refusal refusal);
uint64_t LeaseMicros(Duration life);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_WRITE_CACHE_LEASES_H_

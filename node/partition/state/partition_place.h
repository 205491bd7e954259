// The options and the node-wide resources that all partitions of a node share.
#ifndef RINGLEADER_NODE_PARTITION_STATE_PARTITION_PLACE_H_
#define RINGLEADER_NODE_PARTITION_STATE_PARTITION_PLACE_H_

#include <cstdint>
#include <functional>
#include <memory>

#include "absl/types/span.h"
#include "client/serving/data_server.h"
#include "node/background/background_work.h"
#include "node/lease/cache_sessions.h"
#include "node/lease/lease_gate.h"
#include "node/partition/state/admission.h"
#include "node/partition/state/capacity_limits.h"
#include "node/partition/state/receipts/call_receipts.h"
#include "node/partition/state/registry.h"
#include "node/partition/state/sessions.h"
#include "node/storage/store.h"
#include "replication/replica/replica.h"

namespace ringleader::serving {
class Activity;
}  // namespace ringleader::serving

namespace ringleader {

class SearchPool;
class TableQueues;

struct PartitionOptions {
  bool quorum_reads = false;  // never by lease
  // Of one entry: what is evaluated beyond it waits for the next.
  uint64_t entry_bytes_max = 1 << 20;
  // Entries of a partition in flight. Further writes gather in the next entry. Between the two
  // numbers, EntrySpacing decides.
  size_t entries_in_flight_max = 1;
  size_t spaced_entries_max = 8;
  // How long a write whose leader lost its term may wait to learn its outcome.
  Duration orphan_max = std::chrono::seconds(1);
  // Keys removed in one step of purging a retired table.
  int purge_keys_max = 1000;
  // How long a comparison of everything takes (range_hasher.h); 0: none is made. The shortest
  // time between two ranges, and how large one is by the leader's store.
  Duration hash_pass = std::chrono::hours(24);
  Duration hash_pause_min = std::chrono::seconds(5);
  uint64_t hash_bytes_max = 1 << 20;
  uint64_t hash_keys_max = 4096;
  // Whether keys are leased to clients that cache. What was leased before is honoured either way.
  bool grants = true;
  LeaseOptions lease;
  // A leader closes its eras where nothing is held any more: it looks this often, and does so if
  // this many more buckets are open than twice those where something is held.
  Duration eras_period = std::chrono::minutes(1);
  size_t eras_spare = 16;
  // Writes that wait for clients which hold their item: of one item, and their bytes in all.
  size_t parked_key_max = 256;
  uint64_t parked_bytes_max = 8 << 20;
  // How long the response to a write waits for its global index changes to be delivered; 0: it does
  // not wait.
  Duration index_wait = std::chrono::seconds(1);
  // Writes that change a global index are throttled while more than this waits for delivery.
  uint64_t index_backlog_bytes_max = 256 << 20;
  Duration stream_retention = std::chrono::hours(24);
  // How long a write waits for a transaction's lock before it fails with TRANSACTION_CONFLICT.
  Duration lock_wait = std::chrono::seconds(5);
  // The same for a transaction, which may hold other locks meanwhile.
  Duration brief_lock_wait = std::chrono::milliseconds(500);
  // A leader asks the home of a transaction about a lock that is older than this.
  Duration lock_resolve_after = std::chrono::seconds(1);
  // A backfill or a walk reads this much in one turn of the applier.
  uint64_t walk_step_bytes = 256 << 10;
  // For observers in tests: told what is about to be applied here, and so is committed, on the
  // applier. May be null.
  std::function<void(replication::GroupId, absl::Span<const replication::Entry>)> before_apply;
  // With as many write sessions as this, the leader lets expire what is due though nobody writes.
  size_t sessions_crowded = 56 << 10;
  SessionLimits sessions;
  ReceiptLimits receipts;
};

// What the partitions of a node share. Outlives them.
struct PartitionPlace {
  StorePlace store;
  Registry& registry;
  Admission& admission;
  PartitionOptions options;
  CacheSessions* cache_sessions = nullptr;  // null: nothing is granted
  BackgroundWork* background = nullptr;     // null: none is done
  CapacityLimits* capacity = nullptr;       // null: nothing is metered
  serving::Activity* activity = nullptr;    // null: no request is timed
  SearchPool* searches = nullptr;           // only vector searches need it
  TableQueues* queues = nullptr;            // only requests need it
};

// A read by a client that wants to keep what it reads.
struct CacheFill {
  CacheSessionId session = 0;
  uint64_t number = 0;
  data::v1::Request request;  // a get or a query
  Instant received;
  bool no_grant = false;                                   // the read is all that is wanted
  std::shared_ptr<serving::TableCounts> counts = nullptr;  // if it enters the cluster here
};

// A request on its way; unanswered only if the process ends first.
using PendingRequest = serving::DataRequest;

using ReplicaPointer = std::shared_ptr<replication::Replica>;

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STATE_PARTITION_PLACE_H_

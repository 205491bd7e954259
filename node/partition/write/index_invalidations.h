// IndexInvalidations invalidates the cached pages of global indexes when a delivery is applied, and
// delays the delivery's acknowledgement until the holders have dropped them. The writer waits for
// that acknowledgement, so it finds its change in every cache.
//
// An unresponsive holder must not stall the source's queue. After a short wait, the delivery is
// acknowledged with the rest of the lease as `retry_after_ms`, and the source delays only its
// writers.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_WRITE_INDEX_INVALIDATIONS_H_
#define RINGLEADER_NODE_PARTITION_WRITE_INDEX_INVALIDATIONS_H_

#include <string>
#include <vector>

#include "node/partition/write/cache_leases.h"

namespace ringleader {

class IndexInvalidations {
 public:
  IndexInvalidations(const ReplicaContext& context, CacheLeases& leases)
      : context_(context), leases_(leases) {}

  // Returns the value of WriteOutcome::index_collections for a valid delivery.
  static std::string CollectionsOf(const data::v1::DeliverIndex& delivery);

  // Takes the deliveries that have to wait out of a batch that was applied in this turn.
  void Applied(Batch& batch);
  // Acknowledges the deliveries whose wait is over, or all of them.
  void Acknowledge(bool all = false);

 private:
  struct Delivery {
    WriteOutcome outcome;
    Instant applied;
    std::vector<std::string> held;  // collections
  };

  const ReplicaContext context_;
  CacheLeases& leases_;
  std::vector<Delivery> waiting_;  // bounded by admission
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_WRITE_INDEX_INVALIDATIONS_H_

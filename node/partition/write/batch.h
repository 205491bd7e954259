// A Batch is the content of one log entry on its leader: the effects, and the writes that wait for
// them.
//
// OrphanedBatches holds the proposed batches of terms that have ended. The entry that is applied at
// a batch's index decides it: an entry of the batch's term is the batch itself, and any other
// proves that it never commits. A batch that stays undecided for too long is answered with
// UNKNOWN_OUTCOME.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_WRITE_BATCH_H_
#define RINGLEADER_NODE_PARTITION_WRITE_BATCH_H_

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "node/partition/state/admitted_requests.h"
#include "node/partition/state/effects.h"

namespace ringleader {

// A table id and a schema version, or kRetiring for the table's deletion.
using TableProposal = std::pair<uint64_t, uint64_t>;
inline constexpr uint64_t kRetiring = UINT64_MAX;

struct Batch {
  uint64_t number = 0;  // rises over all terms of a replica; 0: the batch is empty
  EffectsWriter effects;
  std::vector<WriteOutcome> outcomes;
  std::vector<TableProposal> tables;
  replication::LogPosition position;
  int64_t time_us = 0;  // of its entry, once it is proposed
  Instant proposed;
  Instant orphaned;

  // Answers all outcomes with `failure`, or with their own responses if it is null.
  void Answer(AdmittedRequests& requests, const data::v1::Response* failure);
};

class OrphanedBatches {
 public:
  explicit OrphanedBatches(const ReplicaContext& context) : context_(context) {}
  // Answers the remaining batches with UNKNOWN_OUTCOME.
  ~OrphanedBatches();
  OrphanedBatches(const OrphanedBatches&) = delete;
  OrphanedBatches& operator=(const OrphanedBatches&) = delete;

  uint64_t NextBatchNumber() { return ++last_batch_; }

  // Takes a batch that has a log position.
  void AddPlaced(Batch batch);
  // Takes a batch that still waits for its log position. Proposed() must follow.
  void AddUnplaced(Batch batch);
  void Proposed(uint64_t number, const absl::StatusOr<replication::LogPosition>& position);

  // Decides the batches at the index of an applied entry.
  void Resolve(const replication::Entry& entry);
  // Gives up the batches that have waited for longer than `orphan_max`.
  void Expire(const Instant& now);

 private:
  const ReplicaContext context_;
  uint64_t last_batch_ = 0;
  std::map<uint64_t, Batch> unplaced_;  // by number
  std::multimap<replication::Index, Batch>
      placed_;  // batches of different terms may share an index
};

// Returns the response for the writes of a batch that the log refused.
data::v1::Response ProposalRefused(const AdmittedRequests& requests, const absl::Status& why);
data::v1::Response ClosedBeforeOutcome();

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_WRITE_BATCH_H_

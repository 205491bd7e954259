// WritePipeline carries the evaluated writes of one term into the log:
//
//   building batch -> proposing (waits for its log position) -> in flight -> applied
//
// Invariants
//   1. The overlay holds the item changes of exactly the batches in these three stages, so the
//      store under the overlay equals the log.
//   2. At most one batch is proposing. If the log refuses it, the building batch is refused too,
//      because it may depend on it. Batches in flight stay.
//   3. A write with a session that is in one of the batches is found by FindAttempt, and one with
//      a call by FindCall.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_WRITE_WRITE_PIPELINE_H_
#define RINGLEADER_NODE_PARTITION_WRITE_WRITE_PIPELINE_H_

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "node/execution/evaluate.h"
#include "node/partition/write/batch.h"
#include "node/partition/write/entry_spacing.h"
#include "node/partition/write/overlay.h"

namespace ringleader {

class WritePipeline {
 public:
  // Receives the log's answer to a proposal, possibly after the term has ended.
  using OnProposed = std::function<void(uint64_t number, const ReplicaPointer& replica,
                                        const absl::StatusOr<replication::LogPosition>& position)>;

  // `on_due` must call Propose if the term has not ended.
  WritePipeline(const ReplicaContext& context, replication::Term term, OrphanedBatches& orphans,
                OnProposed on_proposed, std::function<void()> on_due);

  // Returns the encoded item under `key` after all evaluated writes. Raises `seen` to the batch
  // that wrote it, if that batch is not applied yet.
  absl::StatusOr<std::optional<std::string>> CurrentItem(const std::string& key, uint64_t* seen);
  bool IsPending(absl::string_view key) const { return overlay_.Find(key) != nullptr; }
  bool MayBePendingIn(absl::string_view collection) const { return overlay_.MayTouch(collection); }
  bool IsPendingIn(const model::KeyPrefix& prefix) const { return overlay_.Touches(prefix); }
  // Returns the keys that an entry of this pipeline writes, or null. TakeApplied ends them.
  const std::vector<std::string>* KeysOf(const replication::Entry& entry) const {
    const bool is_next = !in_flight_.empty() && in_flight_.front().position.index == entry.index;
    return is_next ? overlay_.KeysOf(in_flight_.front().number) : nullptr;
  }
  // Returns the newest unapplied value under `key`, or null.
  const Overlay::Version* FindPending(absl::string_view key) const { return overlay_.Find(key); }
  WriteOutcome* FindAttempt(const SessionSequence& sequence);
  // Returns the unapplied outcome that `request` repeats, or null.
  WriteOutcome* FindCall(const CallAttempt& request);

  // Returns the building batch and marks it as not empty.
  Batch& Building();
  // Returns true while further writes must wait unevaluated.
  bool MustDefer() const;
  // Adds the mutations of a write and its receipt or session record. `lowest` is the session's
  // lowest outstanding sequence.
  void AddWrite(WriteOutcome&& outcome, Evaluation&& evaluation, uint64_t lowest);
  // Adds mutations that no caller waits for.
  void AddMutations(Evaluation& evaluation);
  // Makes the times of all entries that are not proposed yet later than `time_us`.
  void RaiseTime(int64_t time_us) { last_time_us_ = std::max(last_time_us_, time_us); }
  // Returns a time that is later than that of every proposed entry.
  int64_t NextTimeMicros() const { return std::max(context_.LatestMicros(), last_time_us_ + 1); }
  // Adds a receipt or a session record for a write that changes nothing.
  void RecordAnswer(WriteOutcome outcome, data::v1::Response response, uint64_t lowest);
  // Adds a table's definition. If it replaces one, MustDefer holds until it is applied, because
  // writes that were evaluated under the old definition must not follow it in the log.
  void AddTable(const TableRecord& table, const TableProposal& proposal, bool replaces);
  // Adds the seal and returns its batch. No later batch is proposed unless the log refuses it.
  uint64_t AddSeal(model::Token token);
  // Returns the newest batch that is neither applied nor refused, or 0.
  uint64_t NewestBatch() const;
  // Returns the unapplied batch that holds `proposal`, or 0.
  uint64_t BatchOf(const TableProposal& proposal) const;

  // Proposes the building batch, unless it is empty or has to wait for earlier batches.
  void Propose(const ReplicaPointer& replica);
  // Moves the proposing batch in flight.
  void Placed(const replication::LogPosition& position);

  // The Take methods remove a batch from the pipeline. The caller answers it.
  Batch TakeProposing();
  Batch TakeBuilding();
  std::optional<Batch> TakeApplied(const replication::Entry& entry);
  std::deque<Batch> TakeInFlight() { return std::exchange(in_flight_, {}); }
  // Removes the effects of batch `number` and of all later ones from the overlay.
  void DropFrom(uint64_t number);

  // Returns true while batch `number` is neither applied nor refused.
  bool Holds(uint64_t number) const;
  // Returns the partition's age as its leaders have measured it.
  int64_t ElapsedMicros() const;
  // Returns true while the network or the disk limits the commits, and not the processor.
  bool overlaps() const { return spacing_.Gap().has_value(); }
  bool has_seal() const { return seal_batch_ != 0; }
  bool is_proposing() const { return proposing_.number != 0; }
  uint64_t applied_batch() const { return applied_batch_; }
  const Instant& began() const { return began_; }

 private:
  using Place = std::pair<uint64_t, size_t>;  // a batch's number, and a place among its outcomes

  // `receipt` has only the place of the item.
  void AddOutcome(WriteOutcome&& outcome, const CallReceipt& receipt, uint64_t lowest);
  // Returns true if an archive of first images has one of this item.
  bool HasFirstImage(const std::string& key);
  WriteOutcome& OutcomeAt(const Place& place);
  Batch Take(Batch& batch);
  // If only time has to pass, sets a timer.
  bool MayPropose(const ReplicaPointer& replica);

  const ReplicaContext context_;
  const replication::Term term_;
  OrphanedBatches& orphans_;
  const OnProposed on_proposed_;
  const std::function<void()> on_due_;
  const Instant began_;
  const int64_t elapsed_base_us_;
  int64_t last_time_us_;
  int64_t last_elapsed_us_;
  const replication::Index first_index_;
  // The tables that this term has defined with an archive of first images, each with that entry.
  std::map<uint64_t, replication::Index> first_images_since_;

  Batch building_;
  Batch proposing_;
  std::deque<Batch> in_flight_;
  EntrySpacing spacing_;
  const std::shared_ptr<bool> has_timer_ = std::make_shared<bool>(false);
  size_t last_outcomes_ = 0;  // of the latest proposal
  uint64_t applied_batch_ = 0;
  uint64_t seal_batch_ = 0;
  std::set<uint64_t> redefining_;  // batches that replace a table's definition
  Overlay overlay_;
  absl::flat_hash_map<SessionSequence, Place> attempts_;
  absl::flat_hash_map<CallId, Place> calls_;           // the newest outcome of each
  std::map<TableProposal, uint64_t> tables_proposed_;  // batch number
};

// Returns the response that a session record holds for a repeated write.
data::v1::Response ResponseOf(const StoredResult& result);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_WRITE_WRITE_PIPELINE_H_

// ReplicaIntegrity connects a replica's DamageRecord with the rest of the node. It publishes the
// record, decides whether the replica may be copied, and takes its part in a merge
// (node/maintenance/merger.h). The effect of a directive ends soon after it is no longer repeated.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_STATE_REPLICA_INTEGRITY_H_
#define RINGLEADER_NODE_PARTITION_STATE_REPLICA_INTEGRITY_H_

#include <functional>
#include <optional>

#include "node/partition/state/admitted_requests.h"

namespace ringleader {

// A log entry that asks for the hash of the empty range at this key marks the index of a merge.
inline constexpr absl::string_view kMergeMark = "\xff";
inline constexpr Duration kDirectiveLasts = std::chrono::seconds(15);

class ReplicaIntegrity {
 public:
  explicit ReplicaIntegrity(const ReplicaContext& context) : context_(context) {}

  Store& store() const { return context_.state.store(); }

  // Looks for missing files now and then, and publishes.
  void Maintain();
  // Copies the record to the registry, and has a change reported at once.
  void Publish();
  // Notes that all files were read without an error, starting when the record had `errors_before`.
  void Verified(uint64_t errors_before);
  // Returns the voter that should lead in place of this damaged replica, or 0. It does so only
  // once, because all voters may be damaged; the metadata leader knows more.
  replication::ReplicaId TakeSuccessor(const replication::Replica& replica);

  void Disputed() { disputed_ = context_.Now(); }
  // Returns UNAVAILABLE if the replica is damaged or disputed.
  absl::Status CheckSource() const;

  // Has `capture` called when a merge mark is applied. With `keeps_log`, the entries after the mark
  // stay in the log.
  void AwaitMark(std::function<void(Store&)> capture, bool keeps_log);
  void MarkApplied();
  // Returns the index up to which the log may be compacted.
  replication::Index Compactable() const;

 private:
  bool IsRecent(const std::optional<Instant>& time) const;

  const ReplicaContext context_;
  Registry::Damage published_;
  Instant files_checked_ = context_.Now();
  std::optional<Instant> verified_;
  std::optional<Instant> disputed_;
  std::optional<Instant> merging_;
  std::function<void(Store&)> capture_;
  replication::Index mark_ = UINT64_MAX;
  bool has_yielded_ = false;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STATE_REPLICA_INTEGRITY_H_

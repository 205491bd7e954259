// RangeHasher compares replicas (DESIGN section 7, and section 11, rule 21). The leader names a key
// range in the log. Each replica hashes that range of its store when it applies the entry, and
// reports the hash. The coordinator compares the reports.
//
// The hash omits the state record, which depends on how a replica batched entries, and the data of
// retired tables, which each replica purges at its own pace.
//
// A range has 1 MiB or 4096 keys, which takes the applier about 10 ms. A pass over all ranges takes
// `hash_pass`, so a partition of 4 GiB hashes one range every 21 s and a small one hashes one a
// day.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_STATE_RANGE_HASHER_H_
#define RINGLEADER_NODE_PARTITION_STATE_RANGE_HASHER_H_

#include <cstdint>
#include <optional>

#include "absl/functional/function_ref.h"
#include "node/partition/state/admitted_requests.h"

namespace ringleader {

class RangeHasher {
 public:
  explicit RangeHasher(const ReplicaContext& context) : context_(context) {}

  // Restores the position of the pass, if the file that holds it is readable.
  void LoadCursor();
  // Hashes `range` as the store holds it now and hands the result to the registry.
  absl::Status HashRange(const model::KeyRange& range);
  // Returns the range that the leader of `term` should name now, if one is due.
  absl::StatusOr<std::optional<model::KeyRange>> NextRange(replication::Term term,
                                                           int64_t elapsed_us);

 private:
  absl::Status WalkReplicated(absl::string_view start, absl::string_view limit,
                              absl::FunctionRef<bool(absl::string_view, absl::string_view)> visit);
  void MoveHashCursor(absl::string_view to);
  int64_t HashPaceMicros() const;

  const ReplicaContext context_;
  HashCursor hash_cursor_;
  replication::Term due_term_ = 0;
  int64_t due_us_ = 0;  // by the partition's elapsed time; valid in due_term_
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STATE_RANGE_HASHER_H_

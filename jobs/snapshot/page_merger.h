// PageMerger turns the pages of one part of a snapshot into the items of the snapshot's moment
// (jobs/backup.md). It makes no calls, so ringctl and the simulator each fetch the pages in their
// own way. Thread-compatible.
#ifndef RINGLEADER_JOBS_SNAPSHOT_PAGE_MERGER_H_
#define RINGLEADER_JOBS_SNAPSHOT_PAGE_MERGER_H_

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "jobs/snapshot/undo_queue.h"
#include "model/table_schema.h"
#include "ringleader/coordinator/v1/snapshots.pb.h"

namespace ringleader::snapshot {

// Stands for all Redis databases in a request for a snapshot.
inline constexpr const char* kRedisSubject = "ringleader:redis";
// Answers a call that is late because of other readers. It goes on, so its reader should repeat it.
inline constexpr absl::string_view kCallIsQueued = "the call waits for those of other exports";
// Is above the position of every item.
inline constexpr const char* kEndPosition = "\xff";

// Returns the storage key of an encoded item or key. INVALID_ARGUMENT: it has no key of the table.
absl::StatusOr<std::string> PositionOf(const model::TableSchema& schema, absl::string_view item);

class PageMerger {
 public:
  static constexpr size_t kUndoBytesMax = 8 << 20;

  explicit PageMerger(const coordinator::v1::Table& table, size_t undo_bytes_max = kUndoBytesMax);

  // Takes the next page, and calls `visit` with the encoded items that are certain now. Over all
  // pages, it visits each item once. After an error, the object must not be used.
  absl::Status Take(coordinator::v1::SnapshotPage page,
                    absl::FunctionRef<absl::Status(std::string)> visit);

 private:
  const model::TableSchema schema_;
  UndoQueue undone_;
  std::vector<std::string> scanned_;  // the items whose page is not settled yet
};

}  // namespace ringleader::snapshot

#endif  // RINGLEADER_JOBS_SNAPSHOT_PAGE_MERGER_H_

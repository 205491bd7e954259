// IndexRepair lets a copy write items that are older than a global index and do not fit its key.
// DynamoDB keeps such items and leaves them out of the index. Here a write of one is refused, but a
// backfill skips it, so the index is dropped and built again. Methods block. Thread-safe.
#ifndef RINGLEADER_CTL_COPY_INDEX_REPAIR_H_
#define RINGLEADER_CTL_COPY_INDEX_REPAIR_H_

#include <utility>
#include <vector>

#include "ctl/copy/progress.h"
#include "ctl/copy/target.h"

namespace ringleader::ctl {

class IndexRepair {
 public:
  // `indexes` are those of the source. The references must outlive the object.
  IndexRepair(std::vector<IndexDefinition> indexes, CopyTarget& target, CopyProgress& progress)
      : indexes_(std::move(indexes)), target_(target), progress_(progress) {}

  // Drops the indexes that the item does not fit, unless the table was in use before the copy.
  // Returns true if there is one.
  absl::StatusOr<bool> Admit(const Item& item);
  // Starts the backfill of the dropped indexes. No write may be in progress.
  absl::Status Rebuild();
  absl::Status AwaitBackfills();

 private:
  const std::vector<IndexDefinition> indexes_;
  CopyTarget& target_;
  CopyProgress& progress_;
  Mutex mutex_;  // one change of the table runs at a time
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_COPY_INDEX_REPAIR_H_

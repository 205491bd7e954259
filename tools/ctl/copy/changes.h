// ChangeWriter applies a stream's records to the target of a copy, without reverting an item.
//
// The target may hold a version that is newer than a record, because a scan or an earlier run has
// read the item later. For such a record, the writer reads the item from the source instead. That
// puts the item ahead of the stream again, until a record has the same image or a later time.
//
// Times are in seconds by the source's clock. Thread-safe, for one thread for each key.
#ifndef RINGLEADER_CTL_COPY_CHANGES_H_
#define RINGLEADER_CTL_COPY_CHANGES_H_

#include <atomic>
#include <map>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "ctl/copy/source.h"
#include "ctl/copy/target.h"

namespace ringleader::ctl {

class ChangeWriter {
 public:
  // The scan or the export holds every change before `began_at`. Without `may_fetch`, every image
  // is applied. The references must outlive the object.
  ChangeWriter(CopySource& source, CopyTarget& target, double began_at, bool may_fetch)
      : source_(source),
        target_(target),
        began_at_(began_at),
        may_fetch_(may_fetch),
        read_until_(began_at) {}

  // Notes that any item of the target may be as new as this moment.
  void NoteRead() { read_until_ = source_.Now(); }
  // Also checks the keys that were deleted before `began_at`, because an earlier copy may have left
  // their items in the target. It must precede Apply.
  void CheckOldDeletions() { checks_old_deletions_ = may_fetch_; }
  // Applies the records of one page. Returns how many were new enough to matter.
  absl::StatusOr<uint64_t> Apply(const std::vector<absl::string_view>& records);

 private:
  struct Change {
    Item key;
    Item image = {};        // empty: the item is deleted, or the stream has no new images
    bool is_known = false;  // the record shows the item's new state
    double time = 0;
  };
  using Changes = std::map<std::string, Change>;  // by encoded key

  bool MayBeBehind(const std::string& key, double time);
  void SetAhead(const std::string& key, bool is_ahead);
  // Writes the present state of the items, where the target differs from their records.
  absl::Status Refresh(Changes changes);

  CopySource& source_;
  CopyTarget& target_;
  const double began_at_;
  const bool may_fetch_;
  bool checks_old_deletions_ = false;
  std::atomic<double> read_until_;
  Mutex mutex_;
  // The times at which single items were read, by the hash of their keys.
  absl::flat_hash_map<size_t, double> ahead_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_COPY_CHANGES_H_

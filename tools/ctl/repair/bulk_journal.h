// BulkJournal keeps one command's progress in its BulkRecord, and decides whether the command
// continues an unfinished change.
//
// A statement that ends its own match, such as a DELETE, is safe to run again. Its repetition lists
// the items again, so its record only informs operators and names the file of --save. It runs
// without a record if that cannot be written, because a deletion must work on full disks.
//
// Any other UPDATE *keeps a list*: its keys and every wave are recorded before they are written,
// and a repetition resumes from there.
//
// Methods block. Thread-compatible.
#ifndef RINGLEADER_CTL_REPAIR_BULK_JOURNAL_H_
#define RINGLEADER_CTL_REPAIR_BULK_JOURNAL_H_

#include <optional>

#include "absl/functional/function_ref.h"
#include "ctl/frame/context.h"
#include "ctl/repair/bulk_record.h"

namespace ringleader::ctl {

class BulkJournal {
 public:
  // `progress` is that of a new change. The references must outlive the object.
  BulkJournal(const Context& context, client::Connection& connection, BulkProgress progress,
              bool keeps_list);

  BulkProgress& progress() { return progress_; }
  bool keeps_list() const { return keeps_list_; }

  // Looks for an unfinished change, and returns an error if this command may not continue it.
  absl::Status Open();
  // Returns true if the progress is now that of an unfinished change with a list.
  bool resumes() const { return keeps_list_ && continues_; }
  // Returns true if the unfinished change has saved its items to this command's file.
  bool continues_file() const { return continues_file_; }

  // Makes the change this command's. It stores `keys`, or fills them if it resumes.
  absl::Status Begin(records::ScratchFile& keys);
  // Returns kConflict once the change is no longer this command's.
  absl::Status RecordWave();
  // Records the last progress. A new change that `is_void`, because it wrote nothing, is ended.
  absl::Status Stop(bool is_void);
  absl::Status End();

  // Repeats `attempt` through an outage, and warns of the first one.
  absl::Status Persist(absl::FunctionRef<absl::Status()> attempt);

 private:
  absl::StatusOr<std::optional<BulkProgress>> ReadStoppedChange();
  absl::Status Continue(BulkProgress earlier);
  absl::Status Write(bool is_running);
  // Returns OK if the change goes on without its record after this error.
  absl::Status Tolerate(const absl::Status& status);

  const Context& context_;
  client::Connection& connection_;
  BulkProgress progress_;
  const bool keeps_list_;
  BulkRecord record_;
  bool continues_ = false;
  bool continues_file_ = false;
  bool is_recorded_ = true;
  bool may_have_record_ = false;  // that End must remove
  bool has_waited_ = false;
  Instant written_;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_REPAIR_BULK_JOURNAL_H_

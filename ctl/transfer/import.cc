#include "ctl/transfer/import.h"

#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/mutex.h"
#include "ctl/transfer/write_window.h"

namespace ringleader::ctl {
namespace {

// The writes in progress. The reader's thread calls the public methods.
class Writes {
 public:
  Writes(const ImportOptions& options, const ImportCounts& counts)
      : options_(options),
        window_(options.schema, options.outstanding_max, options.slow_after),
        counts_(counts) {}

  void Add(records::Record record) {
    RepeatFailed();
    if (record.item.ok())
      return Send(std::make_shared<records::Record>(std::move(record)), /*is_repetition=*/false);
    MutexLock lock(mutex_);
    ++counts_.broken;
    Report(record, record.item.status().message());
  }
  void Finish() {
    do {
      window_.AwaitEmpty();
    } while (RepeatFailed());
  }
  ImportCounts counts() {
    MutexLock lock(mutex_);
    return counts_;
  }

 private:
  using RecordPointer = std::shared_ptr<const records::Record>;
  struct Write {
    RecordPointer record;
    bool may_repeat = false;
    uint64_t successes_before = 0;
  };

  // Returns false if there was no such write.
  bool RepeatFailed() {
    MutexLock lock(mutex_);
    const std::vector<RecordPointer> failed = std::exchange(failed_, {});
    lock.Unlock();
    for (const RecordPointer& record : failed) Send(record, /*is_repetition=*/true);
    return !failed.empty();
  }
  void Send(const RecordPointer& record, bool is_repetition) {
    const WriteWindow::Ticket ticket = window_.Enter(*record->item);
    const ImportCounts before = counts();
    Write write{record, !is_repetition && ticket.was_widened, before.written + before.deleted};
    options_.write(
        *record->item, record->deletes,
        [this, ticket, sent = std::move(write)](const absl::StatusOr<WriteResult>& result) {
          End(sent, result.status());
          window_.Leave(ticket, result.status());
        });
  }
  void End(const Write& write, const absl::Status& status) {
    MutexLock lock(mutex_);
    if (status.ok()) {
      ++(write.record->deletes ? counts_.deleted : counts_.written);
    } else if (ShouldRepeat(write, status)) {
      failed_.push_back(write.record);
    } else {
      ++counts_.failed;
      if (MayBeOverload(status) || KindOf(status) == ErrorKind::kUnavailable) {
        ++counts_.failed_transiently;
        counts_.transient_kind = KindOf(status);
      }
      Report(*write.record, absl::StrCat(KindName(KindOf(status)), ": ", status.message()));
    }
  }
  bool ShouldRepeat(const Write& write, const absl::Status& status) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const bool has_progressed = counts_.written + counts_.deleted > write.successes_before;
    return MayBeOverload(status) && (write.may_repeat || has_progressed);
  }
  void Report(const records::Record& record, absl::string_view message)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    options_.report(absl::StrCat(options_.file_name, ":", record.line, ": ", message));
  }

  const ImportOptions& options_;
  WriteWindow window_;
  Mutex mutex_;
  std::vector<RecordPointer> failed_ ABSL_GUARDED_BY(mutex_);
  ImportCounts counts_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

absl::Status ImportRecords(records::RecordReader& reader, const ImportOptions& options,
                           ImportCounts& counts) {
  Writes writes(options, counts);
  absl::StatusOr<std::optional<records::Record>> next;
  while ((next = reader.Next()).ok() && next->has_value()) {
    options.progress(writes.counts());
    writes.Add(std::move(**next));
  }
  writes.Finish();
  counts = writes.counts();
  return next.status();
}

}  // namespace ringleader::ctl

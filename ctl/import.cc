#include "ctl/import.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/mutex.h"

namespace ringleader::ctl {
namespace {

// What the reader and the callbacks share.
class Writes {
 public:
  Writes(const decltype(ImportOptions::report)& report, const ImportCounts& counts)
      : report_(report), counts_(counts) {}

  void AwaitFewerThan(uint32_t outstanding_max) {
    MutexLock lock(mutex_);
    while (outstanding_ >= outstanding_max) is_done_.Wait(lock);
  }
  void Begin() {
    MutexLock lock(mutex_);
    ++outstanding_;
  }
  void End(const std::string& place, bool deletes, const absl::Status& status) {
    MutexLock lock(mutex_);
    if (status.ok()) {
      ++(deletes ? counts_.deleted : counts_.written);
    } else {
      ++counts_.failed;
      report_(absl::StrCat(place, ": ", KindName(KindOf(status)), ": ", status.message()));
    }
    --outstanding_;
    is_done_.NotifyOne();
  }
  void Broken(const std::string& place, const absl::Status& status) {
    MutexLock lock(mutex_);
    ++counts_.broken;
    report_(absl::StrCat(place, ": ", status.message()));
  }
  ImportCounts counts() {
    MutexLock lock(mutex_);
    return counts_;
  }

 private:
  const decltype(ImportOptions::report)& report_;
  Mutex mutex_;
  Condition is_done_;
  uint32_t outstanding_ ABSL_GUARDED_BY(mutex_) = 0;
  ImportCounts counts_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

absl::Status ImportRecords(records::RecordReader& reader, const ImportOptions& options,
                           ImportCounts& counts) {
  Writes writes(options.report, counts);
  absl::StatusOr<std::optional<records::Record>> next;
  while ((next = reader.Next()).ok() && next->has_value()) {
    const records::Record& record = **next;
    options.progress(writes.counts());
    const std::string place = absl::StrCat(options.file_name, ":", record.line);
    if (!record.item.ok()) {
      writes.Broken(place, record.item.status());
      continue;
    }
    writes.AwaitFewerThan(options.outstanding_max);
    writes.Begin();
    options.write(
        *record.item, record.deletes,
        [&writes, place, deletes = record.deletes](const absl::StatusOr<WriteResult>& result) {
          writes.End(place, deletes, result.status());
        });
  }
  writes.AwaitFewerThan(1);
  counts = writes.counts();
  return next.status();
}

}  // namespace ringleader::ctl

#include "ctl/transfer/import.h"

#include <memory>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/str_cat.h"
#include "common/base/mutex.h"
#include "ctl/transfer/patience.h"
#include "ctl/transfer/write_window.h"
#include "model/codec/key_codec.h"

namespace ringleader::ctl {
namespace {

constexpr size_t kWaitingRecordBytesMax = 16 << 20;

// Returns an empty string for an item without a valid key, which the table refuses.
std::string OrderingKeyOf(const model::Item& item, const model::KeySchema& schema) {
  std::string key;
  for (const model::KeyAttribute* part :
       {&schema.partition, schema.sort ? &*schema.sort : nullptr}) {
    if (part == nullptr) continue;
    const model::AttributeValue* const value = item.Find(part->name);
    if (value == nullptr || value->type() != part->type) return "";
    model::AppendKeyComponent(*value, &key);
  }
  return key;
}

bool IsTransientWrite(const absl::Status& status) {
  return MayBeOverload(status) || KindOf(status) == ErrorKind::kUnavailable;
}

// The writes in progress. The reader's thread calls the public methods.
//
// Invariant: a key is in `waiting_` from the first attempt of a write until the end of its last.
class Writes {
 public:
  Writes(const ImportOptions& options, const ImportCounts& counts)
      : options_(options),
        window_(options.schema, options.outstanding_max, options.slow_after),
        counts_(counts) {}

  void Add(records::Record record) {
    RepeatFailed();
    MutexLock lock(mutex_);
    if (!record.item.ok()) {
      ++counts_.broken;
      return Report(record, record.item.status().message());
    }
    const auto write = std::make_shared<Write>();
    write->key = OrderingKeyOf(*record.item, options_.schema.key);
    ++(record.deletes ? write->deletes : write->puts);
    write->record = std::move(record);
    const bool is_first = write->key.empty() || waiting_.try_emplace(write->key).second;
    if (!is_first) Queue(write);
    const bool is_full = waiting_bytes_ > kWaitingRecordBytesMax;
    lock.Unlock();
    if (is_first) Send(write);
    if (is_full) Finish();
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
  struct Write {
    records::Record record;
    std::string key;
    // The numbers of records that it stands for.
    uint64_t puts = 0;
    uint64_t deletes = 0;
    bool is_repetition = false;
    std::optional<Instant> failing_since;
  };
  using WritePointer = std::shared_ptr<Write>;

  void Queue(const WritePointer& write) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    waiting_bytes_ += model::ItemBytes(*write->record.item);
    const WritePointer replaced = std::exchange(waiting_.at(write->key), write);
    if (replaced == nullptr) return;
    waiting_bytes_ -= model::ItemBytes(*replaced->record.item);
    write->puts += replaced->puts;
    write->deletes += replaced->deletes;
  }
  // Returns false if there was no such write.
  bool RepeatFailed() {
    MutexLock lock(mutex_);
    const std::vector<WritePointer> failed = std::exchange(failed_, {});
    lock.Unlock();
    for (const WritePointer& write : failed) Send(write);
    return !failed.empty();
  }
  // A write whose outcome is unknown may still arrive. A partition refuses it once a later write
  // has reported it as given up, which that does only if no earlier one is outstanding.
  void Send(const WritePointer& write) {
    MutexLock lock(mutex_);
    const bool drains = has_unknown_outcome_;
    lock.Unlock();
    if (drains) {
      window_.AwaitEmpty();
      const MutexLock again(mutex_);
      has_unknown_outcome_ = false;
    }
    Attempt(write, window_.Enter(*write->record.item));
  }
  // The next record of the key takes over the place in the window, because the reader's thread may
  // be waiting for a pipe.
  void Attempt(const WritePointer& write, WriteWindow::Ticket ticket) {
    const ImportCounts before = counts();
    ticket.began = SystemClock().Now();
    options_.write(*write->record.item, write->record.deletes,
                   [this, write, ticket, successes = before.written + before.deleted](
                       const absl::StatusOr<WriteResult>& result) {
                     const WritePointer next = End(write, ticket, successes, result.status());
                     next != nullptr ? Attempt(next, ticket)
                                     : window_.Leave(ticket, result.status());
                   });
  }
  // Returns the next record of the key, if that may be sent at once.
  WritePointer End(const WritePointer& write, const WriteWindow::Ticket& ticket,
                   uint64_t successes_before, const absl::Status& status) {
    MutexLock lock(mutex_);
    has_unknown_outcome_ |= KindOf(status) == ErrorKind::kUnknownOutcome;
    const bool may_repeat = (!write->is_repetition && ticket.was_widened) ||
                            counts_.written + counts_.deleted > successes_before;
    if ((MayBeOverload(status) && may_repeat) || IsWorthWaiting(*write, status)) {
      write->is_repetition = true;
      failed_.push_back(write);
      return nullptr;
    }
    Count(*write, status);
    if (write->key.empty()) return nullptr;
    WritePointer next = std::move(waiting_.at(write->key));
    if (next == nullptr) {
      waiting_.erase(write->key);
      return nullptr;
    }
    waiting_bytes_ -= model::ItemBytes(*next->record.item);
    if (!has_unknown_outcome_) return next;
    failed_.push_back(std::move(next));
    return nullptr;
  }
  // Once one write has waited in vain, no other waits, so that a lost partition ends the import.
  bool IsWorthWaiting(Write& write, const absl::Status& status)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (!IsTransientWrite(status)) return false;
    const Instant now = SystemClock().Now();
    if (!write.failing_since.has_value()) write.failing_since = now;
    has_waited_in_vain_ |= WaiterElapsed(*write.failing_since, now) >= options_.patience;
    if (has_waited_in_vain_) return false;
    if (!std::exchange(has_waited_, true)) options_.on_waiting(status);
    return true;
  }

  void Count(const Write& write, const absl::Status& status) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (status.ok()) {
      if (write.puts > 0) options_.on_written(write.key);
      counts_.written += write.puts;
      counts_.deleted += write.deletes;
      return;
    }
    counts_.failed += write.puts + write.deletes;
    if (IsTransientWrite(status)) {
      counts_.failed_transiently += write.puts + write.deletes;
      counts_.transient_kind = KindOf(status);
    }
    Report(write.record, absl::StrCat(KindName(KindOf(status)), ": ", status.message()));
  }
  void Report(const records::Record& record, absl::string_view message)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    options_.report(absl::StrCat(options_.file_name, ":", record.line, ": ", message));
  }

  const ImportOptions& options_;
  WriteWindow window_;
  Mutex mutex_;
  std::vector<WritePointer> failed_ ABSL_GUARDED_BY(mutex_);  // for the reader's thread to send
  // By key: the record that follows the one that is being written, or null.
  absl::flat_hash_map<std::string, WritePointer> waiting_ ABSL_GUARDED_BY(mutex_);
  size_t waiting_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  bool has_unknown_outcome_ ABSL_GUARDED_BY(mutex_) = false;
  bool has_waited_in_vain_ ABSL_GUARDED_BY(mutex_) = false;
  bool has_waited_ ABSL_GUARDED_BY(mutex_) = false;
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

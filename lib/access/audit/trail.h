// AuditTrail writes the audit events of one process (docs/operations/audit.md). It keeps three
// series of files, so that a flood of refusals or data events cannot push out the changes.
//
// Threads: any thread may call any method, and none blocks. One executor does all file work.
#ifndef RINGLEADER_ACCESS_AUDIT_TRAIL_H_
#define RINGLEADER_ACCESS_AUDIT_TRAIL_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "access/audit/event.h"
#include "access/audit/file_series.h"
#include "common/base/mutex.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "common/metrics/metrics.h"

namespace ringleader::access {

inline constexpr std::array<absl::string_view, 3> kAuditSeries = {"changes", "refusals", "usage"};

using AuditLines = std::array<std::string, kAuditSeries.size()>;  // whole lines, by series
using AuditStored = absl::AnyInvocable<void(absl::Status)>;

struct AuditOptions {
  std::string directory;
  std::string process;             // names this process in its events
  uint64_t bytes_max = 192 << 20;  // of all files
  // If set, the trail writes no files. It passes one batch at a time to this function, and repeats
  // a batch that failed. The callback may run on any thread while the trail exists.
  std::function<void(const AuditLines&, AuditStored)> store_elsewhere = nullptr;
};

class AuditTrail {
 public:
  // Of failed authentications, and again of denials. Further ones are only counted.
  static constexpr int kRefusalsPerSecond = 100;

  // The file system and the clock outlive the trail.
  AuditTrail(AuditOptions options, FileSystem& file_system, Threads& threads, Clock& clock);
  // Writes the events that are queued.
  ~AuditTrail();

  // Records a management call that may have changed something. `done` runs on the trail's executor
  // when the event is durable, or when writing it failed. A failed event is retried.
  void RecordChange(const AuditEvent& event, Task done);
  // These two drop and count the event if too many arrive.
  void RecordRefusal(const AuditEvent& event);
  void RecordUsage(const AuditEvent& event);

  // Adds the events of another process. `done` gets OK once their changes are durable.
  void Store(const AuditLines& lines, AuditStored done);
  // Runs `done` after the next attempt to store all queued events.
  void Flush(Task done);

  // Returns an error if `caller` must not change anything, because changes cannot be recorded.
  absl::Status CheckMayChange(const Caller& caller) const;

  const AuditOptions& options() const { return options_; }
  void Collect(MetricSink& sink) const;

 private:
  enum Series : uint8_t { kChanges, kRefusals, kUsage };
  struct Queued {
    AuditLines lines;
    std::vector<Task> waiting;
  };

  void Enqueue(Series series, const AuditEvent& event, Task done);
  void WriteQueued();
  void SendQueued();
  void Sent(Queued batch, const absl::Status& status);
  void PostWrite() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void WriteChanges(const std::string& lines);

  const AuditOptions options_;
  Clock& clock_;
  std::atomic<bool> is_writable_ = true;
  std::atomic<uint64_t> written_ = 0;
  std::atomic<uint64_t> lost_ = 0;
  std::atomic<uint64_t> evicted_ = 0;
  std::atomic<uint64_t> rate_limited_ = 0;

  Mutex mutex_;
  Queued queued_ ABSL_GUARDED_BY(mutex_);
  bool is_write_posted_ ABSL_GUARDED_BY(mutex_) = false;
  int64_t refusals_second_ ABSL_GUARDED_BY(mutex_) = 0;
  std::array<int, 2> refusals_ ABSL_GUARDED_BY(mutex_) = {};  // in that second

  // Only the executor uses these.
  std::vector<FileSeries> files_;
  std::string unwritten_changes_;
  TimerId retry_ = 0;
  const std::unique_ptr<Executor> executor_;
};

}  // namespace ringleader::access

#endif  // RINGLEADER_ACCESS_AUDIT_TRAIL_H_

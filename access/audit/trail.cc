#include "access/audit/trail.h"

#include <algorithm>
#include <utility>

#include "access/identity/errors.h"
#include "common/base/logging.h"

namespace ringleader::access {
namespace {

constexpr size_t kQueuedBytesMax = 4 << 20;  // of each series
constexpr Duration kAuditRetryPeriod = std::chrono::seconds(1);

uint64_t CountLines(const std::string& lines) {
  return static_cast<uint64_t>(std::count(lines.begin(), lines.end(), '\n'));
}

}  // namespace

AuditTrail::AuditTrail(AuditOptions options, FileSystem& file_system, Threads& threads,
                       Clock& clock)
    : options_(std::move(options)), clock_(clock), executor_(threads.Start("audit")) {
  files_.reserve(kAuditSeries.size());
  for (const absl::string_view name : kAuditSeries) {
    files_.emplace_back(file_system, options_.directory, name,
                        options_.bytes_max / kAuditSeries.size(),
                        /*is_fair=*/name == kAuditSeries[kChanges]);
  }
}

AuditTrail::~AuditTrail() {
  executor_->Stop();
  {
    MutexLock lock(mutex_);
    queued_.waiting.clear();
  }
  WriteQueued();
}

void AuditTrail::RecordChange(const AuditEvent& event, Task done) {
  Enqueue(kChanges, event, std::move(done));
}

void AuditTrail::RecordRefusal(const AuditEvent& event) {
  const int64_t second = clock_.Now().boot / std::chrono::seconds(1);
  {
    MutexLock lock(mutex_);
    if (std::exchange(refusals_second_, second) != second) refusals_ = {};
    if (++refusals_[event.caller == nullptr ? 0 : 1] > kRefusalsPerSecond) {
      ++rate_limited_;
      return;
    }
  }
  Enqueue(kRefusals, event, nullptr);
}

void AuditTrail::RecordUsage(const AuditEvent& event) { Enqueue(kUsage, event, nullptr); }

absl::Status AuditTrail::CheckMayChange(const Caller& caller) const {
  if (is_writable_ || caller.is_root()) return absl::OkStatus();
  return Error(Code::kUnavailable, "The audit trail of ", options_.process,
               " cannot be written, so only root may make changes. Check its --audit-dir.");
}

void AuditTrail::Enqueue(Series series, const AuditEvent& event, Task done) {
  const std::string line = FormatEvent(event, clock_.WallMicros(), options_.process);
  MutexLock lock(mutex_);
  if (done != nullptr) queued_.waiting.push_back(std::move(done));
  if (queued_.lines[series].size() < kQueuedBytesMax) {
    queued_.lines[series] += line;
  } else {
    ++lost_;
    if (series == kChanges) is_writable_ = false;
  }
  if (!std::exchange(is_write_posted_, true)) executor_->Post([this] { WriteQueued(); });
}

void AuditTrail::WriteQueued() {
  Queued queued;
  {
    MutexLock lock(mutex_);
    queued = std::exchange(queued_, {});
    is_write_posted_ = false;
  }
  WriteChanges(queued.lines[kChanges]);
  for (Task& done : queued.waiting) done();
  for (const Series series : {kRefusals, kUsage}) {
    const std::string& lines = queued.lines[series];
    if (lines.empty()) continue;
    (files_[series].Append(lines, /*syncs=*/false).ok() ? written_ : lost_) += CountLines(lines);
  }
}

void AuditTrail::WriteChanges(const std::string& lines) {
  if (unwritten_changes_.size() < kQueuedBytesMax) {
    unwritten_changes_ += lines;
  } else {
    lost_ += CountLines(lines);
  }
  if (unwritten_changes_.empty()) return;
  const absl::Status status = files_[kChanges].Append(unwritten_changes_, /*syncs=*/true);
  evicted_ = files_[kChanges].evicted();
  if (is_writable_.exchange(status.ok()) != status.ok()) {
    LogWarning(status.ok() ? "the audit trail is writable again"
                           : "the audit trail is unwritable, so only root may make changes: ",
               status.message());
  }
  if (status.ok()) {
    written_ += CountLines(std::exchange(unwritten_changes_, {}));
  } else if (retry_ == 0) {
    retry_ = executor_->PostAfter(kAuditRetryPeriod, [this] {
      retry_ = 0;
      WriteChanges("");
    });
  }
}

void AuditTrail::Collect(MetricSink& sink) const {
  constexpr absl::string_view kName = "ringleader_audit_events_total";
  constexpr absl::string_view kHelp = "Audit events, by result.";
  sink.Counter(kName, kHelp, static_cast<double>(written_), {{"result", "written"}});
  sink.Counter(kName, kHelp, static_cast<double>(rate_limited_), {{"result", "rate_limited"}});
  sink.Counter(kName, kHelp, static_cast<double>(lost_), {{"result", "lost"}});
  sink.Counter("ringleader_audit_evicted_changes_total",
               "Events of changes that were deleted to stay within --audit-bytes.",
               static_cast<double>(evicted_));
  sink.Gauge("ringleader_audit_writable", "1 if the latest change was written to the audit trail.",
             is_writable_ ? 1 : 0);
}

}  // namespace ringleader::access

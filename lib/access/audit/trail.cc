#include "access/audit/trail.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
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
  if (!options_.store_elsewhere) WriteQueued();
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
               " cannot be written, so only root may make changes. Check ",
               options_.store_elsewhere ? "the coordinators' --audit-dir." : "its --audit-dir.");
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
  PostWrite();
}

void AuditTrail::PostWrite() {
  if (std::exchange(is_write_posted_, true)) return;
  executor_->Post([this] { options_.store_elsewhere ? SendQueued() : WriteQueued(); });
}

void AuditTrail::Store(const AuditLines& lines, AuditStored done) {
  const auto is_full = [](const std::string& queued) { return queued.size() >= kQueuedBytesMax; };
  MutexLock lock(mutex_);
  const bool has_room = std::ranges::none_of(queued_.lines, is_full);
  for (size_t i = 0; has_room && i < lines.size(); ++i) queued_.lines[i] += lines[i];
  queued_.waiting.emplace_back([this, has_room, done = std::move(done)]() mutable {
    if (has_room && is_writable_) return done(absl::OkStatus());
    done(absl::UnavailableError(absl::StrCat("the audit trail of ", options_.process,
                                             has_room ? " is unwritable" : " is overloaded")));
  });
  PostWrite();
}

void AuditTrail::Flush(Task done) {
  MutexLock lock(mutex_);
  queued_.waiting.push_back(std::move(done));
  PostWrite();
}

// `is_write_posted_` stays set until the outcome is known, so only one batch is under way.
void AuditTrail::SendQueued() {
  auto batch = std::make_shared<Queued>();
  {
    MutexLock lock(mutex_);
    *batch = std::exchange(queued_, {});
  }
  if (batch->lines == AuditLines()) return Sent(std::move(*batch), absl::OkStatus());
  options_.store_elsewhere(batch->lines, [this, batch](const absl::Status& status) {
    executor_->Post([this, batch, status] { Sent(std::move(*batch), status); });
  });
}

void AuditTrail::Sent(Queued batch, const absl::Status& status) {
  if (is_writable_.exchange(status.ok()) != status.ok()) {
    LogWarning(status.ok() ? "a coordinator stores the audit events again"
                           : "no coordinator stores the audit events: ",
               status.message());
  }
  for (Task& done : batch.waiting) done();
  MutexLock lock(mutex_);
  if (status.ok()) {
    for (const std::string& lines : batch.lines) written_ += CountLines(lines);
    is_write_posted_ = false;
    if (!queued_.waiting.empty() || queued_.lines != AuditLines()) PostWrite();
    return;
  }
  for (size_t i = 0; i < batch.lines.size(); ++i) {
    std::string newer = std::exchange(queued_.lines[i], std::move(batch.lines[i]));
    if (queued_.lines[i].size() < kQueuedBytesMax) {
      queued_.lines[i] += newer;
    } else {
      lost_ += CountLines(newer);
    }
  }
  executor_->PostAfter(kAuditRetryPeriod, [this] { SendQueued(); });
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

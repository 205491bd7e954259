#include "jobs/steps/job_monitor.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/probes/mutants.h"

namespace ringleader::backup {
namespace {

// A step may take this long, beyond the pause that the job has announced.
constexpr Duration kStallAfter = std::chrono::seconds(45);
// Outlasts an election, which every job survives.
constexpr Duration kFailingAfter = std::chrono::seconds(15);
// A job that was stalled under earlier leaders gets only kFailingAfter under a new one.
constexpr int64_t kInheritedStallMicros = 150'000'000;
// A failure or a gap is shown for this long, because no state remains that could be repaired.
constexpr int64_t kRecentMicros = int64_t{3600} * 1'000'000;
constexpr size_t kNotedEndsMax = 256;

}  // namespace

std::string JobName(const JobInfo& info) {
  const std::string table = info.table().empty() ? "the cluster" : "table " + info.table();
  switch (info.kind()) {
    case JobInfo::KIND_BACKUP:
      return "the backup of " + table;
    case JobInfo::KIND_HISTORY:
      return "point-in-time recovery of " + table;
    case JobInfo::KIND_IMPORT:
      return "the import of " + table;
    case JobInfo::KIND_EXPORT:
      return "the export of " + table;
    case JobInfo::KIND_SNAPSHOT:
      return "the snapshot of " + table;
    case JobInfo::KIND_SCHEDULE:
      return "the backup schedule " + info.schedule().name();
    case JobInfo::KIND_UPKEEP:
      return "the verification of backups";
    default:
      return "the restore of " + table;
  }
}

JobMonitor::Activity& JobMonitor::ActivityOf(const std::string& id) {
  const auto [found, is_new] = activities_.try_emplace(id);
  if (is_new) found->second.called = found->second.seen = clock_.Now();
  return found->second;
}

void JobMonitor::Advanced(const std::string& id, Duration pause) {
  MutexLock lock(mutex_);
  Activity& activity = ActivityOf(id);
  activity.advanced = clock_.Now();
  activity.advanced_us = clock_.WallMicros();
  activity.pause = pause;
  activity.failing_since.reset();
}

void JobMonitor::SetProgress(const std::string& id, double progress) {
  MutexLock lock(mutex_);
  ActivityOf(id).progress = progress;
}

bool JobMonitor::Failed(const std::string& id, std::string error) {
  MutexLock lock(mutex_);
  Activity& activity = ActivityOf(id);
  activity.error = std::move(error);
  if (activity.failing_since.has_value()) return false;
  activity.failing_since = clock_.Now();
  return true;
}

void JobMonitor::Forget(const std::string& id) {
  MutexLock lock(mutex_);
  activities_.erase(id);
}

bool JobMonitor::IsRecent(int64_t time_us) const {
  return std::abs(clock_.WallMicros() - time_us) < kRecentMicros;
}

std::string JobMonitor::StallOf(const JobInfo& info, const Activity& activity) const {
  const Instant now = clock_.Now();
  if (activity.failing_since.has_value() &&
      WaiterElapsed(*activity.failing_since, now) > kFailingAfter) {
    return activity.error;
  }
  if (MUTANT("alarms-only-from-errors")) return "";
  const Duration quiet = WaiterElapsed(activity.advanced.value_or(activity.seen), now);
  const bool was_stalled = !activity.advanced.has_value() && info.kind() == JobInfo::KIND_HISTORY &&
                           clock_.WallMicros() - info.progress_us() > kInheritedStallMicros;
  if (quiet <= activity.pause + kStallAfter &&
      !(was_stalled && WaiterElapsed(began_, now) > kFailingAfter)) {
    return "";
  }
  if (std::string cause = suspected_cause_(); !cause.empty()) return cause;
  if (activity.failing_since.has_value()) return activity.error;
  return absl::StrCat("no step has ended for ", quiet / std::chrono::seconds(1),
                      " s; check the nodes, the object store and the other jobs");
}

JobInfo JobMonitor::Describe(const v1::Job& job) {
  JobInfo info = job.info();
  if (HasEnded(info)) {
    if (info.state() == JobInfo::STATE_FAILED && IsRecent(info.ended_us()))
      info.set_alarm(absl::StrCat(JobName(info), " has failed: ", info.error()));
    return info;
  }
  Activity activity;
  {
    MutexLock lock(mutex_);
    activity = ActivityOf(info.id());
  }
  const std::string stall = StallOf(info, activity);
  const bool is_restorable = std::ranges::any_of(
      job.captures(), [](const v1::CapturePosition& each) { return each.latest_us() != 0; });
  if (!stall.empty()) {
    info.set_alarm(absl::StrCat(JobName(info), " is not advancing: ", stall));
  } else if (!job.history().gap().empty() && (!is_restorable || IsRecent(job.history().gap_us()))) {
    info.set_alarm(absl::StrCat(
        JobName(info), " has a gap: ", job.history().gap(),
        is_restorable ? ". A new scan has restored it from then on" : ". A new scan is running"));
  } else if (job.history().is_inexact()) {
    info.set_alarm(
        absl::StrCat(JobName(info),
                     " cannot restore recent times of day, because the clocks or the times of "
                     "the partitions disagree. A restore of `latest` holds every write"));
  }
  if (activity.progress.has_value()) info.set_progress(*activity.progress);
  if (activity.advanced.has_value()) info.set_progress_us(activity.advanced_us);
  if (!activity.error.empty() && info.state() == JobInfo::STATE_RUNNING)
    info.set_error(activity.error);
  return info;
}

uint64_t JobMonitor::RequestPass(const std::string& id) {
  MutexLock lock(mutex_);
  return ++ActivityOf(id).requested;
}

uint64_t JobMonitor::NewestTicket(const std::string& id) {
  MutexLock lock(mutex_);
  return ActivityOf(id).requested;
}

void JobMonitor::PassCommitted(const std::string& id, uint64_t ticket) {
  MutexLock lock(mutex_);
  Activity& activity = ActivityOf(id);
  activity.served = std::max(activity.served, ticket);
}

bool JobMonitor::IsServed(const std::string& id, uint64_t ticket) {
  MutexLock lock(mutex_);
  const auto found = activities_.find(id);
  return found != activities_.end() && found->second.served >= ticket;
}

void JobMonitor::NoteCall(const std::string& id) {
  MutexLock lock(mutex_);
  ActivityOf(id).called = clock_.Now();
}

Duration JobMonitor::SinceCall(const std::string& id) {
  MutexLock lock(mutex_);
  const Instant called = ActivityOf(id).called;
  return WaiterElapsed(called, clock_.Now());
}

void JobMonitor::NoteEnd(const std::string& id, std::string why) {
  MutexLock lock(mutex_);
  if (ends_.size() >= kNotedEndsMax) ends_.erase(ends_.begin());
  ends_[id] = std::move(why);
}

std::string JobMonitor::WhyEnded(const std::string& id) {
  MutexLock lock(mutex_);
  const auto found = ends_.find(id);
  return found == ends_.end() ? "" : found->second;
}

}  // namespace ringleader::backup

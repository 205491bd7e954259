#include "jobs/job_session.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "jobs/adoption.h"
#include "jobs/backup/backup_job.h"
#include "jobs/backup/history_job.h"
#include "jobs/backup/restorable_times.h"
#include "jobs/backup/schedule_job.h"
#include "jobs/backup/snapshot_job.h"
#include "jobs/backup/upkeep_job.h"
#include "jobs/transfer/cluster_restore_job.h"
#include "jobs/transfer/load_job.h"

namespace ringleader::backup {
namespace {

// Each load holds about 16 MiB of items in memory.
constexpr size_t kRunningLoadsMax = 8;

bool FillsTable(JobInfo::Kind kind) {
  return kind == JobInfo::KIND_RESTORE || kind == JobInfo::KIND_IMPORT ||
         kind == JobInfo::KIND_EXPORT;
}

std::unique_ptr<Job> MakeJob(const JobContext& context, const StoredJob& stored) {
  switch (stored.job.info().kind()) {
    case JobInfo::KIND_BACKUP:
      return std::make_unique<BackupJob>(context, stored);
    case JobInfo::KIND_HISTORY:
      return std::make_unique<HistoryJob>(context, stored);
    case JobInfo::KIND_SCHEDULE:
      return std::make_unique<ScheduleJob>(context, stored);
    case JobInfo::KIND_SNAPSHOT:
      return std::make_unique<SnapshotJob>(context, stored);
    case JobInfo::KIND_UPKEEP:
      return std::make_unique<UpkeepJob>(context, stored);
    case JobInfo::KIND_CLUSTER_RESTORE:
      return std::make_unique<ClusterRestoreJob>(context, stored);
    default:
      CHECK(FillsTable(stored.job.info().kind())) << "no class runs " << stored.job.info().id();
      return std::make_unique<LoadJob>(context, stored);
  }
}

}  // namespace

JobSession::JobSession(BackupProcess& process, const jobs::Term& term, uint64_t formation,
                       std::function<void()> wake_lanes)
    : router_(term.runtime.router(), term.runtime.waits()),
      catalog_(term.metadata, term.fence, term.runtime.waits()),
      job_store_(catalog_, std::move(wake_lanes)),
      monitor_(term.runtime.clock(), [&process] { return process.watch.Trouble(); }),
      location_(process.options.store, process.watch, job_store_, term.runtime.waits(),
                term.runtime.clock(),
                {formation, term.fence.term,
                 NewWriterId(process.options.place, term.runtime.random().Next()),
                 process.options.limits.token_period, process.began}),
      files_(location_, process.options.read_keys, term.fence),
      backups_(files_, job_store_, term.runtime.clock(), formation),
      context_{process.options.limits,
               term.runtime.clock(),
               term.runtime.waits(),
               router_,
               catalog_,
               job_store_,
               monitor_,
               location_,
               files_,
               backups_,
               process.options.s3,
               formation},
      backup_lane_(LaneOptions(/*loads=*/false, process.failures), job_store_, monitor_,
                   context_.clock),
      load_lane_(LaneOptions(/*loads=*/true, process.failures), job_store_, monitor_,
                 context_.clock) {}

absl::Status JobSession::Open(const std::vector<coordinator::v1::JobRecord>& records,
                              bool has_location) {
  RETURN_IF_ERROR(job_store_.Load(records));
  const auto is_upkeep = [](const v1::Job& job) {
    return job.info().kind() == JobInfo::KIND_UPKEEP;
  };
  if (job_store_.FindIf(is_upkeep) != nullptr) return absl::OkStatus();
  ASSIGN_OR_RETURN(const ClusterView view, catalog_.View({.all_tables = true}));
  if (!has_location && !ImpliesJobs(context_, view)) return absl::OkStatus();
  // The upkeep job also shows that the adoption is done, so both are one change.
  ASSIGN_OR_RETURN(JobStoreChange change, AdoptJobs(context_, view));
  change.jobs.push_back({NewJob(JobInfo::KIND_UPKEEP, "", view.now_us, 0)});
  return job_store_.Commit(std::move(change)).status();
}

Duration JobSession::Advance(bool loads) {
  JobLane& lane = loads ? load_lane_ : backup_lane_;
  return lane.Advance([this] { return !is_closed_ && !context_.waits.is_interrupted(); });
}

// A deposed leader takes its successor's token for that of a copy.
absl::StatusOr<std::string> JobSession::RenewToken() {
  if (is_closed_) return Waits::Stopping();
  ASSIGN_OR_RETURN(std::string obstacle, location_.RenewToken());
  if (!obstacle.empty()) RETURN_IF_ERROR(catalog_.View().status());
  return obstacle;
}

JobLane::Options JobSession::LaneOptions(bool loads, StripedCounter& failures) {
  return {.runs =
              [loads](JobInfo::Kind kind) {
                return loads == (FillsTable(kind) || kind == JobInfo::KIND_CLUSTER_RESTORE);
              },
          .make = [this](const StoredJob& stored) { return MakeJob(context_, stored); },
          .is_heavy = FillsTable,
          .heavy_max = kRunningLoadsMax,
          .on_end =
              [&failures](const JobInfo& info) {
                if (info.state() == JobInfo::STATE_FAILED) failures.Add();
              }};
}

std::vector<std::string> JobSession::Alarms() {
  std::vector<std::string> alarms;
  if (std::string trouble = location_.TokenTrouble(); !trouble.empty())
    alarms.push_back(std::move(trouble));
  for (const JobPtr& stored : job_store_.Jobs()) {
    const JobInfo info = monitor_.Describe(stored->job);
    if (!info.alarm().empty())
      alarms.push_back(absl::StrCat(info.alarm(), " (job ", info.id(), ")"));
  }
  for (const auto& [id, known] : job_store_.Backups()) {
    if (known.problem().empty()) continue;
    alarms.push_back(
        absl::StrCat("backup ", id, " of table ", known.table(), " cannot be restored",
                     known.intact_us() == 0 ? "" : " after " + TimeText(known.intact_us()), ": ",
                     known.problem(), ". Repair it and run `ringctl backup verify`, or delete it"));
  }
  return alarms;
}

size_t JobSession::CountStopped(int64_t now_us) {
  size_t stopped = 0;
  for (const JobPtr& stored : job_store_.Jobs()) {
    const JobInfo& info = stored->job.info();
    const bool is_schedule = info.kind() == JobInfo::KIND_SCHEDULE;
    if (HasEnded(info) || (!is_schedule && info.kind() != JobInfo::KIND_BACKUP)) continue;
    // A backup that is still being written delays the next one of its schedule.
    const bool is_writing = std::ranges::any_of(stored->job.children(), [this](const auto& id) {
      const JobPtr child = job_store_.Find(id);
      return child != nullptr && !HasEnded(child->job.info());
    });
    const bool is_overdue = is_schedule && !is_writing && stored->job.due_us() < now_us;
    stopped += is_overdue || !monitor_.Describe(stored->job).alarm().empty();
  }
  return stopped;
}

// A history without a backup that can be restored lags from its start.
Duration JobSession::Lag(int64_t now_us) const {
  int64_t lag_us = 0;
  for (const JobPtr& stored : job_store_.Jobs()) {
    const v1::Job& job = stored->job;
    if (job.info().kind() != JobInfo::KIND_HISTORY || job.info().state() != JobInfo::STATE_RUNNING)
      continue;
    int64_t latest_us = 0;
    for (const v1::CapturePosition& position : job.captures())
      latest_us = std::max(latest_us, position.latest_us());
    if (latest_us == 0) latest_us = std::max(job.info().created_us(), job.history().gap_us());
    lag_us = std::max(lag_us, now_us - latest_us);
  }
  return std::chrono::microseconds(lag_us);
}

}  // namespace ringleader::backup

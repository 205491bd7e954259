#include "jobs/backup/upkeep_job.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "jobs/backup/archives.h"
#include "jobs/backup/backup_catalog.h"

namespace ringleader::backup {
namespace {

using coordinator::v1::Backup;

constexpr size_t kEndedJobsMax = 200;
constexpr int kSteadyCommitsPerDay = 144;
constexpr int kSteadySpeedMax = 2;
// A deletion mark outlasts every pause of a deposed leader.
constexpr int kMarkDays = 7;
// More backups than this lengthen the period, because a pass makes several requests for each.
constexpr int kBackupsPerPeriod = 50;
constexpr int kVerifyRestFactor = 4;
constexpr Duration kVerifyRestMax = std::chrono::seconds(5);

}  // namespace

JobPtr ReaderOf(const JobStore& job_store, const Backup& backup) {
  return job_store.FindIf([&backup](const v1::Job& job) {
    const JobInfo& info = job.info();
    const bool reads = info.kind() == JobInfo::KIND_RESTORE ||
                       info.kind() == JobInfo::KIND_EXPORT ||
                       info.kind() == JobInfo::KIND_CLUSTER_RESTORE;
    return reads && info.state() == JobInfo::STATE_RUNNING &&
           (info.backup() == backup.id() || info.parent() == backup.id());
  });
}

// The clocks may be wrong when the steady time begins, so it begins at the latest time of any
// backup, and may go back to that.
absl::StatusOr<int64_t> UpkeepJob::AdvanceSteadyTime(const std::vector<Backup>& own) {
  ASSIGN_OR_RETURN(const ClusterView view, context_.catalog.View());
  if (MUTANT("retention-by-own-clock")) return context_.clock.WallMicros();
  if (!view.confirmed_us.has_value()) return 0;
  const Instant now = context_.clock.Now();
  int64_t anchor_us = 0;
  for (const Backup& backup : own)
    anchor_us = std::max({anchor_us, backup.time_us(), backup.latest_us()});
  if (anchor_us == 0) anchor_us = *view.confirmed_us;
  if (steady_us_ == 0) steady_us_ = std::min(anchor_us, *view.confirmed_us);
  const int64_t reach_us = steady_us_ + kSteadySpeedMax * MicrosOf(WaiterElapsed(steady_at_, now));
  steady_us_ = std::clamp(*view.confirmed_us, std::min(steady_us_, anchor_us), reach_us);
  steady_at_ = now;
  if (record().steady_us() == 0 ||
      WaiterElapsed(committed_at_, now) >= context_.limits.day / kSteadyCommitsPerDay) {
    v1::Job next = record();
    next.set_steady_us(steady_us_);
    RETURN_IF_ERROR(Commit(std::move(next)));
    committed_at_ = now;
  }
  return std::min(steady_us_, *view.confirmed_us);
}

absl::Status UpkeepJob::PruneJobs() {
  std::vector<JobPtr> ended = context_.job_store.Jobs();
  std::erase_if(ended, [this](const JobPtr& each) {
    const JobPtr parent = context_.job_store.Find(each->job.info().parent());
    return !HasEnded(each->job.info()) ||
           (parent != nullptr && !HasEnded(parent->job.info()) &&
            absl::c_linear_search(parent->job.children(), each->job.info().id()));
  });
  if (ended.size() <= kEndedJobsMax) return absl::OkStatus();
  std::ranges::sort(ended, {}, &StoredJob::revision);
  ended.resize(ended.size() - kEndedJobsMax);
  return context_.job_store.Commit({.removed_jobs = std::move(ended)}).status();
}

absl::Status UpkeepJob::RemoveLeftovers(int64_t now_us) {
  ASSIGN_OR_RETURN(const auto deleted, context_.files.ListDeleted());
  if (deleted.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<std::string> folders, context_.files.ListIds());
  for (const auto& [id, time_us] : deleted) {
    if (std::ranges::binary_search(folders, id)) {
      RETURN_IF_ERROR(context_.files.RemoveFolder(id));
    } else if (now_us - time_us > kMarkDays * MicrosOf(context_.limits.day)) {
      RETURN_IF_ERROR(context_.files.RemoveMark(id, time_us));
    }
  }
  return absl::OkStatus();
}

// A schedule keeps its newest backup, so that failures of later ones never leave none.
bool UpkeepJob::IsExpired(const Backup& backup, const std::vector<Backup>& all,
                          int64_t now_us) const {
  if (backup.recording()) return false;
  if (backup.continuous()) {
    const JobPtr history = context_.job_store.FindHistory(backup.table().id());
    const uint32_t days =
        history == nullptr ? backup.retention_days() : history->job.history().retention_days();
    return now_us - std::max(backup.latest_us(), backup.time_us()) >
           days * MicrosOf(context_.limits.day);
  }
  const auto replaces = [&backup](const Backup& other) {
    return other.schedule() == backup.schedule() && other.time_us() > backup.time_us() &&
           other.state() == Backup::STATE_AVAILABLE;
  };
  const JobPtr schedule = context_.job_store.Find(backup.schedule());
  const uint32_t keep_s =
      schedule == nullptr ? backup.keep_s() : schedule->job.info().schedule().keep_s();
  return keep_s != 0 && now_us - backup.time_us() > MicrosOf(std::chrono::seconds(keep_s)) &&
         std::ranges::any_of(all, replaces);
}

// A leader that ends between writing a first manifest and committing it leaves such a backup.
bool UpkeepJob::IsAbandoned(const Backup& backup) const {
  return backup.continuous() && backup.state() == Backup::STATE_FAILED && backup.bytes() == 0 &&
         backup.progress() == 0 && !context_.job_store.FindBackup(backup.id()).has_value();
}

absl::Status UpkeepJob::BeginPass() {
  RETURN_IF_ERROR(ReleaseTables(context_));
  RETURN_IF_ERROR(PruneJobs());
  ASSIGN_OR_RETURN(std::vector<Backup> own, context_.backups.List());
  std::erase_if(own, [this](const Backup& each) { return each.formation() != context_.formation; });
  ASSIGN_OR_RETURN(const int64_t now_us, AdvanceSteadyTime(own));
  RETURN_IF_ERROR(RemoveLeftovers(now_us));
  for (Backup backup : own) {
    // A damaged history reports fewer times than it holds, and may still be repaired.
    if (backup.continuous() && !backup.failure().empty()) {
      const absl::StatusOr<v1::Manifest> stored = context_.backups.ReadStored(backup.id());
      if (!stored.ok()) continue;
      backup.set_latest_us(stored->backup().latest_us());
    }
    const bool is_free = context_.backups.WriterOf(backup.id()) == nullptr &&
                         ReaderOf(context_.job_store, backup) == nullptr;
    if (is_free && (IsAbandoned(backup) || IsExpired(backup, own, now_us))) {
      RARE_BRANCH("jobs: a backup expires");
      LogInfo("deleting backup ", backup.id(), " of table ", backup.table().name(),
              ", because it has expired or was never begun");
      RETURN_IF_ERROR(context_.backups.Delete(backup.id()));
    } else if (backup.state() == Backup::STATE_AVAILABLE &&
               !context_.job_store.FindBackup(backup.id())) {
      RETURN_IF_ERROR(context_.backups.SetCondition(backup.id(), IntactBackup(backup)));
    }
    context_.monitor.Advanced(info().id());
  }
  std::vector<std::string> ids;
  for (const auto& [id, known] : context_.job_store.Backups()) ids.push_back(id);
  verifier_.BeginPass(ids);
  pass_began_ = context_.clock.Now();
  pass_period_ =
      std::max(context_.limits.verify_period,
               context_.limits.verify_period * static_cast<int>(ids.size()) / kBackupsPerPeriod);
  return absl::OkStatus();
}

// No error ends this job.
absl::StatusOr<Duration> UpkeepJob::Step() {
  const Instant began = context_.clock.Now();
  const bool is_due =
      !pass_began_.has_value() ||
      (!verifier_.is_listing() && WaiterElapsed(*pass_began_, began) >= pass_period_);
  const absl::Status stepped = is_due ? BeginPass() : verifier_.Step();
  if (!stepped.ok())
    return absl::IsCancelled(stepped) ? stepped : absl::UnavailableError(stepped.message());
  const Instant now = context_.clock.Now();
  if (!verifier_.is_idle())
    return std::min(kVerifyRestFactor * WaiterElapsed(began, now), kVerifyRestMax);
  return std::max(Duration(0), pass_period_ - WaiterElapsed(*pass_began_, now));
}

}  // namespace ringleader::backup

#include "jobs/steps/job_store.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/check.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "jobs/runner/record_keys.h"
#include "jobs/steps/job_monitor.h"

namespace ringleader::backup {

absl::Status JobStore::Take(const coordinator::v1::JobRecord& record, uint64_t revision) {
  const bool removes = record.value().empty();
  absl::string_view name = record.key();
  bool is_valid = true;
  if (absl::ConsumePrefix(&name, jobs::kJobKeyPrefix)) {
    auto stored = std::make_shared<StoredJob>(StoredJob{.revision = revision});
    is_valid = stored->job.ParseFromString(record.value());
    jobs_[std::string(name)] = std::move(stored);
    if (removes) jobs_.erase(std::string(name));
  } else if (absl::ConsumePrefix(&name, jobs::kBackupKeyPrefix)) {
    is_valid = backups_[std::string(name)].ParseFromString(record.value());
    if (removes) backups_.erase(std::string(name));
  } else if (name == jobs::kLocationKey) {
    is_valid = location_.emplace().ParseFromString(record.value());
  }
  revisions_[record.key()] = revision;
  if (removes) revisions_.erase(record.key());
  if (is_valid) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat("the record ", record.key(), " cannot be read"));
}

absl::Status JobStore::Load(const std::vector<coordinator::v1::JobRecord>& records) {
  MutexLock lock(mutex_);
  for (const coordinator::v1::JobRecord& record : records)
    RETURN_IF_ERROR(Take(record, record.revision()));
  return absl::OkStatus();
}

absl::StatusOr<ChangeResult> JobStore::Commit(JobStoreChange change) {
  coordinator::v1::ChangeJobs& all = change.other;
  for (const StoredJob& stored : change.jobs) {
    jobs::AddRecord(absl::StrCat(jobs::kJobKeyPrefix, stored.job.info().id()), stored.revision,
                    stored.job.SerializeAsString(), all);
  }
  for (const JobPtr& stored : change.removed_jobs)
    jobs::AddRecord(absl::StrCat(jobs::kJobKeyPrefix, stored->job.info().id()), stored->revision,
                    "", all);
  std::map<std::string, std::string> others;
  for (const auto& [id, known] : change.backups)
    others[absl::StrCat(jobs::kBackupKeyPrefix, id)] =
        known.has_value() ? known->SerializeAsString() : "";
  if (change.location.has_value())
    others[jobs::kLocationKey] = change.location->SerializeAsString();
  {
    MutexLock lock(mutex_);
    for (auto& [key, value] : others) {
      const auto found = revisions_.find(key);
      jobs::AddRecord(key, found == revisions_.end() ? 0 : found->second, std::move(value), all);
    }
  }
  ASSIGN_OR_RETURN(ChangeResult result, catalog_.Change(all));
  for (const StoredJob& stored : change.jobs) {
    const JobInfo& info = stored.job.info();
    const JobPtr before = Find(info.id());
    CHECK_GT(result.revision, stored.revision) << info.id();
    if (before != nullptr && before->job.info().state() == info.state()) continue;
    LogInfo("job ", info.id(), " (", JobName(info), ") is in ", JobInfo::State_Name(info.state()));
  }
  {
    MutexLock lock(mutex_);
    for (const coordinator::v1::JobRecord& record : all.records())
      RETURN_IF_ERROR(Take(record, result.revision));
  }
  if (!change.jobs.empty() || !change.backups.empty()) on_commit_();
  return result;
}

std::vector<JobPtr> JobStore::Jobs() const {
  MutexLock lock(mutex_);
  std::vector<JobPtr> jobs;
  for (const auto& [id, job] : jobs_) jobs.push_back(job);
  return jobs;
}

JobPtr JobStore::Find(const std::string& id) const {
  MutexLock lock(mutex_);
  const auto found = jobs_.find(id);
  return found == jobs_.end() ? nullptr : found->second;
}

JobPtr JobStore::FindIf(absl::FunctionRef<bool(const v1::Job&)> matches) const {
  MutexLock lock(mutex_);
  for (const auto& [id, stored] : jobs_) {
    if (matches(stored->job)) return stored;
  }
  return nullptr;
}

JobPtr JobStore::FindHistory(uint64_t table) const {
  return FindIf([table](const v1::Job& job) {
    return job.info().kind() == JobInfo::KIND_HISTORY && job.table_id() == table &&
           !HasEnded(job.info());
  });
}

std::map<std::string, v1::KnownBackup> JobStore::Backups() const {
  MutexLock lock(mutex_);
  return backups_;
}

std::optional<v1::KnownBackup> JobStore::FindBackup(const std::string& id) const {
  MutexLock lock(mutex_);
  const auto found = backups_.find(id);
  return found == backups_.end() ? std::nullopt : std::optional(found->second);
}

std::optional<v1::KnownLocation> JobStore::location() const {
  MutexLock lock(mutex_);
  return location_;
}

}  // namespace ringleader::backup

#include "jobs/backup/verifier.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "jobs/backup/backup_catalog.h"

namespace ringleader::backup {
namespace {

// More frequent readings are cheap to repeat, and would only fill the metadata log.
constexpr int kStoredReadingsPerDayMax = 24;

void AddProblem(std::string problem, int64_t intact_us, v1::KnownBackup& condition) {
  if (!condition.problem().empty() && condition.intact_us() <= intact_us) return;
  condition.set_problem(std::move(problem));
  condition.set_intact_us(intact_us);
}

}  // namespace

int64_t Verifier::PeriodMicros() const {
  double bytes = 0;
  for (const auto& [id, read] : last_read_) bytes += static_cast<double>(read.bytes);
  const JobLimits& limits = context_.limits;
  const double period_us = 1e6 * bytes / static_cast<double>(limits.verified_bytes_per_second);
  const int64_t period_us_max =
      limits.verify_days_max == 0 ? INT64_MAX / 2 : MicrosOf(limits.day) * limits.verify_days_max;
  return static_cast<int64_t>(std::min(period_us, static_cast<double>(period_us_max)));
}

// The reading starts at another backup in each term, so that frequent elections starve none.
void Verifier::BeginPass(const std::vector<std::string>& ids) {
  listing_.assign(ids.begin(), ids.end());
  if (!reading_.empty() || context_.limits.verified_bytes_per_second == 0) return;
  const std::map<std::string, LastRead> earlier = std::exchange(last_read_, {});
  for (const std::string& id : ids) {
    const v1::KnownBackup known = context_.job_store.FindBackup(id).value_or(v1::KnownBackup());
    last_read_[id] =
        earlier.contains(id) ? earlier.at(id) : LastRead{known.read_us(), known.read_bytes()};
  }
  const int64_t now_us = context_.clock.WallMicros();
  const int64_t period_us = PeriodMicros();
  for (const auto& [id, read] : last_read_) {
    if (read.time_us == 0 || std::abs(now_us - read.time_us) >= period_us) reading_.push_back(id);
  }
  if (reading_.empty()) return;
  const uint64_t first = context_.catalog.fence().term * 7919 % reading_.size();
  std::rotate(reading_.begin(), reading_.begin() + static_cast<std::ptrdiff_t>(first),
              reading_.end());
}

absl::StatusOr<std::optional<v1::Manifest>> Verifier::Open(const std::string& id) {
  absl::StatusOr<v1::Manifest> manifest = context_.backups.ReadStored(id);
  const std::optional<v1::KnownBackup> known = context_.job_store.FindBackup(id);
  if (!known.has_value()) return std::nullopt;
  if (absl::IsNotFound(manifest.status())) {  // another cluster has deleted it
    RETURN_IF_ERROR(context_.job_store.Commit({.backups = {{id, std::nullopt}}}).status());
    return std::nullopt;
  }
  if (!absl::IsDataLoss(manifest.status())) return manifest;
  v1::KnownBackup condition;
  condition.set_table(known->table());
  condition.set_problem(std::string(manifest.status().message()));
  RETURN_IF_ERROR(context_.backups.SetCondition(id, std::move(condition)));
  return std::nullopt;
}

absl::Status Verifier::ListFiles(const std::string& id) {
  ASSIGN_OR_RETURN(const std::optional<v1::Manifest> manifest, Open(id));
  if (!manifest.has_value()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<std::string> names, context_.files.ListFolder(id));
  ASSIGN_OR_RETURN(const BackupKeys keys, context_.files.Keys());
  v1::KnownBackup condition = IntactBackup(manifest->backup());
  for (const uint32_t key : manifest->backup().keys()) {
    if (!keys.Has(key)) AddProblem(std::string(MissingKey("it", key).message()), 0, condition);
  }
  for (const v1::Manifest::File& file : manifest->files()) {
    if (std::ranges::binary_search(names, file.name())) continue;
    // A listing can come from a location that was swapped for a moment.
    const absl::Status read = context_.files.ReadData(*manifest, file).status();
    if (!absl::IsDataLoss(read)) RETURN_IF_ERROR(read);
    if (!read.ok()) AddProblem(std::string(read.message()), IntactWithout(file), condition);
    if (!read.ok() && condition.intact_us() == 0) break;
  }
  const std::optional<v1::KnownBackup> known = context_.job_store.FindBackup(id);
  const bool knows_more =
      known.has_value() && known->is_damaged() &&
      (condition.problem().empty() || known->intact_us() <= condition.intact_us());
  if (!known.has_value() || knows_more) return absl::OkStatus();
  condition.set_read_us(known->read_us());
  condition.set_read_bytes(known->read_bytes());
  return context_.backups.SetCondition(id, std::move(condition));
}

// The time of the reading is stored, so that a new leader does not download the backup again.
absl::Status Verifier::FinishReading(const std::string& id) {
  v1::KnownBackup& condition = current_->condition;
  condition.set_is_damaged(!condition.problem().empty());
  last_read_[id] = current_->read;
  // A listing may have found that an earlier file has gone since it was read.
  const v1::KnownBackup known = context_.job_store.FindBackup(id).value_or(v1::KnownBackup());
  if (condition.is_damaged() && !known.is_damaged() && !known.problem().empty() &&
      known.intact_us() < condition.intact_us())
    return absl::OkStatus();
  if (!condition.is_damaged() &&
      PeriodMicros() > MicrosOf(context_.limits.day) / kStoredReadingsPerDayMax) {
    RETURN_IF_ERROR(context_.catalog.View().status());
    if (!context_.job_store.FindBackup(id).has_value())
      return absl::OkStatus();  // deleted meanwhile
    condition.set_read_us(current_->read.time_us);
    condition.set_read_bytes(current_->read.bytes);
  }
  return context_.backups.SetCondition(id, condition);
}

absl::StatusOr<bool> Verifier::ReadFile(const std::string& id) {
  if (!current_.has_value()) {
    ASSIGN_OR_RETURN(std::optional<v1::Manifest> manifest, Open(id));
    if (!manifest.has_value()) return true;
    current_ = {.manifest = *std::move(manifest)};
    current_->condition = IntactBackup(current_->manifest.backup());
    current_->read.time_us = context_.clock.WallMicros();
  }
  if (!context_.job_store.FindBackup(id).has_value()) return true;
  if (current_->next_file == current_->manifest.files_size()) {
    RETURN_IF_ERROR(FinishReading(id));
    return true;
  }
  const v1::Manifest::File& file = current_->manifest.files(current_->next_file);
  const absl::StatusOr<v1::DataFile> data = context_.files.ReadData(current_->manifest, file);
  if (absl::IsDataLoss(data.status())) {
    RETURN_IF_ERROR(
        context_.backups.ReportBadFile(current_->manifest, file, data.status().message()));
    // Files that this reading has passed may be gone too, which shortens the restorable time.
    if (current_->condition.problem().empty()) listing_.push_front(id);
    AddProblem(std::string(data.status().message()), IntactWithout(file), current_->condition);
  } else {
    RETURN_IF_ERROR(data.status());
    current_->read.bytes += data->ByteSizeLong();
  }
  ++current_->next_file;
  return false;
}

absl::Status Verifier::Step() {
  if (MUTANT("backups-unverified")) {
    listing_.clear();
    reading_.clear();
  }
  if (!listing_.empty()) {
    RETURN_IF_ERROR(ListFiles(listing_.front()));
    listing_.pop_front();
  } else if (!reading_.empty()) {
    ASSIGN_OR_RETURN(const bool is_done, ReadFile(reading_.front()));
    if (!is_done) return absl::OkStatus();
    reading_.pop_front();
    current_.reset();
  }
  return absl::OkStatus();
}

}  // namespace ringleader::backup

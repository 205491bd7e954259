#include "jobs/backup/verifier.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "jobs/backup/backup_catalog.h"

namespace ringleader::backup {
namespace {

// Bounds the average traffic, for which a bucket's owner may pay: a gigabyte is read every 9 hours.
constexpr uint64_t kVerifiedBytesPerSecond = 32 << 10;
constexpr int kReadingDaysMax = 7;

void AddProblem(std::string problem, int64_t intact_us, v1::KnownBackup& condition) {
  if (!condition.problem().empty() && condition.intact_us() <= intact_us) return;
  condition.set_problem(std::move(problem));
  condition.set_intact_us(intact_us);
}

}  // namespace

// The reading starts at another backup in each term, so that frequent elections starve none.
void Verifier::BeginPass(const std::vector<std::string>& ids) {
  listing_.assign(ids.begin(), ids.end());
  const Instant now = context_.clock.Now();
  const Duration period =
      std::min<Duration>(std::chrono::seconds(read_bytes_ / kVerifiedBytesPerSecond),
                         kReadingDaysMax * context_.limits.day);
  if (ids.empty() || !reading_.empty() ||
      (reading_began_.has_value() && WaiterElapsed(*reading_began_, now) < period)) {
    return;
  }
  reading_ = listing_;
  const uint64_t first = context_.catalog.fence().term * 7919 % reading_.size();
  std::rotate(reading_.begin(), reading_.begin() + static_cast<std::ptrdiff_t>(first),
              reading_.end());
  reading_began_ = now;
  read_bytes_ = 0;
}

absl::StatusOr<std::optional<v1::Manifest>> Verifier::Open(const std::string& id) {
  absl::StatusOr<v1::Manifest> manifest = context_.backups.ReadStored(id);
  const std::optional<v1::KnownBackup> known = context_.board.FindBackup(id);
  if (!known.has_value()) return std::nullopt;
  if (absl::IsNotFound(manifest.status())) {  // another cluster has deleted it
    RETURN_IF_ERROR(context_.board.Commit({.backups = {{id, std::nullopt}}}).status());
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
  const std::optional<v1::KnownBackup> known = context_.board.FindBackup(id);
  const bool knows_more =
      known.has_value() && known->is_damaged() &&
      (condition.problem().empty() || known->intact_us() <= condition.intact_us());
  if (!known.has_value() || knows_more) return absl::OkStatus();
  return context_.backups.SetCondition(id, std::move(condition));
}

absl::StatusOr<bool> Verifier::ReadFile(const std::string& id) {
  if (!current_.has_value()) {
    ASSIGN_OR_RETURN(std::optional<v1::Manifest> manifest, Open(id));
    if (!manifest.has_value()) return true;
    current_ = {.manifest = *std::move(manifest)};
    current_->condition = IntactBackup(current_->manifest.backup());
  }
  if (!context_.board.FindBackup(id).has_value()) return true;
  if (current_->next_file == current_->manifest.files_size()) {
    current_->condition.set_is_damaged(!current_->condition.problem().empty());
    RETURN_IF_ERROR(context_.backups.SetCondition(id, current_->condition));
    return true;
  }
  const v1::Manifest::File& file = current_->manifest.files(current_->next_file);
  const absl::StatusOr<v1::DataFile> data = context_.files.ReadData(current_->manifest, file);
  if (absl::IsDataLoss(data.status())) {
    RETURN_IF_ERROR(
        context_.backups.ReportBadFile(current_->manifest, file, data.status().message()));
    AddProblem(std::string(data.status().message()), IntactWithout(file), current_->condition);
  } else {
    RETURN_IF_ERROR(data.status());
    read_bytes_ += data->ByteSizeLong();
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

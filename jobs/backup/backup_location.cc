#include "jobs/backup/backup_location.h"

#include <algorithm>
#include <cstdlib>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "common/process/recovery_margin.h"

namespace ringleader::backup {
namespace {

constexpr absl::string_view kFullPayload = "ringleader/location-full";
constexpr absl::string_view kMarkerText = "A Ringleader cluster keeps its backups here.\n";
constexpr uint64_t kWriterTokenBytesMax = 256;
// A writer counts as running until it has missed this many renewals.
constexpr int kMissedRenewalsMax = 3;

const absl::Status& StatusIn(const absl::Status& status) { return status; }
template <typename Value>
const absl::Status& StatusIn(const absl::StatusOr<Value>& result) {
  return result.status();
}

}  // namespace

bool IsLocationFull(const absl::Status& status) {
  return status.GetPayload(kFullPayload).has_value();
}

uint64_t LocationWatch::Begin() {
  MutexLock lock(mutex_);
  calls_[++last_call_] = clock_.Now();
  return last_call_;
}

void LocationWatch::End(uint64_t call) {
  MutexLock lock(mutex_);
  calls_.erase(call);
}

std::string LocationWatch::Trouble() const {
  MutexLock lock(mutex_);
  if (calls_.empty()) return "";
  const int64_t seconds =
      WaiterElapsed(calls_.begin()->second, clock_.Now()) / std::chrono::seconds(1);
  if (seconds < 1) return "";
  return absl::StrCat("the backup location ", name_, " has not answered for ", seconds, " s");
}

BackupLocation::BackupLocation(ObjectStore* store, LocationWatch& watch, JobStore& job_store,
                               Waits& waits, const Clock& clock, const Writer& writer)
    : store_(store),
      watch_(watch),
      job_store_(job_store),
      waits_(waits),
      clock_(clock),
      writer_(writer),
      marker_(absl::StrCat("clusters/", writer.formation)) {}

template <typename Result>
Result BackupLocation::Call(absl::FunctionRef<Result(ObjectStore&)> call) {
  if (waits_.is_interrupted()) return Waits::Stopping();
  if (store_ == nullptr) {
    return absl::UnavailableError(
        "the metadata leader has no backup location. Start every coordinator with "
        "--backup-location");
  }
  const uint64_t watched = watch_.Begin();
  Result result = call(*store_);
  watch_.End(watched);
  const absl::Status& status = StatusIn(result);
  if (status.ok() || absl::IsNotFound(status) || absl::IsOutOfRange(status)) return result;
  // A lack of file descriptors has the same code.
  const bool is_full =
      absl::IsResourceExhausted(status) && !absl::StrContains(status.message(), "open files");
  absl::Status error = absl::UnavailableError(
      absl::StrCat("the backup location ", watch_.name(),
                   is_full ? " is full: " : " is unavailable: ", status.message()));
  if (is_full) error.SetPayload(kFullPayload, absl::Cord());
  return error;
}

absl::StatusOr<bool> BackupLocation::Exists(const std::string& name) {
  const absl::Status read =
      Call<absl::Status>([&](ObjectStore& store) { return store.Get(name, 256).status(); });
  if (absl::IsNotFound(read)) return false;
  if (read.ok() || absl::IsOutOfRange(read)) return true;
  return read;
}

// An operator who changes the option means it, unless a running backup would be left behind.
absl::StatusOr<bool> BackupLocation::HasMarker() {
  const std::optional<v1::KnownLocation> known = job_store_.location();
  if (!known.has_value() || MUTANT("location-unchecked")) return false;
  ASSIGN_OR_RETURN(const bool exists, Exists(marker_));
  if (exists) return true;
  const auto records = [](const v1::Job& job) { return !job.captures().empty(); };
  if (known->name() != watch_.name() && job_store_.FindIf(records) == nullptr) return false;
  return absl::UnavailableError(
      absl::StrCat("the backup location ", watch_.name(), " lacks the file ", marker_,
                   ", which this cluster wrote to ", known->name(),
                   ". Check that it is mounted. If it was replaced on purpose, run `ringctl backup "
                   "accept-location`"));
}

std::string BackupLocation::TokenFile(uint64_t generation) const {
  return absl::StrCat(marker_, ".writer", generation == 0 ? "" : absl::StrCat(".", generation));
}

// Generations have no gaps, so doubling and then halving the step finds the last of many.
absl::Status BackupLocation::FindNewestGeneration() {
  const uint64_t known = generation_;
  uint64_t newest = known;
  bool is_doubling = true;
  for (uint64_t step = 1; step > 0; step = is_doubling ? step * 2 : step / 2) {
    ASSIGN_OR_RETURN(const bool exists, Exists(TokenFile(newest + step)));
    newest += exists ? step : 0;
    is_doubling &= exists;
  }
  if (newest != known) generation_ = newest;
  return absl::OkStatus();
}

absl::StatusOr<WriterToken> BackupLocation::ReadToken() {
  RETURN_IF_ERROR(FindNewestGeneration());
  const auto text = Call<absl::StatusOr<std::string>>(
      [&](ObjectStore& store) { return store.Get(TokenFile(generation_), kWriterTokenBytesMax); });
  if (absl::IsNotFound(text.status())) generation_ = 0;  // the location has been replaced
  if (absl::IsNotFound(text.status()) || absl::IsOutOfRange(text.status())) return WriterToken();
  RETURN_IF_ERROR(text.status());
  return DecodeWriterToken(*text);
}

// A bucket may refuse to replace an object, under a retention policy or a limit on its versions.
absl::Status BackupLocation::PutToken(const WriterToken& token) {
  const auto put_as = [&](uint64_t generation) {
    return Call<absl::Status>([&](ObjectStore& store) {
      return store.Put(TokenFile(generation), EncodeWriterToken(token));
    });
  };
  const uint64_t generation = generation_;
  absl::Status put = put_as(generation);
  if (!put.ok() && !MUTANT("token-needs-overwrite") &&
      Exists(TokenFile(generation)).value_or(false) && put_as(generation + 1).ok()) {
    put = absl::OkStatus();
  }
  if (absl::IsNotFound(put) || absl::IsOutOfRange(put)) put = absl::UnavailableError(put.message());
  MutexLock lock(mutex_);
  return token_put_ = put;
}

std::string BackupLocation::TokenTrouble() const {
  MutexLock lock(mutex_);
  if (token_put_.ok()) return "";
  return absl::StrCat("no backup is written, because the cluster cannot renew its token ",
                      TokenFile(generation_), ": ", token_put_.message());
}

// The token has a file of its own, because a renewal must not put the marker into an empty mount
// point.
absl::Status BackupLocation::WriteTokenAfter(const WriterToken& found,
                                             const std::string& location) {
  v1::KnownLocation known = job_store_.location().value_or(v1::KnownLocation());
  const WriterToken token{std::max(found.sequence, known.writer_sequence()) + 1, writer_.id,
                          writer_.term, clock_.WallMicros()};
  known.set_name(location);
  known.set_writer_sequence(token.sequence);
  known.set_writer(token.writer);
  const absl::Status committed = job_store_.Commit({.location = known}).status();
  if (absl::IsAborted(committed)) return absl::UnavailableError(committed.message());
  return committed.ok() ? PutToken(token) : committed;
}

bool BackupLocation::IsRenewed(const WriterToken& token) const {
  return std::chrono::microseconds(std::abs(clock_.WallMicros() - token.time_us)) <
         kMissedRenewalsMax * writer_.period;
}

// A clone's disk was copied before its process began, and knows the token of that moment. An
// original that still runs replaces that token within a period. No original runs in this process's
// own place, because the two would have the same addresses.
bool BackupLocation::MustWatch(const WriterToken& token) const {
  return token.sequence != 0 && PlaceOfWriter(token.writer) != PlaceOfWriter(writer_.id) &&
         IsRenewed(token) &&
         WaiterElapsed(writer_.process_began, clock_.Now()) < writer_.period * 5 / 4 &&
         !MUTANT("new-writer-does-not-watch");
}

// A recovery of the metadata may have lost this cluster's own last tokens. It skips many terms.
std::string BackupLocation::ObstacleOf(const WriterToken& token) const {
  const bool is_recovered = writer_.term > token.term + coordinator::kRecoveryMargin / 2;
  if (!token.IsUnknownTo(job_store_.location().value_or(v1::KnownLocation())) ||
      (is_recovered && !IsRenewed(token)) || MUTANT("location-has-two-writers")) {
    return MustWatch(token) ? std::string(kWatchingToken) : "";
  }
  return absl::StrCat(
      "No backup, trigger or replication runs, because another copy of this cluster has written to "
      "the backup location ",
      watch_.name(),
      ". If that copy will never run again, run `ringctl backup accept-location`. Otherwise give "
      "one of the two another --backup-location.");
}

// A copy could not notice a writer whose token stays the same, so a failed renewal is repeated.
absl::Status BackupLocation::CheckWriter() {
  std::string obstacle;
  if (TokenTrouble().empty()) {
    ASSIGN_OR_RETURN(const WriterToken token, ReadToken());
    obstacle = ObstacleOf(token);
  } else {
    ASSIGN_OR_RETURN(obstacle, RenewToken());
  }
  return obstacle.empty() ? absl::OkStatus() : absl::UnavailableError(obstacle);
}

absl::StatusOr<std::string> BackupLocation::RenewToken() {
  ASSIGN_OR_RETURN(const WriterToken token, ReadToken());
  if (std::string obstacle = ObstacleOf(token); !obstacle.empty()) return obstacle;
  ASSIGN_OR_RETURN(const bool has_marker, HasMarker());
  const std::optional<v1::KnownLocation> known = job_store_.location();
  if (has_marker && known.has_value() && !MUTANT("writer-token-stays"))
    RETURN_IF_ERROR(WriteTokenAfter(token, known->name()));
  return std::string();
}

absl::Status BackupLocation::Accept() {
  ASSIGN_OR_RETURN(const WriterToken token, ReadToken());
  const std::string obstacle = ObstacleOf(token);
  if (obstacle == kWatchingToken) return absl::UnavailableError(obstacle);
  if (!obstacle.empty() && IsRenewed(token)) {
    return absl::FailedPreconditionError(
        absl::StrCat("Another copy of this cluster is writing to the backup location ",
                     watch_.name(), ". Stop it, and try again after ",
                     kMissedRenewalsMax * writer_.period / std::chrono::seconds(1), " seconds"));
  }
  ASSIGN_OR_RETURN(const bool has_marker, Exists(marker_));
  const auto mark = [&](ObjectStore& store) { return store.Put(marker_, kMarkerText); };
  const absl::Status put = has_marker ? absl::OkStatus() : Call<absl::Status>(mark);
  if (!put.ok()) return absl::UnavailableError(put.message());
  return WriteTokenAfter(token, watch_.name());
}

absl::Status BackupLocation::CheckWritable() {
  RETURN_IF_ERROR(CheckWriter());
  ASSIGN_OR_RETURN(const bool has_marker, HasMarker());
  return has_marker ? absl::OkStatus() : Accept();
}

// The store may be swapped at any moment, so the object is looked up again after the marker.
absl::Status BackupLocation::Put(const std::string& name, absl::string_view content) {
  if (!MUTANT("location-unchecked")) RETURN_IF_ERROR(CheckWritable());
  const absl::Status put =
      Call<absl::Status>([&](ObjectStore& store) { return store.Put(name, content); });
  if (IsLocationFull(put)) return put;
  if (!put.ok()) return absl::UnavailableError(put.message());
  if (MUTANT("location-unchecked")) return absl::OkStatus();
  RETURN_IF_ERROR(Check());
  ASSIGN_OR_RETURN(const bool exists, Exists(name));
  if (exists) return Check();
  return absl::UnavailableError(absl::StrCat("the backup location ", watch_.name(), " lacks ", name,
                                             ", which was just written to it"));
}

absl::StatusOr<std::string> BackupLocation::Get(const std::string& name, uint64_t bytes_max) {
  const auto get = [&](ObjectStore& store) { return store.Get(name, bytes_max); };
  absl::StatusOr<std::string> bytes = Call<absl::StatusOr<std::string>>(get);
  if (!absl::IsNotFound(bytes.status())) return bytes;
  RETURN_IF_ERROR(Check());
  bytes = Call<absl::StatusOr<std::string>>(get);
  if (absl::IsNotFound(bytes.status())) RETURN_IF_ERROR(Check());
  return bytes;
}

absl::StatusOr<std::vector<std::string>> BackupLocation::List(const std::string& folder) {
  using Names = absl::StatusOr<std::vector<std::string>>;
  const auto list = [&](ObjectStore& store) { return store.List(folder); };
  RETURN_IF_ERROR(Check());
  Names names = Call<Names>(list);
  if (!names.ok()) return absl::UnavailableError(names.status().message());
  RETURN_IF_ERROR(Check());
  return names;
}

// Only a deletion can make room for the token in a full location.
absl::Status BackupLocation::Delete(const std::string& name) {
  if (absl::Status may = CheckWriter(); !may.ok() && !IsLocationFull(may)) return may;
  return Call<absl::Status>([&](ObjectStore& store) { return store.Delete(name); });
}

}  // namespace ringleader::backup

// BackupLocation is the object store of the backups, checked against a marker that this cluster has
// put there. An empty mount point or another bucket lacks the marker. It then counts as
// unavailable, so that no file is written to it and no backup is taken for lost. It also
// refuses every change while its token names a copy of this cluster as its writer, or cannot be
// renewed.
//
// NOT_FOUND and OUT_OF_RANGE pass through. Every other error is UNAVAILABLE and names the location.
// Thread-safe. Methods block.
#ifndef RINGLEADER_JOBS_BACKUP_BACKUP_LOCATION_H_
#define RINGLEADER_JOBS_BACKUP_BACKUP_LOCATION_H_

#include <atomic>
#include <map>
#include <string>
#include <vector>

#include "common/object_store/object_store.h"
#include "jobs/backup/writer_token.h"
#include "jobs/steps/job_store.h"

namespace ringleader::backup {

// LocationWatch notices calls of the object store that do not return. Thread-safe.
class LocationWatch {
 public:
  LocationWatch(std::string name, const Clock& clock) : name_(std::move(name)), clock_(clock) {}

  const std::string& name() const { return name_; }
  uint64_t Begin();
  void End(uint64_t call);
  // Returns a sentence if a call has been waiting for a second or more, or else an empty string.
  std::string Trouble() const;

 private:
  const std::string name_;
  const Clock& clock_;
  mutable Mutex mutex_;
  uint64_t last_call_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<uint64_t, Instant> calls_ ABSL_GUARDED_BY(mutex_);
};

// Returns true if an UNAVAILABLE error of BackupLocation means that it has no space left.
bool IsLocationFull(const absl::Status& status);

// Stops the jobs of a process that may be the clone of a running one, until that would have renewed
// its token.
inline constexpr absl::string_view kWatchingToken =
    "backups, triggers and replication start in a few seconds, because this new process first "
    "checks that no copy of the cluster uses the backup location";

class BackupLocation : public ObjectStore {
 public:
  // The writer of one term.
  struct Writer {
    uint64_t formation = 0;
    uint64_t term = 0;
    uint64_t id = 0;     // from NewWriterId
    Duration period{0};  // of its renewals
    Instant process_began = {};
  };

  // `store` is null if no location is configured.
  BackupLocation(ObjectStore* store, LocationWatch& watch, JobStore& job_store, Waits& waits,
                 const Clock& clock, const Writer& writer);

  absl::Status Put(const std::string& name, absl::string_view content) override;
  absl::StatusOr<std::string> Get(const std::string& name, uint64_t bytes_max) override;
  absl::StatusOr<std::vector<std::string>> List(const std::string& folder) override;
  absl::Status Delete(const std::string& name) override;

  // Succeeds if the store answers and is the one that this cluster has used, if it has used one.
  absl::Status Check() { return HasMarker().status(); }
  // Succeeds if the store can be written too.
  absl::Status CheckWritable();
  // Makes the store this cluster's location, whatever it holds. Returns FAILED_PRECONDITION while a
  // copy of this cluster keeps renewing its token.
  absl::Status Accept();
  // Writes a new token, if this cluster uses the location. Returns why no job may run if another
  // writer has it, kWatchingToken if that is not known yet, and otherwise an empty string.
  absl::StatusOr<std::string> RenewToken();
  // Returns a sentence if the last attempt to write the token has failed, or else an empty string.
  std::string TokenTrouble() const;

 private:
  template <typename Result>
  Result Call(absl::FunctionRef<Result(ObjectStore&)> call);
  absl::StatusOr<bool> Exists(const std::string& name);
  // Returns false if the store may become the location without an operator's command.
  absl::StatusOr<bool> HasMarker();
  std::string TokenFile(uint64_t generation) const;
  absl::Status FindNewestGeneration();
  absl::StatusOr<WriterToken> ReadToken();
  absl::Status PutToken(const WriterToken& token);
  absl::Status WriteTokenAfter(const WriterToken& found, const std::string& location);
  bool IsRenewed(const WriterToken& token) const;
  bool MustWatch(const WriterToken& token) const;
  // Returns an empty string if this cluster may write to a location with this token.
  std::string ObstacleOf(const WriterToken& token) const;
  absl::Status CheckWriter();

  ObjectStore* const store_;
  LocationWatch& watch_;
  JobStore& job_store_;
  Waits& waits_;
  const Clock& clock_;
  const Writer writer_;
  const std::string marker_;
  std::atomic<uint64_t> generation_ = 0;  // of the token's newest file that has been seen
  mutable Mutex mutex_;
  absl::Status token_put_ ABSL_GUARDED_BY(mutex_);  // the outcome of the last attempt
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_BACKUP_LOCATION_H_

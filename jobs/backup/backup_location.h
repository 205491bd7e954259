// BackupLocation is the object store of the backups, checked against a marker that this cluster has
// put there. An empty mount point or another bucket lacks the marker. It then counts as
// unavailable, so that no file is written to it and no backup is taken for lost.
//
// NOT_FOUND and OUT_OF_RANGE pass through. Every other error is UNAVAILABLE and names the location.
// Thread-safe. Methods block.
#ifndef RINGLEADER_JOBS_BACKUP_BACKUP_LOCATION_H_
#define RINGLEADER_JOBS_BACKUP_BACKUP_LOCATION_H_

#include <map>
#include <string>
#include <vector>

#include "common/object_store/object_store.h"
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

class BackupLocation : public ObjectStore {
 public:
  // `store` is null if no location is configured.
  BackupLocation(ObjectStore* store, LocationWatch& watch, JobStore& job_store, Waits& waits,
                 uint64_t formation);

  absl::Status Put(const std::string& name, absl::string_view content) override;
  absl::StatusOr<std::string> Get(const std::string& name, uint64_t bytes_max) override;
  absl::StatusOr<std::vector<std::string>> List(const std::string& folder) override;
  absl::Status Delete(const std::string& name) override;

  // Succeeds if the store answers and is the one that this cluster has used, if it has used one.
  absl::Status Check() { return HasMarker().status(); }
  // Succeeds if the store can be written too.
  absl::Status CheckWritable();
  // Makes the store this cluster's location, whatever it holds.
  absl::Status Accept();

 private:
  template <typename Result>
  Result Call(absl::FunctionRef<Result(ObjectStore&)> call);
  absl::StatusOr<bool> Exists(const std::string& name);
  // Returns false if the store may become the location without an operator's command.
  absl::StatusOr<bool> HasMarker();

  ObjectStore* const store_;
  LocationWatch& watch_;
  JobStore& job_store_;
  Waits& waits_;
  const std::string marker_;
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_BACKUP_LOCATION_H_

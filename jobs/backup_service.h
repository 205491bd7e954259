// BackupService is the job runner. It runs the jobs while its coordinator is the metadata leader,
// and answers the Cluster service's calls on backups and jobs (jobs/runner.md). It reaches
// tables through a router of its own, as any client does.
//
// Threads: public methods may be called on any thread, and only Stop blocks. Four threads of its
// own block: one for each lane, one for the calls that use the backup location, and one for the
// other calls. A location that hangs therefore hides no job and no alarm.
#ifndef RINGLEADER_JOBS_BACKUP_SERVICE_H_
#define RINGLEADER_JOBS_BACKUP_SERVICE_H_

#include <array>
#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "client/routing/map_watcher.h"
#include "common/metrics/metrics.h"
#include "jobs/calls/calls.h"
#include "jobs/job_session.h"

namespace ringleader::backup {

struct BackupOptions {
  std::vector<std::string> coordinators;
  std::string location = {};     // names the store in messages
  ObjectStore* store = nullptr;  // outlives the service; null: no location is configured
  AwsClient* s3 = nullptr;       // outlives the service; null: no S3 server is configured
  BackupFiles::ReadKeys read_keys = nullptr;
  std::function<bool(const access::v1::Record&)> opens_secret = [](const access::v1::Record&) {
    return false;
  };
  JobLimits limits = {};
};

class BackupService {
 public:
  using Done = std::function<void(const BackupResponse&)>;

  // `metadata` must outlive the object.
  BackupService(BackupOptions options, MetadataPort& metadata, Network& network, Threads& threads,
                Clock& clock, Random random);
  ~BackupService() { Stop(); }
  BackupService(const BackupService&) = delete;
  BackupService& operator=(const BackupService&) = delete;

  // Starts, restarts or ends the work when the leadership or the cluster version changes.
  void SetFence(Fence fence);
  void Call(const std::string& method, BackupRequest request, Done done);
  // Ends the current steps. Later calls are dropped.
  void Stop();

  // Returns a bounded number of alarms. Only the metadata leader has any.
  std::vector<std::string> Warnings() const;
  void Collect(MetricSink& sink) const;

 private:
  struct Lane {
    std::unique_ptr<Executor> executor;
    bool loads = false;
    std::atomic<bool> is_woken = false;
    TimerId timer = 0;  // belongs to the executor
  };

  void WakeLanes();
  void RunLane(Lane& lane);
  // Returns null if this coordinator does not lead, or the session is not open yet.
  std::shared_ptr<JobSession> CurrentSession() const;
  void OpenSession();
  CallResult Answer(CallResult (*handler)(const BackupCall&), const BackupRequest& request,
                    uint64_t random);
  std::vector<std::string> AllAlarms() const;

  const BackupOptions options_;
  Clock& clock_;
  const std::unique_ptr<Executor> routing_;
  std::array<Lane, 2> lanes_;
  const std::unique_ptr<Executor> location_calls_;
  const std::unique_ptr<Executor> job_calls_;
  client::Router router_;
  const std::shared_ptr<client::MapWatcher> watcher_;
  Waits waits_{*routing_};
  BlockingRouter blocking_{router_, waits_};
  LocationWatch watch_{options_.location, clock_};
  StripedCounter failures_;
  const RunnerParts parts_;
  std::atomic<int> waiting_calls_ = 0;

  mutable Mutex mutex_;
  Random random_ ABSL_GUARDED_BY(mutex_);
  Fence fence_ ABSL_GUARDED_BY(mutex_);
  Instant fence_set_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<JobSession> session_ ABSL_GUARDED_BY(mutex_);
  std::string open_error_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_SERVICE_H_

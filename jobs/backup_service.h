// BackupService answers the backup calls of the Cluster service and runs backups and restores while
// its coordinator is the metadata leader (docs/internals/backup.md). It reaches tables through a
// router of its own, as any client does.
//
// Threads: public methods may be called on any thread. One thread of its own executes the calls and
// the steps of all jobs in turn, so a call may wait for a step.
#ifndef RINGLEADER_JOBS_BACKUP_SERVICE_H_
#define RINGLEADER_JOBS_BACKUP_SERVICE_H_

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/routing/map_watcher.h"
#include "common/metrics/counters.h"
#include "common/metrics/metrics.h"
#include "jobs/transfer/restore_jobs.h"

namespace ringleader::backup {

struct BackupOptions {
  std::vector<std::string> coordinators;
  ObjectStore* store = nullptr;  // outlives the service; null: no location is configured
  AwsClient* s3 = nullptr;       // outlives the service; null: no S3 server is configured
  BackupFiles::ReadKeys read_keys = nullptr;
  // Returns the term in which this coordinator leads, or 0. It may block.
  std::function<uint64_t()> leading_term;
};

class BackupService {
 public:
  using Done = std::function<void(const coordinator::v1::BackupResponse&)>;

  BackupService(BackupOptions options, Network& network, Threads& threads, Clock& clock,
                Random random);
  ~BackupService() { Stop(); }
  BackupService(const BackupService&) = delete;
  BackupService& operator=(const BackupService&) = delete;

  void Call(std::string method, coordinator::v1::BackupRequest request, Done done);
  // Ends the current step. Later calls are dropped.
  void Stop();
  void Collect(MetricSink& sink) const;

 private:
  struct Jobs {
    uint64_t term = 0;
    BackupJobs backups;
    RestoreJobs restores;
  };

  absl::Status PrepareJobs();
  void Tick();
  void ScheduleTick(Duration delay);
  absl::StatusOr<coordinator::v1::BackupResponse> Answer(
      const std::string& method, const coordinator::v1::BackupRequest& request);
  absl::StatusOr<coordinator::v1::BackupResponse> Verify(
      const coordinator::v1::BackupRequest& request);
  absl::StatusOr<coordinator::v1::BackupResponse> Restore(
      const coordinator::v1::BackupRequest& request);
  absl::StatusOr<coordinator::v1::BackupResponse> AnswerTransfer(
      const std::string& method, const coordinator::v1::Transfer& request);

  const BackupOptions options_;
  Clock& clock_;
  Random random_;
  const std::unique_ptr<Executor> routing_;
  const std::unique_ptr<Executor> worker_;
  client::Router router_;
  client::Admin admin_;
  const std::shared_ptr<client::MapWatcher> watcher_;
  BlockingRouter blocking_{router_, *routing_};
  CatalogClient catalog_{admin_, *routing_, blocking_};
  std::optional<BackupFiles> files_;
  std::optional<Jobs> jobs_;  // while this coordinator leads
  TimerId tick_ = 0;
  std::atomic<bool> is_stopped_ = false;
  std::atomic<int> waiting_calls_ = 0;
  std::atomic<double> lag_seconds_ = 0;
  StripedCounter failures_;
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_SERVICE_H_

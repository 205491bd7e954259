// JobHost connects the job runner to a running coordinator, and owns the object stores. It lists
// the kinds of job.
#ifndef RINGLEADER_COORDINATOR_JOB_HOST_H_
#define RINGLEADER_COORDINATOR_JOB_HOST_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/coordinator.h"
#include "jobs/backup_service.h"
#include "jobs/regions/region_service.h"
#include "jobs/triggers/trigger_service.h"

namespace ringleader::coordinator {

// The places outside the cluster that the operator has configured. The first two may be null.
struct JobStores {
  std::unique_ptr<AwsClient> s3;
  std::shared_ptr<ObjectStore> backups;
  std::string location;
  // Files with keys that only decrypt backups.
  std::vector<std::string> key_files;
  std::shared_ptr<triggers::TriggerTargets> trigger_targets;
  regions::RegionOptions regions;
  backup::JobLimits limits;
  uint32_t place = 0;  // BackupOptions::place
};

class JobHost {
 public:
  // `master_keys` is the path of the key file, or empty. The references must outlive the object.
  JobHost(Coordinator& coordinator, JobStores stores, const std::string& master_keys,
          std::vector<std::string> addresses, Network& network, Threads& threads = SystemThreads(),
          Clock& clock = SystemClock(), Random random = Random(SystemEntropy()));
  ~JobHost();
  JobHost(const JobHost&) = delete;
  JobHost& operator=(const JobHost&) = delete;

  // Returns `host` with the metrics of the jobs and the warnings added.
  AdminHost WithMetrics(AdminHost host) const;

 private:
  struct Link;

  Coordinator& coordinator_;
  const JobStores stores_;
  const std::shared_ptr<jobs::MetadataPort> port_;
  jobs::Runner runner_;
  const std::shared_ptr<Link> link_;
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_JOB_HOST_H_

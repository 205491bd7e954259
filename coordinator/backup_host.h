// BackupHost connects a BackupService to a running coordinator, and owns its object store.
#ifndef RINGLEADER_COORDINATOR_BACKUP_HOST_H_
#define RINGLEADER_COORDINATOR_BACKUP_HOST_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "coordinator/backup/backup_service.h"
#include "coordinator/coordinator.h"

namespace ringleader::backup {

class BackupHost {
 public:
  // `store` may be null. `master_keys` is the path of the key file, or empty. `coordinator` and
  // `network` must outlive the object.
  BackupHost(coordinator::Coordinator& coordinator, std::unique_ptr<ObjectStore> store,
             const std::string& master_keys, std::vector<std::string> addresses, Network& network);
  ~BackupHost();
  BackupHost(const BackupHost&) = delete;
  BackupHost& operator=(const BackupHost&) = delete;

  // Returns `host` with the metrics of backups added.
  AdminHost WithMetrics(AdminHost host) const;

 private:
  coordinator::Coordinator& coordinator_;
  const std::unique_ptr<ObjectStore> store_;
  BackupService service_;
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_COORDINATOR_BACKUP_HOST_H_

// Tells the backup calls of the Cluster service from its other methods. Thread-safe.
#ifndef RINGLEADER_COORDINATOR_METADATA_BACKUP_METHODS_H_
#define RINGLEADER_COORDINATOR_METADATA_BACKUP_METHODS_H_

#include <string>

#include "absl/strings/string_view.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"

namespace ringleader::coordinator {

// Returns true if the method takes a BackupRequest.
inline bool IsBackupMethod(absl::string_view method) {
  const auto* service = v1::BackupRequest::descriptor()->file()->FindServiceByName("Cluster");
  const auto* found = service->FindMethodByName(std::string(method));
  return found != nullptr && found->input_type() == v1::BackupRequest::descriptor();
}

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_METADATA_BACKUP_METHODS_H_

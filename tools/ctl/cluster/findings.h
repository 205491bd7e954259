// The checks of `ringctl doctor`. A pure function of what the cluster has reported.
#ifndef RINGLEADER_CTL_CLUSTER_FINDINGS_H_
#define RINGLEADER_CTL_CLUSTER_FINDINGS_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "ringleader/coordinator/v1/inspection.pb.h"

namespace ringleader::ctl {

struct Examination {
  coordinator::v1::StatusResponse status;
  absl::StatusOr<coordinator::v1::InspectResponse> reports;  // with metrics
  absl::StatusOr<coordinator::v1::BackupResponse> backups;
  std::vector<coordinator::v1::Partition> partitions;
  int64_t now_s = 0;  // since 1970
};

struct Finding {
  bool is_problem = false;  // otherwise it is a warning
  std::string check;
  std::string text;  // it ends with the next step
};

// Returns the problems first.
std::vector<Finding> Diagnose(const Examination& examination);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_CLUSTER_FINDINGS_H_

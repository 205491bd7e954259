// The job record that holds the name of the cluster's region. Only RegionService writes it.
#ifndef RINGLEADER_JOBS_RUNNER_REGION_NAME_H_
#define RINGLEADER_JOBS_RUNNER_REGION_NAME_H_

namespace ringleader::backup {

inline constexpr const char* kRegionNameKey = "region/name";

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_RUNNER_REGION_NAME_H_

// Below cluster version 7 the metadata has no job records. The jobs are then implied by the tables
// and the manifests, and each leader derives their records from those. The first leader at version
// 7 does so for the last time, and stores them.
#ifndef RINGLEADER_JOBS_ADOPTION_H_
#define RINGLEADER_JOBS_ADOPTION_H_

#include "jobs/backup/job_context.h"

namespace ringleader::backup {

// Adds the missing records. Repeating it is harmless. Blocks.
absl::Status AdoptJobs(const JobContext& context, bool has_location);

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_ADOPTION_H_

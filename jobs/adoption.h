// Below cluster version 7 the metadata has no job records. The first leader after such a cluster
// has opened derives them from the tables and the manifests.
#ifndef RINGLEADER_JOBS_ADOPTION_H_
#define RINGLEADER_JOBS_ADOPTION_H_

#include "jobs/backup/job_context.h"

namespace ringleader::backup {

// Returns true if a table of the view is being restored or captured. The view has all tables.
bool ImpliesJobs(const JobContext& context, const ClusterView& view);
// Returns the records of those jobs.
absl::StatusOr<JobStoreChange> AdoptJobs(const JobContext& context, const ClusterView& view);

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_ADOPTION_H_

// RestoreJobs restores backups into new tables during one term of metadata leadership. A table
// stays CREATING, and holds its job, until all items are loaded. A restore that another leader
// began, or whose writes have an unknown outcome, starts again in a new table, so that no late
// write can reach a table that serves. A restore that cannot succeed deletes its table.
//
// Threads: the backup service's own. Methods block.
#ifndef RINGLEADER_JOBS_TRANSFER_RESTORE_JOBS_H_
#define RINGLEADER_JOBS_TRANSFER_RESTORE_JOBS_H_

#include <map>
#include <memory>
#include <set>
#include <string>

#include "jobs/backup/backup_jobs.h"
#include "jobs/backup/loader.h"
#include "jobs/transfer/transfers.h"

namespace ringleader::backup {

class RestoreJobs {
 public:
  RestoreJobs(const JobContext& context, AwsClient* s3)
      : context_(context), transfers_(context, s3) {}

  // Creates the target table and returns it.
  absl::StatusOr<CatalogClient::Table> Start(const coordinator::v1::BackupRequest& request,
                                             const v1::Manifest& manifest);
  // Starts an import, or with the continuous backup that holds the table an export.
  absl::StatusOr<Transfers::Transfer> StartTransfer(Transfers::Transfer transfer,
                                                    const v1::Manifest* source);
  Transfers& transfers() { return transfers_; }
  // Returns the target table and the progress, or the reason why its latest restore has failed.
  absl::StatusOr<coordinator::v1::BackupResponse> Describe(const std::string& target);
  // Advances each restore by one step. Returns true if more work is ready.
  bool Advance();
  bool is_idle() const { return jobs_.empty(); }
  bool Reads(const std::string& backup) const;

 private:
  struct Job {
    CatalogClient::Table table;
    v1::RestoreJob spec;
    std::unique_ptr<Loader> loader = nullptr;
    bool starts_again = false;
    bool is_deleted = false;  // its table is given up, and the new one is not created yet
    bool is_over = false;
  };

  absl::StatusOr<CatalogClient::Table> CreateTarget(
      const coordinator::v1::CreateTableRequest& create);
  void AdoptOrphans();
  absl::StatusOr<bool> MoveData(Job& job);
  absl::Status Step(Job& job);
  absl::Status StartAgain(Job& job);
  absl::Status Activate(Job& job);

  const JobContext context_;
  Transfers transfers_;
  std::map<std::string, Job> jobs_;  // by target
  std::set<uint64_t> ended_;         // tables that the map may still show as being restored
  std::map<std::string, std::string> failures_;  // by target; only the latest few
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_TRANSFER_RESTORE_JOBS_H_

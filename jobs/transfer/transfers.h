// Transfers keeps the records of imports and exports in the backup location, and moves their data.
// RestoreJobs owns their tables: an import is a restore from a bucket, and an export is a restore
// into a temporary table that is then written out.
//
// Threads: the backup service's own. Methods block.
#ifndef RINGLEADER_JOBS_TRANSFER_TRANSFERS_H_
#define RINGLEADER_JOBS_TRANSFER_TRANSFERS_H_

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "jobs/backup/backup_jobs.h"
#include "jobs/transfer/table_export.h"
#include "jobs/transfer/table_import.h"

namespace ringleader::backup {

class Transfers {
 public:
  using Transfer = coordinator::v1::Transfer;

  // `s3` may be null, and otherwise outlives the object.
  Transfers(JobContext context, AwsClient* s3) : context_(std::move(context)), s3_(s3) {}

  // Returns the name of the table that the transfer loads.
  static std::string TableOf(const Transfer& transfer);

  // Checks a request. Returns the transfer that an earlier one with the same token has started, if
  // any.
  absl::StatusOr<std::optional<Transfer>> CheckRequest(const Transfer& request);
  // Gives the transfer an id and stores it.
  absl::Status Record(Transfer& transfer);
  absl::StatusOr<Transfer> Describe(const std::string& id, bool imports);
  absl::StatusOr<std::vector<Transfer>> List(bool imports);

  // Moves a part of the data into or out of `table`, with the results of Loader::Step. Starts from
  // the beginning if the table is another one than before.
  absl::StatusOr<bool> Step(const std::string& id, const CatalogClient::Table& table);
  // Forgets the work, and records `failure` unless it is empty.
  void End(const std::string& id, absl::string_view failure);

 private:
  struct Work {
    Transfer transfer;
    uint64_t table = 0;
    std::optional<TableImport> importer;
    std::optional<TableExport> exporter;
  };

  JobContext context_;
  AwsClient* const s3_;
  std::map<std::string, Work> work_;
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_TRANSFER_TRANSFERS_H_

// TableExport writes a table that no longer changes to a bucket, in the layout of DynamoDB's full
// exports. The name and the content of each data file depend only on the table, so a deposed leader
// writes nothing that its successor does not. Methods block.
#ifndef RINGLEADER_JOBS_TRANSFER_TABLE_EXPORT_H_
#define RINGLEADER_JOBS_TRANSFER_TABLE_EXPORT_H_

#include <string>

#include "common/env/clock.h"
#include "common/object_store/s3_bucket.h"
#include "jobs/runner/blocking_router.h"

namespace ringleader::backup {

class TableExport {
 public:
  TableExport(BlockingRouter& router, AwsClient& s3, Clock& clock, uint64_t table,
              coordinator::v1::Transfer transfer);

  // Returns the transfer with the counts so far.
  const coordinator::v1::Transfer& transfer() const { return transfer_; }

  // Writes one data file, or the manifests, after which it returns true. After DATA_LOSS the export
  // cannot continue; after another error the step can be repeated.
  absl::StatusOr<bool> Step();

 private:
  // Appends lines until they reach the size of a file. Returns the key after which the scan goes
  // on.
  absl::StatusOr<std::string> ReadLines(std::string& lines, uint64_t& items);
  absl::Status WriteDataFile();
  absl::Status WriteManifests();
  absl::Status RemoveEarlierFiles();

  BlockingRouter& router_;
  Clock& clock_;
  const uint64_t table_;
  coordinator::v1::Transfer transfer_;
  const std::string folder_;  // ends with '/'
  S3Bucket bucket_;
  std::string scanned_to_;
  int files_ = 0;
  bool is_scanned_ = false;
  std::string file_lines_;  // the content of manifest-files.json
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_TRANSFER_TABLE_EXPORT_H_

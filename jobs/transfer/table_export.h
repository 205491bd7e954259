// TableExport writes a table that no longer changes to a bucket, in the layout of DynamoDB's full
// exports. Methods block.
#ifndef RINGLEADER_JOBS_TRANSFER_TABLE_EXPORT_H_
#define RINGLEADER_JOBS_TRANSFER_TABLE_EXPORT_H_

#include <string>

#include "common/env/clock.h"
#include "common/object_store/s3_bucket.h"
#include "jobs/runner/blocking_router.h"

namespace ringleader::backup {

class TableExport {
 public:
  // Counts in `transfer`, which must outlive the object.
  TableExport(BlockingRouter& router, AwsClient& s3, Clock& clock, uint64_t table,
              coordinator::v1::Transfer& transfer);

  // Writes one data file, or the manifests, after which it returns true. After DATA_LOSS the export
  // cannot continue; after another error the step can be repeated.
  absl::StatusOr<bool> Step();

 private:
  absl::Status WriteDataFile();
  absl::Status WriteManifests();
  absl::Status RemoveEarlierFiles();

  BlockingRouter& router_;
  Clock& clock_;
  const uint64_t table_;
  coordinator::v1::Transfer& transfer_;
  const std::string folder_;  // ends with '/'
  S3Bucket bucket_;
  std::string scanned_to_;
  int files_ = 0;
  bool is_scanned_ = false;
  std::string file_lines_;  // the content of manifest-files.json
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_TRANSFER_TABLE_EXPORT_H_

// TableExport writes the files of an export and their manifests to a bucket, in DynamoDB's layout.
// A deposed leader writes no data file that its successor does not. Methods block.
#ifndef RINGLEADER_JOBS_TRANSFER_TABLE_EXPORT_H_
#define RINGLEADER_JOBS_TRANSFER_TABLE_EXPORT_H_

#include <string>

#include "common/env/clock.h"
#include "common/object_store/s3_bucket.h"
#include "jobs/transfer/export_files.h"

namespace ringleader::backup {

class TableExport {
 public:
  TableExport(std::unique_ptr<ExportFiles> source, AwsClient& s3, Clock& clock,
              coordinator::v1::Transfer transfer, const std::string& region);

  // Returns the transfer with the counts so far.
  const coordinator::v1::Transfer& transfer() const { return transfer_; }

  // Goes on with the data files, or writes the manifests, after which it returns true. After
  // DATA_LOSS the export cannot continue; after another error the step can be repeated.
  absl::StatusOr<bool> Step();

 private:
  absl::Status WriteDataFile();
  absl::Status WriteManifests();
  absl::Status RemoveEarlierFiles();

  const std::unique_ptr<ExportFiles> source_;
  Clock& clock_;
  coordinator::v1::Transfer transfer_;
  const std::string region_;  // of the ARNs in the manifest
  const std::string folder_;  // ends with '/'
  S3Bucket bucket_;
  std::optional<ExportFiles::File> pending_;
  bool has_begun_ = false;
  int files_ = 0;
  bool is_scanned_ = false;
  std::string file_lines_;  // the content of manifest-files.json
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_TRANSFER_TABLE_EXPORT_H_

// TableImport writes the items of all objects under a prefix of a bucket into an empty table. A
// record that is not a valid item is counted and skipped. Methods block.
#ifndef RINGLEADER_JOBS_TRANSFER_TABLE_IMPORT_H_
#define RINGLEADER_JOBS_TRANSFER_TABLE_IMPORT_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/object_store/s3_bucket.h"
#include "jobs/records/record_reader.h"
#include "jobs/runner/blocking_router.h"

namespace ringleader::backup {

class TableImport {
 public:
  // Counts in `transfer`, which must outlive the object.
  TableImport(BlockingRouter& router, AwsClient& s3, const coordinator::v1::Table& table,
              coordinator::v1::Transfer& transfer);

  // Has the results of Loader::Step.
  absl::StatusOr<bool> Step();

 private:
  absl::Status OpenNextObject();
  absl::Status ReadBatch();
  void Skip(uint64_t line, absl::string_view why);

  BlockingRouter& router_;
  S3Bucket bucket_;
  const uint64_t table_;
  coordinator::v1::Transfer& transfer_;
  records::ReadOptions options_;
  std::optional<std::vector<std::string>> objects_;
  size_t next_object_ = 0;
  std::unique_ptr<records::RecordReader> reader_;
  std::vector<data::v1::Request> writes_;  // of the current object
  std::vector<uint64_t> lines_;            // of each write
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_TRANSFER_TABLE_IMPORT_H_

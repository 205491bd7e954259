// TableImport writes the items of all objects under a prefix of a bucket into an empty table. A
// record that is not a valid item is counted and skipped. Its position is an object and a number of
// records, from which it reads again after an error of the bucket. Methods block.
#ifndef RINGLEADER_JOBS_TRANSFER_TABLE_IMPORT_H_
#define RINGLEADER_JOBS_TRANSFER_TABLE_IMPORT_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/object_store/s3_bucket.h"
#include "jobs/backup/loader.h"
#include "jobs/formats/record_reader.h"

namespace ringleader::backup {

class TableImport : public LoadSource {
 public:
  // Resumes from the position in the job's record.
  TableImport(BlockingRouter& router, AwsClient& s3, const v1::Job& job);

  absl::StatusOr<bool> Step(const LoadTarget& target) override;
  void Save(v1::Job& job) const override;
  double progress() const override;

 private:
  // Records that are read and not yet counted.
  struct Batch {
    std::vector<data::v1::Request> writes;
    std::vector<uint64_t> lines;                            // of each write
    std::vector<std::pair<uint64_t, std::string>> refused;  // line and cause
    size_t replaced = 0;  // records whose key a later one of the batch has too
    bool ends_object = false;
  };

  absl::Status ListObjects();
  absl::Status OpenObject();
  absl::StatusOr<Batch> ReadBatch();
  void Count(const Batch& batch, const std::vector<data::v1::Response>& responses);
  void Skip(uint64_t line, absl::string_view why);

  BlockingRouter& router_;
  S3Bucket bucket_;
  coordinator::v1::Transfer transfer_;
  records::ReadOptions options_;
  std::string object_;    // the current one; empty before the listing
  uint64_t records_ = 0;  // of it that are counted
  std::string etag_;      // its version
  std::optional<std::vector<std::string>> objects_;
  size_t next_object_ = 0;
  std::unique_ptr<records::RecordReader> reader_;
  uint64_t read_records_ = 0;
  uint64_t read_bytes_ = 0;
  std::optional<Batch> batch_;
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_TRANSFER_TABLE_IMPORT_H_

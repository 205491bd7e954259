// S3Bucket is the objects under one prefix of a bucket on an S3-compatible server, which is
// addressed in path style. Methods block. Thread-safe.
#ifndef RINGLEADER_COMMON_OBJECT_STORE_S3_BUCKET_H_
#define RINGLEADER_COMMON_OBJECT_STORE_S3_BUCKET_H_

#include <string>
#include <utility>
#include <vector>

#include "common/object_store/aws_client.h"
#include "common/object_store/object_store.h"

namespace ringleader {

class S3Bucket : public ObjectStore {
 public:
  // Returns INVALID_ARGUMENT unless `bucket` is a bucket's name and `prefix` stays inside the
  // bucket.
  static absl::Status Validate(absl::string_view bucket, absl::string_view prefix);

  // `prefix` is put before every name as it is. `client` must outlive the object.
  S3Bucket(AwsClient& client, std::string bucket, std::string prefix)
      : client_(client), bucket_(std::move(bucket)), prefix_(std::move(prefix)) {}

  absl::Status Put(const std::string& name, absl::string_view content) override;
  absl::StatusOr<std::string> Get(const std::string& name, uint64_t bytes_max) override;
  absl::StatusOr<std::vector<std::string>> List(const std::string& folder) override;
  absl::Status Delete(const std::string& name) override;

  // Returns fewer bytes at the end of the object, and none after it.
  absl::StatusOr<std::string> GetRange(const std::string& name, uint64_t offset, uint64_t size);
  // Returns the sorted names of all objects that begin with `start`.
  absl::StatusOr<std::vector<std::string>> ListAll(const std::string& start);

 private:
  absl::StatusOr<std::string> Send(const std::string& name, AwsRequest request);
  absl::StatusOr<std::vector<std::string>> ListKeys(const std::string& start, bool stops_at_slash);

  AwsClient& client_;
  const std::string bucket_;
  const std::string prefix_;
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_OBJECT_STORE_S3_BUCKET_H_

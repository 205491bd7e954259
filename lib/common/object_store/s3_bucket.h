// S3Bucket is the objects under one prefix of a bucket on an S3-compatible server, which is
// addressed in path style. Methods block. Thread-safe.
//
// Every error names the object and the cause:
//   NOT_FOUND            The server reports that the key is absent.
//   UNAVAILABLE          The cause may pass: the network, a stall, throttling, a malformed answer.
//   PERMISSION_DENIED    An operator has to act: refused keys, a missing bucket, another region.
//   FAILED_PRECONDITION  The object has changed between two ranges.
//   OUT_OF_RANGE         The object or the listing exceeds its limit.
#ifndef RINGLEADER_COMMON_OBJECT_STORE_S3_BUCKET_H_
#define RINGLEADER_COMMON_OBJECT_STORE_S3_BUCKET_H_

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "common/aws/aws_client.h"
#include "common/object_store/object_store.h"

namespace ringleader {

// The demands that requests make of a bucket. An empty member makes none.
struct S3Protection {
  std::string owner = {};       // the account that must own the bucket
  std::string encryption = {};  // of new objects: AES256 or aws:kms
  std::string kms_key = {};

  // Returns INVALID_ARGUMENT for a malformed member.
  absl::Status Validate() const;
  bool operator==(const S3Protection&) const = default;
};

class S3Bucket : public ObjectStore {
 public:
  // Returns INVALID_ARGUMENT unless `bucket` is a bucket's name and `prefix` stays inside the
  // bucket.
  static absl::Status Validate(absl::string_view bucket, absl::string_view prefix);

  // `prefix` is put before every name as it is. `client` must outlive the object.
  S3Bucket(AwsClient& client, std::string bucket, std::string prefix, S3Protection protection = {})
      : client_(client),
        bucket_(std::move(bucket)),
        prefix_(std::move(prefix)),
        protection_(std::move(protection)) {}

  absl::Status Put(const std::string& name, absl::string_view content) override;
  absl::StatusOr<std::string> Get(const std::string& name, uint64_t bytes_max) override;
  absl::StatusOr<std::vector<std::string>> List(const std::string& folder) override;
  absl::Status Delete(const std::string& name) override;

  // Returns fewer bytes at the end of the object, and none after it. All ranges come from the
  // version that this bucket has read last from offset 0, or else from the first that it has read.
  absl::StatusOr<std::string> GetRange(const std::string& name, uint64_t offset, uint64_t size);
  // Reads a range of the version `etag`. If that is empty, reads any version and sets it.
  absl::StatusOr<std::string> GetRange(const std::string& name, uint64_t offset, uint64_t size,
                                       std::string* etag);
  // Returns the sorted names of all objects that begin with `start`.
  absl::StatusOr<std::vector<std::string>> ListAll(const std::string& start);

 private:
  absl::Status Named(const std::string& name, const absl::Status& status) const;
  // Returns a response of any status.
  absl::StatusOr<HttpReply> Exchange(const std::string& name, AwsRequest request);
  // Returns the body of a success.
  absl::StatusOr<std::string> Send(const std::string& name, AwsRequest request);
  absl::StatusOr<std::vector<std::string>> ListKeys(const std::string& start, bool stops_at_slash);

  AwsClient& client_;
  const std::string bucket_;
  const std::string prefix_;
  const S3Protection protection_;
  Mutex mutex_;
  std::map<std::string, std::string> etags_ ABSL_GUARDED_BY(mutex_);  // by name
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_OBJECT_STORE_S3_BUCKET_H_

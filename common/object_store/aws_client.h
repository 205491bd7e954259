// AwsClient sends signed requests to one S3 or DynamoDB endpoint, through libcurl. It follows no
// redirect, and keeps its connection between requests. Methods block. Thread-safe; requests take
// turns.
#ifndef RINGLEADER_COMMON_OBJECT_STORE_AWS_CLIENT_H_
#define RINGLEADER_COMMON_OBJECT_STORE_AWS_CLIENT_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/base/mutex.h"

namespace ringleader {

struct AwsRequest {
  std::string method = "GET";
  std::string target = "/";  // the path and the query, escaped, with sorted parameters
  std::vector<std::string> headers = {};
  absl::string_view body = {};
  uint64_t response_bytes_max = 16 << 20;
};

struct AwsResponse {
  int status = 0;
  std::string body;
};

class AwsClient {
 public:
  // `endpoint` is an http or https URL. The keys, the region and a CA bundle come from
  // AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN, AWS_REGION and AWS_CA_BUNDLE,
  // unless `keys_prefix` replaces AWS_ in these names. Returns INVALID_ARGUMENT if the URL is
  // malformed or the keys are missing.
  static absl::StatusOr<std::unique_ptr<AwsClient>> Create(absl::string_view endpoint,
                                                           absl::string_view service,
                                                           absl::string_view keys_prefix = "AWS_");
  ~AwsClient();
  AwsClient(const AwsClient&) = delete;
  AwsClient& operator=(const AwsClient&) = delete;

  // Repeats the request a few times after a network error or a status of 500 and above, so it must
  // be idempotent. Returns UNAVAILABLE without a response, and OUT_OF_RANGE if the response is too
  // long.
  absl::StatusOr<AwsResponse> Send(const AwsRequest& request);

 private:
  AwsClient() = default;
  absl::StatusOr<AwsResponse> SendOnce(const AwsRequest& request);

  std::string endpoint_;
  std::string token_;
  Mutex mutex_;
  void* curl_ = nullptr;
};

// Blocks for a time that grows with the number of failed attempts.
void WaitBeforeAttempt(int failures);

// Escapes all but unreserved characters, and '/' unless `keeps_slashes`.
std::string UriEscape(absl::string_view text, bool keeps_slashes);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_OBJECT_STORE_AWS_CLIENT_H_

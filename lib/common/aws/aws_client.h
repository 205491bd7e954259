// AwsClient sends signed requests to one S3 or DynamoDB endpoint. Methods block. Thread-safe;
// requests run concurrently.
#ifndef RINGLEADER_COMMON_AWS_AWS_CLIENT_H_
#define RINGLEADER_COMMON_AWS_AWS_CLIENT_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/aws/aws_credentials.h"

namespace ringleader {

struct AwsRequest {
  std::string method = "GET";
  std::string target = "/";  // the path and the query, escaped, with sorted parameters
  std::map<std::string, std::string> headers = {};  // names are in lower case
  absl::string_view body = {};
  uint64_t response_bytes_max = 16 << 20;  // the body of an error has a limit of its own
};

// Returns true for an error that the same request may not meet again.
bool IsTransientAwsError(const HttpReply& response);
// Returns true if the server has not accepted the request's keys.
bool RefusesAwsKeys(const HttpReply& response);

class AwsClient {
 public:
  // Returns INVALID_ARGUMENT unless `endpoint` is an http or https URL and keys are configured.
  static absl::StatusOr<std::unique_ptr<AwsClient>> Create(absl::string_view endpoint,
                                                           absl::string_view service,
                                                           const AwsEnvironment& environment = {});

  // Repeats the request a few times after a network error, a stall or a transient status, and with
  // renewed keys after a refusal, so it must be idempotent. It starts no attempt after 25 seconds.
  // Returns UNAVAILABLE without a response, and OUT_OF_RANGE if the response is too long.
  absl::StatusOr<HttpReply> Send(const AwsRequest& request);

 private:
  explicit AwsClient(const AwsEnvironment& environment) : credentials_(environment) {}
  absl::StatusOr<HttpReply> SendOnce(const AwsRequest& request, const AwsKeys& keys, int attempt);

  std::string endpoint_;
  std::string region_;
  std::string service_;
  std::string authority_file_;
  AwsCredentials credentials_;
  HttpClient http_;
};

// Blocks for a random time that grows with the number of failed attempts.
void WaitBeforeAttempt(int failures);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_AWS_AWS_CLIENT_H_

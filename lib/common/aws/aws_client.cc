#include "common/aws/aws_client.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "common/env/clock.h"
#include "common/env/random.h"

namespace ringleader {
namespace {

constexpr int kSendAttemptsMax = 5;
constexpr Duration kRetriesWithin = std::chrono::seconds(25);
constexpr int64_t kFirstRetryPauseMillis = 100;
constexpr int64_t kRetryAfterSecondsMax = 5;
// Each further attempt waits that much longer, so that a slow server still succeeds.
constexpr int64_t kSilenceSeconds = 10;

bool HasErrorCode(const std::string& body, std::initializer_list<absl::string_view> codes) {
  return std::ranges::any_of(codes, [&body](absl::string_view code) {
    return absl::StrContains(body, absl::StrCat("<Code>", code, "<")) ||
           absl::StrContains(body, absl::StrCat(code, "Exception\""));
  });
}

}  // namespace

bool IsTransientAwsError(const HttpReply& response) {
  const int status = response.status;
  if (status / 100 == 2 || status == 501) return false;
  return status >= 500 || status == 408 || status == 429 ||
         HasErrorCode(response.body,
                      {"RequestTimeout", "RequestTimeTooSkewed", "SlowDown", "IncompleteBody",
                       "BadDigest", "XAmzContentSHA256Mismatch", "OperationAborted"});
}

bool RefusesAwsKeys(const HttpReply& response) {
  const int status = response.status;
  return status == 401 || status == 403 ||
         (status == 400 &&
          HasErrorCode(response.body, {"ExpiredToken", "InvalidToken", "TokenRefreshRequired",
                                       "UnrecognizedClient"}));
}

absl::StatusOr<std::unique_ptr<AwsClient>> AwsClient::Create(absl::string_view endpoint,
                                                             absl::string_view service,
                                                             const AwsEnvironment& environment) {
  if (!absl::StartsWith(endpoint, "http://") && !absl::StartsWith(endpoint, "https://")) {
    return absl::InvalidArgumentError(
        absl::StrCat("'", endpoint, "' is not an http:// or https:// URL"));
  }
  RETURN_IF_ERROR(Annotate(FindAwsKeySource(environment).status(), endpoint));
  std::unique_ptr<AwsClient> client(new AwsClient(environment));
  client->endpoint_ = std::string(absl::StripSuffix(endpoint, "/"));
  client->region_ = environment.Region(client->endpoint_);
  client->service_ = std::string(service);
  client->authority_file_ = environment.AuthorityFile();
  return client;
}

void WaitBeforeAttempt(int failures) {
  const int64_t pause_ms_max = kFirstRetryPauseMillis * failures * failures;
  BlockFor(
      std::chrono::milliseconds(Random(SystemEntropy()).Between(pause_ms_max / 2, pause_ms_max)));
}

absl::StatusOr<HttpReply> AwsClient::SendOnce(const AwsRequest& request, const AwsKeys& keys,
                                              int attempt) {
  HttpCall call{.method = request.method,
                .url = endpoint_ + request.target,
                .headers = request.headers,
                .body = std::string(request.body),
                .response_bytes_max = request.response_bytes_max,
                .silence_max = std::chrono::seconds(kSilenceSeconds * attempt),
                .authority_file = authority_file_};
  SignCall(keys, region_, service_, call);
  HttpReply response = http_.Send(std::move(call));
  RETURN_IF_ERROR(Annotate(response.failure, endpoint_));
  if (!response.is_truncated || response.status / 100 != 2) return response;
  return absl::OutOfRangeError(
      absl::StrCat("the response exceeds ", request.response_bytes_max, " bytes"));
}

absl::StatusOr<HttpReply> AwsClient::Send(const AwsRequest& request) {
  const Instant began = SystemClock().Now();
  for (int attempt = 1, refusals = 0;; ++attempt) {
    const absl::StatusOr<AwsKeys> keys = credentials_.Current();
    if (!keys.ok()) return absl::UnavailableError(keys.status().message());
    absl::StatusOr<HttpReply> response = SendOnce(request, *keys, attempt);
    bool may_pass =
        response.ok() ? IsTransientAwsError(*response) : absl::IsUnavailable(response.status());
    if (response.ok() && !may_pass && RefusesAwsKeys(*response)) {
      credentials_.Refused(*keys);
      may_pass = ++refusals == 1 && credentials_.Current().value_or(*keys) != *keys;
    }
    if (!may_pass || attempt == kSendAttemptsMax ||
        WaiterElapsed(began, SystemClock().Now()) >= kRetriesWithin) {
      return response;
    }
    if (int64_t seconds = 0;
        response.ok() && absl::SimpleAtoi(response->Header("retry-after"), &seconds))
      BlockFor(std::chrono::seconds(std::clamp<int64_t>(seconds, 0, kRetryAfterSecondsMax)));
    WaitBeforeAttempt(attempt);
  }
}

}  // namespace ringleader

#include "common/object_store/aws_client.h"

#include <curl/curl.h>

#include <cstdlib>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/crypto/digest.h"
#include "common/env/clock.h"

namespace ringleader {
namespace {

constexpr int kSendAttemptsMax = 4;
constexpr Duration kFirstRetryPause = std::chrono::milliseconds(100);
constexpr int64_t kConnectSeconds = 5;
constexpr int64_t kSilenceSeconds = 20;

struct ResponseSink {
  std::string body;
  uint64_t bytes_max = 0;
};

size_t AppendToSink(char* bytes, size_t /*size*/, size_t count, void* sink) {
  auto& [body, bytes_max] = *static_cast<ResponseSink*>(sink);
  if (body.size() + count > bytes_max) return 0;
  body.append(bytes, count);
  return count;
}

}  // namespace

std::string UriEscape(absl::string_view text, bool keeps_slashes) {
  std::string escaped;
  for (const char letter : text) {
    if (absl::ascii_isalnum(letter) || absl::StrContains("-._~", letter) ||
        (keeps_slashes && letter == '/')) {
      escaped += letter;
    } else {
      absl::StrAppend(&escaped, "%", absl::AsciiStrToUpper(absl::BytesToHexString({&letter, 1})));
    }
  }
  return escaped;
}

absl::StatusOr<std::unique_ptr<AwsClient>> AwsClient::Create(absl::string_view endpoint,
                                                             absl::string_view service,
                                                             absl::string_view keys_prefix) {
  const auto variable = [keys_prefix](absl::string_view name,
                                      const char* fallback = "") -> std::string {
    const char* const value = std::getenv(absl::StrCat(keys_prefix, name).c_str());
    return value == nullptr || *value == 0 ? fallback : value;
  };
  if (!absl::StartsWith(endpoint, "http://") && !absl::StartsWith(endpoint, "https://")) {
    return absl::InvalidArgumentError(
        absl::StrCat("'", endpoint, "' is not an http:// or https:// URL"));
  }
  if (variable("ACCESS_KEY_ID").empty() || variable("SECRET_ACCESS_KEY").empty()) {
    return absl::InvalidArgumentError(absl::StrCat("set ", keys_prefix, "ACCESS_KEY_ID and ",
                                                   keys_prefix, "SECRET_ACCESS_KEY for ",
                                                   endpoint));
  }
  std::unique_ptr<AwsClient> client(new AwsClient());
  client->endpoint_ = std::string(absl::StripSuffix(endpoint, "/"));
  client->token_ = variable("SESSION_TOKEN");
  CURL* const curl = client->curl_ = curl_easy_init();
  if (curl == nullptr) return absl::InternalError("libcurl cannot be initialized");
  const std::string region = variable("REGION", variable("DEFAULT_REGION", "us-east-1").c_str());
  curl_easy_setopt(curl, CURLOPT_AWS_SIGV4, absl::StrCat("aws:amz:", region, ":", service).c_str());
  curl_easy_setopt(curl, CURLOPT_USERNAME, variable("ACCESS_KEY_ID").c_str());
  curl_easy_setopt(curl, CURLOPT_PASSWORD, variable("SECRET_ACCESS_KEY").c_str());
  if (!variable("CA_BUNDLE").empty())
    curl_easy_setopt(curl, CURLOPT_CAINFO, variable("CA_BUNDLE").c_str());
  curl_easy_setopt(
      curl, CURLOPT_NOPROXY,
      absl::StrCat("localhost,127.0.0.1,", absl::NullSafeStringView(std::getenv("no_proxy")))
          .c_str());
  curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L);
  curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, kConnectSeconds);
  curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
  curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, kSilenceSeconds);
  curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, AppendToSink);
  return client;
}

void WaitBeforeAttempt(int failures) {
  Mutex mutex;
  MutexLock lock(mutex);
  Condition().WaitFor(lock, kFirstRetryPause * failures * failures);
}

AwsClient::~AwsClient() { curl_easy_cleanup(curl_); }

absl::StatusOr<AwsResponse> AwsClient::SendOnce(const AwsRequest& request) {
  MutexLock lock(mutex_);
  std::vector<std::string> lines = request.headers;
  lines.push_back("x-amz-content-sha256: " + absl::BytesToHexString(crypto::Sha256(request.body)));
  if (!token_.empty()) lines.push_back("x-amz-security-token: " + token_);
  curl_slist* headers = nullptr;
  for (const std::string& line : lines) headers = curl_slist_append(headers, line.c_str());
  ResponseSink sink{.body = {}, .bytes_max = request.response_bytes_max};
  curl_easy_setopt(curl_, CURLOPT_URL, (endpoint_ + request.target).c_str());
  curl_easy_setopt(curl_, CURLOPT_HTTPHEADER, headers);
  curl_easy_setopt(curl_, CURLOPT_WRITEDATA, &sink);
  curl_easy_setopt(curl_, CURLOPT_POSTFIELDSIZE_LARGE,
                   static_cast<curl_off_t>(request.body.size()));
  curl_easy_setopt(curl_, CURLOPT_POSTFIELDS, request.body.empty() ? "" : request.body.data());
  if (request.method == "GET" || request.method == "DELETE")
    curl_easy_setopt(curl_, CURLOPT_HTTPGET, 1L);
  curl_easy_setopt(curl_, CURLOPT_CUSTOMREQUEST, request.method.c_str());
  const CURLcode result = curl_easy_perform(curl_);
  curl_slist_free_all(headers);
  if (result == CURLE_WRITE_ERROR)
    return absl::OutOfRangeError(
        absl::StrCat("the response exceeds ", request.response_bytes_max, " bytes"));
  if (result != CURLE_OK)
    return absl::UnavailableError(absl::StrCat(endpoint_, ": ", curl_easy_strerror(result)));
  int64_t status = 0;
  curl_easy_getinfo(curl_, CURLINFO_RESPONSE_CODE, &status);
  return AwsResponse{static_cast<int>(status), std::move(sink.body)};
}

absl::StatusOr<AwsResponse> AwsClient::Send(const AwsRequest& request) {
  for (int attempt = 1;; ++attempt) {
    absl::StatusOr<AwsResponse> response = SendOnce(request);
    const bool may_pass =
        response.ok() ? response->status >= 500 : absl::IsUnavailable(response.status());
    if (!may_pass || attempt == kSendAttemptsMax) return response;
    WaitBeforeAttempt(attempt);
  }
}

}  // namespace ringleader

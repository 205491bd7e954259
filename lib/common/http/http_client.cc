#include "common/http/http_client.h"

#include <curl/curl.h>

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/environment.h"
#include "common/env/file_system.h"
#include "common/http/system_authorities.h"

namespace ringleader {
namespace {

constexpr int64_t kConnectSeconds = 5;
// AWS's NAT gateway drops a connection after 350 idle seconds.
constexpr int64_t kKeepaliveSeconds = 60;
constexpr uint64_t kAuthoritiesBytesMax = 2 << 20;
constexpr int kPollMillis = 1000;
constexpr size_t kErrorBodyBytesMax = 64 << 10;

void InitializeCurl() {
  static const CURLcode kResult = curl_global_init(CURL_GLOBAL_DEFAULT);
  CHECK(kResult == CURLE_OK);
}

CURLM* NewMultiHandle() {
  InitializeCurl();
  return curl_multi_init();
}

// The option replaces curl's own reading of both variables. A star counts only if it stands alone.
std::string HostsWithoutProxy() {
  const std::string hosts = EnvironmentValue("no_proxy", EnvironmentValue("NO_PROXY"));
  return hosts == "*" ? hosts : "localhost,127.0.0.1,::1," + hosts;
}

}  // namespace

// HttpTransfer holds the memory that a handle of libcurl points to during one call.
class HttpTransfer {
 public:
  HttpTransfer(CURL* curl, HttpCall call) : curl_(curl), call_(std::move(call)) {
    CHECK(curl_ != nullptr);
    SetConnection();
    SetRequest();
  }
  ~HttpTransfer() {
    curl_easy_reset(curl_);
    curl_slist_free_all(headers_);
  }
  HttpTransfer(const HttpTransfer&) = delete;
  HttpTransfer& operator=(const HttpTransfer&) = delete;

  HttpReply Finish(CURLcode result) {
    int64_t sent_bytes = 0;
    curl_easy_getinfo(curl_, CURLINFO_REQUEST_SIZE, &sent_bytes);
    reply_.was_sent = sent_bytes > 0;
    reply_.status = StatusCode();
    for (curl_header* header = nullptr;
         (header = curl_easy_nextheader(curl_, CURLH_HEADER, -1, header)) != nullptr;)
      reply_.headers.emplace(absl::AsciiStrToLower(header->name), header->value);
    if (result == CURLE_ABORTED_BY_CALLBACK) {
      reply_.failure = absl::CancelledError("the call was canceled");
    } else if (result != CURLE_OK && !reply_.is_truncated) {
      reply_.failure = absl::UnavailableError(
          absl::StrCat(curl_easy_strerror(result), error_[0] == 0 ? "" : ": ", error_.data()));
    }
    return std::move(reply_);
  }

 private:
  void SetConnection() {
    curl_easy_setopt(curl_, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(curl_, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl_, CURLOPT_ERRORBUFFER, error_.data());
    curl_easy_setopt(curl_, CURLOPT_CONNECTTIMEOUT, kConnectSeconds);
    curl_easy_setopt(curl_, CURLOPT_TCP_KEEPALIVE, 1L);
    curl_easy_setopt(curl_, CURLOPT_TCP_KEEPIDLE, kKeepaliveSeconds);
    curl_easy_setopt(curl_, CURLOPT_TIMEOUT_MS,
                     int64_t{call_.timeout / std::chrono::milliseconds(1)});
    if (call_.silence_max > Duration(0)) {
      curl_easy_setopt(curl_, CURLOPT_LOW_SPEED_LIMIT, 1L);
      curl_easy_setopt(curl_, CURLOPT_LOW_SPEED_TIME,
                       int64_t{call_.silence_max / std::chrono::seconds(1)});
    }
    curl_easy_setopt(curl_, CURLOPT_NOPROXY, call_.uses_proxy ? HostsWithoutProxy().c_str() : "*");
    SetAuthorities();
  }

  void SetAuthorities() {
    static const std::string& system = *new std::string(OtherSystemAuthorityFile());
    if (!system.empty()) curl_easy_setopt(curl_, CURLOPT_CAINFO, system.c_str());
    if (call_.authority_file.empty()) return;
    curl_easy_setopt(curl_, CURLOPT_CAINFO, call_.authority_file.c_str());
    if (!call_.trusts_system) curl_easy_setopt(curl_, CURLOPT_CAPATH, nullptr);
    if (!call_.trusts_system || system.empty()) return;
    // Such a system may have no folder of hashed certificates, and curl reads only one file.
    const auto own = ReadFile(PosixFileSystem(), call_.authority_file, kAuthoritiesBytesMax);
    const auto others = ReadFile(PosixFileSystem(), system, kAuthoritiesBytesMax);
    if (!own.ok() || !others.ok()) return;  // curl reports an unreadable file
    std::string both = absl::StrCat(*own, "\n", *others);
    curl_blob blob = {both.data(), both.size(), CURL_BLOB_COPY};
    curl_easy_setopt(curl_, CURLOPT_CAINFO_BLOB, &blob);
  }

  void SetRequest() {
    for (const auto& [name, value] : call_.headers) {
      std::string line = absl::StrCat(name, value.empty() ? ":" : ": ", value);
      // A line end in a value would start another header.
      std::ranges::replace_if(line, absl::ascii_iscntrl, ' ');
      headers_ = curl_slist_append(headers_, line.c_str());
    }
    curl_easy_setopt(curl_, CURLOPT_HTTPHEADER, headers_);
    curl_easy_setopt(curl_, CURLOPT_URL, call_.url.c_str());
    curl_easy_setopt(curl_, CURLOPT_PATH_AS_IS, 1L);
    curl_easy_setopt(curl_, CURLOPT_CUSTOMREQUEST, call_.method.c_str());
    if (call_.method == "POST" || call_.method == "PUT") {
      curl_easy_setopt(curl_, CURLOPT_POSTFIELDSIZE_LARGE,
                       static_cast<curl_off_t>(call_.body.size()));
      curl_easy_setopt(curl_, CURLOPT_POSTFIELDS, call_.body.c_str());
    }
    curl_easy_setopt(curl_, CURLOPT_WRITEFUNCTION, Append);
    curl_easy_setopt(curl_, CURLOPT_WRITEDATA, this);
    if (call_.is_canceled == nullptr) return;
    curl_easy_setopt(curl_, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(curl_, CURLOPT_XFERINFOFUNCTION, ShouldAbort);
    curl_easy_setopt(curl_, CURLOPT_XFERINFODATA, this);
  }

  int StatusCode() const {
    int64_t status = 0;
    curl_easy_getinfo(curl_, CURLINFO_RESPONSE_CODE, &status);
    return static_cast<int>(status);
  }

  static size_t Append(char* bytes, size_t /*size*/, size_t count, void* transfer) {
    HttpTransfer& self = *static_cast<HttpTransfer*>(transfer);
    const uint64_t bytes_max =
        self.StatusCode() / 100 == 2 ? self.call_.response_bytes_max : kErrorBodyBytesMax;
    self.reply_.is_truncated = self.reply_.body.size() + count > bytes_max;
    if (self.reply_.is_truncated) return 0;
    self.reply_.body.append(bytes, count);
    return count;
  }

  static int ShouldAbort(void* transfer, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
    return *static_cast<HttpTransfer*>(transfer)->call_.is_canceled ? 1 : 0;
  }

  CURL* const curl_;
  const HttpCall call_;
  curl_slist* headers_ = nullptr;
  std::array<char, CURL_ERROR_SIZE> error_{};
  HttpReply reply_;
};

std::string HttpReply::Header(const std::string& name) const {
  const auto found = headers.find(name);
  return found == headers.end() ? "" : found->second;
}

absl::Status HttpReply::Check() const {
  if (!failure.ok()) return absl::UnavailableError(failure.message());
  if (status != 200) {
    return absl::UnavailableError(absl::StrCat(
        "HTTP status ", status, status / 100 == 3 ? "; redirects are not followed" : ""));
  }
  return is_truncated ? absl::UnavailableError("the response is too long") : absl::OkStatus();
}

HttpClient::HttpClient() { InitializeCurl(); }

HttpClient::~HttpClient() {
  for (void* const curl : idle_) curl_easy_cleanup(curl);
}

HttpReply HttpClient::Send(HttpCall call) {
  MutexLock lock(mutex_);
  if (idle_.empty()) idle_.push_back(curl_easy_init());
  CURL* const curl = idle_.back();
  idle_.pop_back();
  lock.Unlock();
  HttpReply reply;
  {
    HttpTransfer transfer(curl, std::move(call));
    reply = transfer.Finish(curl_easy_perform(curl));
  }
  lock.Lock();
  idle_.push_back(curl);
  return reply;
}

struct AsyncHttpClient::Running {
  Running(HttpCall call, Done then)
      : transfer(curl.get(), std::move(call)), done(std::move(then)) {}

  const std::unique_ptr<CURL, void (*)(CURL*)> curl = {curl_easy_init(), curl_easy_cleanup};
  HttpTransfer transfer;
  const Done done;
};

AsyncHttpClient::AsyncHttpClient(absl::string_view thread_name)
    : multi_(NewMultiHandle()), executor_(SystemThreads().Start(thread_name)) {}

AsyncHttpClient::~AsyncHttpClient() {
  Stop();
  for (const auto& [curl, call] : running_) curl_multi_remove_handle(multi_, curl);
  running_.clear();
  curl_multi_cleanup(multi_);
}

void AsyncHttpClient::Stop() {
  is_stopping_ = true;
  curl_multi_wakeup(multi_);
  executor_->Stop();
}

void AsyncHttpClient::Post(Task task) {
  executor_->Post(std::move(task));
  curl_multi_wakeup(multi_);
}

void AsyncHttpClient::Start(HttpCall call, Done done) {
  auto add = [this,
              running = std::make_unique<Running>(std::move(call), std::move(done))]() mutable {
    CURL* const curl = running->curl.get();
    if (curl_multi_add_handle(multi_, curl) != CURLM_OK)
      return running->done(running->transfer.Finish(CURLE_FAILED_INIT));
    running_[curl] = std::move(running);
    if (!std::exchange(is_driving_, true)) Drive();
  };
  executor_->IsCurrent() ? add() : Post(std::move(add));
}

void AsyncHttpClient::Drive() {
  int count = 0;
  curl_multi_perform(multi_, &count);
  while (const CURLMsg* const message = curl_multi_info_read(multi_, &count)) {
    const auto ended = running_.extract(message->easy_handle);
    HttpReply reply = ended.mapped()->transfer.Finish(message->data.result);
    curl_multi_remove_handle(multi_, ended.key());
    ended.mapped()->done(std::move(reply));
  }
  is_driving_ = !running_.empty() && !is_stopping_;
  if (!is_driving_) return;
  curl_multi_poll(multi_, nullptr, 0, kPollMillis, nullptr);
  executor_->Post([this] { Drive(); });
}

}  // namespace ringleader

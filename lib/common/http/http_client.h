// The HTTP client of all calls to other services, through libcurl. It follows no redirect, keeps
// its connections between calls, and probes idle ones, so that a NAT gateway does not drop them.
#ifndef RINGLEADER_COMMON_HTTP_HTTP_CLIENT_H_
#define RINGLEADER_COMMON_HTTP_HTTP_CLIENT_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/base/mutex.h"
#include "common/env/executor.h"

namespace ringleader {

struct HttpCall {
  std::string method = "GET";
  std::string url;
  // A signature needs names in lower case. An empty value suppresses libcurl's own header.
  std::map<std::string, std::string> headers = {};
  std::string body = {};
  uint64_t response_bytes_max = 1 << 20;  // the body of an error has a limit of its own
  Duration timeout{0};                    // of the whole call; 0: none
  Duration silence_max{0};                // 0: no limit
  std::string authority_file = {};        // certificate authorities to trust
  bool trusts_system = true;              // false: only those of the file, if there is one
  bool uses_proxy = true;  // by curl's variables; localhost is always reached directly
  std::shared_ptr<const std::atomic<bool>> is_canceled = nullptr;  // read at least every second
};

struct HttpReply {
  absl::Status failure;   // UNAVAILABLE or CANCELLED if there is no response
  bool was_sent = false;  // false: the server has not seen the request
  int status = 0;
  std::map<std::string, std::string> headers;  // names are in lower case
  std::string body;
  bool is_truncated = false;  // the body exceeds its limit

  // Returns an empty text for a missing header.
  std::string Header(const std::string& name) const;
  // Returns UNAVAILABLE unless this is a complete response with the status 200.
  absl::Status Check() const;
};

// HttpClient makes calls on the threads of its callers. Thread-safe; calls run concurrently.
class HttpClient {
 public:
  HttpClient();
  ~HttpClient();
  HttpClient(const HttpClient&) = delete;
  HttpClient& operator=(const HttpClient&) = delete;

  // Sends the request once, and blocks.
  HttpReply Send(HttpCall call);

 private:
  Mutex mutex_;
  std::vector<void*> idle_ ABSL_GUARDED_BY(mutex_);  // at most one for each calling thread
};

// AsyncHttpClient makes calls on one thread that never waits for a single one. Thread-safe.
class AsyncHttpClient {
 public:
  using Done = std::function<void(HttpReply)>;

  explicit AsyncHttpClient(absl::string_view thread_name);
  ~AsyncHttpClient();
  AsyncHttpClient(const AsyncHttpClient&) = delete;
  AsyncHttpClient& operator=(const AsyncHttpClient&) = delete;

  // Sends the request once. `done` runs on the client's thread.
  void Start(HttpCall call, Done done);
  // Runs a short task on the client's thread.
  void Post(Task task);
  // Returns when no task or callback runs or will run.
  void Stop();

 private:
  struct Running;

  // Advances all calls, and posts itself again while there are any.
  void Drive();

  void* const multi_;
  std::map<void*, std::unique_ptr<Running>> running_;  // only the executor uses these two
  bool is_driving_ = false;
  std::atomic<bool> is_stopping_ = false;
  const std::unique_ptr<Executor> executor_;
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_HTTP_HTTP_CLIENT_H_

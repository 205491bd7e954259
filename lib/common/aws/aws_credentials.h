// AwsCredentials holds the keys with which requests to AWS are signed. The profiles are read for
// every request. Temporary keys are renewed before they expire, and the previous keys stay in use
// while they are valid, even if their source fails.
//
// Threads: any thread may call any method. One renewal runs at a time, on a thread of its own.
#ifndef RINGLEADER_COMMON_AWS_AWS_CREDENTIALS_H_
#define RINGLEADER_COMMON_AWS_AWS_CREDENTIALS_H_

#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "common/aws/key_chain.h"
#include "common/base/mutex.h"
#include "common/env/executor.h"

namespace ringleader {

class AwsCredentials {
 public:
  // Receives INVALID_ARGUMENT if no keys are configured, and UNAVAILABLE if their source fails.
  using Done = std::function<void(absl::StatusOr<AwsKeys>)>;

  using FindSource = std::function<absl::StatusOr<AwsKeySource>()>;

  explicit AwsCredentials(AwsEnvironment environment)
      : AwsCredentials(std::bind_front(FindAwsKeySource, std::move(environment)), SystemClock(),
                       SystemThreads()) {}
  // `clock` and `threads` must outlive the object.
  AwsCredentials(FindSource find_source, const Clock& clock, Threads& threads)
      : find_source_(std::move(find_source)), clock_(clock), threads_(threads) {}

  // Blocks for a renewal if there are no valid keys, or if they were refused.
  absl::StatusOr<AwsKeys> Current();
  // Calls `done` at once if there are valid keys or a recent failure, and otherwise after a
  // renewal.
  void Get(Done done) { Request(/*insists=*/false, std::move(done)); }
  // Makes a renewal due, unless these keys have been replaced already.
  void Refused(const AwsKeys& keys);

 private:
  void Request(bool insists, Done done);
  void Renew(const AwsKeySource& source);
  bool HasValidKeys() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const FindSource find_source_;
  const Clock& clock_;
  Threads& threads_;
  Mutex mutex_;
  std::optional<AwsKeys> keys_ ABSL_GUARDED_BY(mutex_);
  int64_t renew_at_us_ ABSL_GUARDED_BY(mutex_) = 0;
  bool is_refused_ ABSL_GUARDED_BY(mutex_) = false;
  bool is_renewing_ ABSL_GUARDED_BY(mutex_) = false;
  std::optional<Instant> attempted_ ABSL_GUARDED_BY(mutex_);   // the end of the last renewal
  absl::Status failure_ ABSL_GUARDED_BY(mutex_);               // its result
  std::vector<Done> waiting_ ABSL_GUARDED_BY(mutex_);          // one for each request in progress
  std::unique_ptr<Executor> renewer_ ABSL_GUARDED_BY(mutex_);  // the last member, so it stops first
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_AWS_AWS_CREDENTIALS_H_

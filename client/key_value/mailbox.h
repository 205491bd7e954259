// Mailbox passes results from the client's executor to one callback of the application. It keeps
// only the newest result, so a slow callback needs no queue.
//
// Threads: the executor calls Offer, and any thread may call Close.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_MAILBOX_H_
#define RINGLEADER_CLIENT_KEY_VALUE_MAILBOX_H_

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "client/key_value/key_value_runtime.h"

namespace ringleader::key_value {

// Adapts a callback that takes only errors, and may be empty.
WatchCallback<Snapshot> ErrorsTo(std::function<void(const absl::Status&)> callback);

class Mailbox : public std::enable_shared_from_this<Mailbox> {
 public:
  using Result = absl::StatusOr<std::shared_ptr<const Snapshot>>;

  Mailbox(Runtime& runtime, WatchCallback<Snapshot> callback)
      : runtime_(runtime.shared_from_this()),
        callback_(std::make_shared<WatchCallback<Snapshot>>(std::move(callback))) {}

  void Offer(Result result);
  // Destroys the callback, under the rules of WatchHandle::Cancel.
  void Close();

 private:
  void Deliver();

  const std::shared_ptr<Runtime> runtime_;
  Mutex mutex_;
  Condition returned_;
  std::shared_ptr<WatchCallback<Snapshot>> callback_ ABSL_GUARDED_BY(mutex_);  // null once closed
  std::optional<Result> pending_ ABSL_GUARDED_BY(mutex_);
  std::optional<const Executor*> running_on_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_MAILBOX_H_

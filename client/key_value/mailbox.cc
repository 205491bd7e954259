#include "client/key_value/mailbox.h"

#include "common/probes/mutants.h"

namespace ringleader::key_value {

WatchCallback<Snapshot> ErrorsTo(std::function<void(const absl::Status&)> callback) {
  return [report = std::move(callback)](const absl::StatusOr<Snapshot>& lost) {
    if (report) report(lost.status());
  };
}

void Mailbox::Offer(Result result) {
  {
    MutexLock lock(mutex_);
    if (pending_.has_value() && MUTANT("watch-drops-newest")) return;
    if (std::exchange(pending_, std::move(result)).has_value()) return;
  }
  runtime_->PostCallback([self = shared_from_this()] { self->Deliver(); });
}

void Mailbox::Deliver() {
  MutexLock lock(mutex_);
  auto callback = callback_;
  if (callback == nullptr) return;
  const Result result = *std::exchange(pending_, std::nullopt);
  running_on_ = Executor::Current();
  lock.Unlock();
  result.ok() ? (*callback)(**result) : (*callback)(result.status());
  callback.reset();
  lock.Lock();
  running_on_.reset();
  returned_.NotifyAll();
}

void Mailbox::Close() {
  if (runtime_->IsForked()) return;
  std::shared_ptr<WatchCallback<Snapshot>>
      callback;  // Its captures are destroyed without the lock.
  MutexLock lock(mutex_);
  callback.swap(callback_);
  // The running callback may be waiting for the executor.
  if (runtime_->IsOnExecutor()) return;
  while (running_on_.has_value() && *running_on_ != Executor::Current()) returned_.Wait(lock);
}

}  // namespace ringleader::key_value

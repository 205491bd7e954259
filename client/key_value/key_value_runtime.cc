#include "client/key_value/key_value_runtime.h"

#include <utility>

#include "client/calls/errors.h"

namespace ringleader::key_value {

absl::StatusOr<Runtime*> Runtime::Of(Client& client) {
  Runtime* const runtime = client.key_value_runtime();
  if (runtime == nullptr)
    return MakeError(ErrorKind::kInternal, "buckets, watches and locks need Client::Connect");
  if (runtime->IsForked()) return ClosedError();
  return runtime;
}

absl::Status Runtime::ClosedError() {
  return MakeError(
      ErrorKind::kUnavailable,
      "the client has been destroyed, or belongs to the parent of this forked process");
}

// The waits for locks end first, because a running callback may be in one.
void Runtime::Close() {
  std::unique_ptr<Executor> callbacks;
  {
    MutexLock lock(mutex_);
    is_closed_ = true;
    if (!is_used_) return;
    callbacks = std::move(callbacks_);
  }
  CHECK(callbacks == nullptr || !callbacks->IsCurrent())
      << "the callback of a watch or a lock destroys its client";
  client::Awaited<bool> closed;
  executor().Post([this, &closed] {
    for (auto& [id, close] : std::exchange(closers_, {})) close();
    after_clean_up_ = [this, &closed] {
      reads().Close([done = closed.Done()]() mutable { done(true); });
    };
    executor().PostAfter(open_tokens_ == 0 ? Duration(0) : kCleanUpMax, [this] { EndCleanUp(); });
  });
  closed.Wait();
}

void Runtime::EndCleanUp() {
  if (after_clean_up_) std::exchange(after_clean_up_, nullptr)();
}

std::shared_ptr<void> Runtime::KeepOpen() {
  ++open_tokens_;
  return {nullptr, [self = shared_from_this()](void*) {
            if (--self->open_tokens_ == 0) self->EndCleanUp();
          }};
}

// Another coordinator may merely be down, so only a map clears the finding.
void Runtime::NoteMapUpdate(const absl::StatusOr<coordinator::v1::MapUpdate>& update) {
  if (update.ok()) NoteTime(update->time_us());
  if (update.ok() || absl::IsFailedPrecondition(update.status()))
    is_cluster_replaced_ = !update.ok();
}

absl::Status Runtime::Explain(const absl::Status& error) const {
  if (!is_cluster_replaced_ || !client::IsTransient(error)) return error;
  return MakeError(ErrorKind::kConflict,
                   "the coordinators now belong to another cluster than the one that this client "
                   "connected to; connect again");
}

void Runtime::Detach() {
  executor_ = nullptr;
  reads_.reset();
}

void Runtime::Abort() {
  {
    MutexLock lock(mutex_);
    is_closed_ = true;
  }
  for (auto& [id, close] : std::exchange(closers_, {})) close();
}

Future<bool> Runtime::Pause(Duration delay) {
  return Future<bool>::Start([&](auto done) {
    const bool is_posted = Post([this, delay, done] {
      const uint64_t id = NewId();
      AddCloser(id, [done] { done(false); });
      executor().PostAfter(delay, [this, id, done] {
        if (closers_.erase(id) > 0) done(true);
      });
    });
    if (!is_posted) done(false);
  });
}

bool Runtime::IsOnExecutor() const {
  return Executor::Current() != nullptr && Executor::Current() == executor_;
}

bool Runtime::Post(Task task) {
  if (IsForked()) return false;
  MutexLock lock(mutex_);
  if (is_closed_) return false;
  is_used_ = true;
  executor().Post(std::move(task));
  return true;
}

void Runtime::PostCallback(Task task) {
  MutexLock lock(mutex_);
  if (is_closed_) return;
  if (callbacks_ == nullptr) callbacks_ = parts_.threads.Start("ring-watches");
  callbacks_->Post(std::move(task));
}

WatchedReads& Runtime::reads() {
  if (reads_ == nullptr) {
    std::shared_ptr<flow::ByteBudget> budget = parts_.budget;
    if (budget == nullptr) budget = std::make_shared<flow::ByteBudget>(INT64_MAX, parts_.clock);
    reads_ = std::make_unique<WatchedReads>(router(), parts_.network, executor(), clock_,
                                            random_.Fork(), name_, std::move(budget),
                                            std::bind_front(&Runtime::Explain, this));
  }
  return *reads_;
}

}  // namespace ringleader::key_value

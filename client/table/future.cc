#include "ringleader/future.h"

#include "client/calls/await.h"
#include "common/base/check.h"
#include "common/env/executor.h"

namespace ringleader::future_internal {

void Rendezvous::Complete() {
  const int before = arrived_.fetch_or(kProducer);
  CHECK((before & kProducer) == 0) << "a Future received two results";
  // The continuation may own this object, so it must not stay here.
  if (before == kConsumer) std::exchange(continuation_, nullptr)();
}

bool Rendezvous::Claim() {
  CHECK(!is_claimed_) << "the result of a Future can be taken only once";
  is_claimed_ = true;
  return is_ready();
}

bool Rendezvous::Defer(absl::AnyInvocable<void()>& continuation) {
  continuation_ = std::move(continuation);
  if (arrived_.fetch_or(kConsumer) == 0) return true;
  continuation = std::exchange(continuation_, nullptr);
  return false;
}

void Rendezvous::Wait() {
  CHECK(Executor::Current() == nullptr)
      << "Future::Wait would block a thread of the client; use co_await or OnReady";
  if (Claim()) return;
  client::Awaited<bool> awaited;
  absl::AnyInvocable<void()> wake = [done = awaited.Done()]() mutable { done(true); };
  if (Defer(wake)) awaited.Wait();
}

}  // namespace ringleader::future_internal

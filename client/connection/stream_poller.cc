#include "client/connection/stream_poller.h"

#include <algorithm>

namespace ringleader::client {
namespace {

constexpr Duration kPollPauseMin = std::chrono::milliseconds(10);
constexpr Duration kPollPauseMax = std::chrono::milliseconds(200);
// A much longer wait would overflow the deadline's nanoseconds.
constexpr std::chrono::milliseconds kPollWaitMax = std::chrono::years(100);

}  // namespace

void StreamPoller::Read(std::chrono::milliseconds wait_max, Callback<StreamPage> done) {
  if (done_ != nullptr) {
    return done(MakeError(ErrorKind::kValidation,
                          "this StreamReader is already reading; wait for that result first"));
  }
  done_ = std::move(done);
  deadline_ = router_.Now() + std::clamp(wait_max, std::chrono::milliseconds(0), kPollWaitMax);
  Poll({kPollPauseMin, kPollPauseMax});
}

void StreamPoller::Close() {
  Finish(MakeError(ErrorKind::kUnavailable, "the StreamReader was destroyed during the read"));
}

void StreamPoller::Poll(async::Backoff pauses) {
  if (done_ == nullptr) return;
  read_once_([self = shared_from_this(), pauses](absl::StatusOr<StreamPage> page) mutable {
    const Duration left = self->deadline_ - self->router_.Now();
    if (!page.ok() || !page->records.empty() || page->ended || left <= Duration(0))
      return self->Finish(std::move(page));
    const Duration pause = std::min(pauses.Next(), left);
    self->executor_.PostAfter(pause, [self, pauses] { self->Poll(pauses); });
  });
}

void StreamPoller::Finish(absl::StatusOr<StreamPage> page) {
  if (done_ != nullptr) std::exchange(done_, nullptr)(std::move(page));
}

}  // namespace ringleader::client

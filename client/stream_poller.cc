#include "client/stream_poller.h"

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
  Poll(kPollPauseMin);
}

void StreamPoller::Close() {
  Finish(MakeError(ErrorKind::kUnavailable, "the StreamReader was destroyed during the read"));
}

void StreamPoller::Poll(Duration pause) {
  if (done_ == nullptr) return;
  read_once_([self = shared_from_this(), pause](absl::StatusOr<StreamPage> page) {
    const Duration left = self->deadline_ - self->router_.Now();
    if (!page.ok() || !page->records.empty() || page->ended || left <= Duration(0))
      return self->Finish(std::move(page));
    self->executor_.PostAfter(std::min(pause, left),
                              [self, pause] { self->Poll(std::min(2 * pause, kPollPauseMax)); });
  });
}

void StreamPoller::Finish(absl::StatusOr<StreamPage> page) {
  if (done_ != nullptr) std::exchange(done_, nullptr)(std::move(page));
}

}  // namespace ringleader::client

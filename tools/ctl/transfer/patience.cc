#include "ctl/transfer/patience.h"

#include <algorithm>

#include "common/aws/aws_client.h"
#include "ctl/frame/interruption.h"
#include "ringleader/error.h"

namespace ringleader::ctl {

bool MayBeOverload(const absl::Status& status) {
  const ErrorKind kind = KindOf(status);
  return kind == ErrorKind::kThrottled || kind == ErrorKind::kDeadline ||
         kind == ErrorKind::kUnknownOutcome;
}

bool MayPass(const absl::Status& status) {
  const ErrorKind kind = KindOf(status);
  return MayBeOverload(status) || kind == ErrorKind::kUnavailable ||
         kind == ErrorKind::kTransactionConflict || kind == ErrorKind::kTableInUse;
}

absl::Status Insist(absl::FunctionRef<absl::Status()> attempt, Duration patience) {
  constexpr int kPauseStepsMax = 4;
  const Instant began = SystemClock().Now();
  for (int failures = 1;; ++failures) {
    absl::Status status = attempt();
    if (!MayPass(status) || WaiterElapsed(began, SystemClock().Now()) >= patience ||
        !Interruption::Check().ok())
      return status;
    WaitBeforeAttempt(std::min(failures, kPauseStepsMax));
  }
}

}  // namespace ringleader::ctl

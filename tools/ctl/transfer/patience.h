// How the long commands wait out overload and outages. Thread-safe.
#ifndef RINGLEADER_CTL_TRANSFER_PATIENCE_H_
#define RINGLEADER_CTL_TRANSFER_PATIENCE_H_

#include <chrono>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "common/env/clock.h"

namespace ringleader::ctl {

// A long command ends when a cluster or another source has been unavailable for this long.
inline constexpr Duration kOutageMax = std::chrono::minutes(5);

bool MayBeOverload(const absl::Status& status);

// Returns true if the same request may succeed later.
bool MayPass(const absl::Status& status);

// Repeats `attempt` with pauses while its error may pass, for up to `patience` or until an
// Interruption. Returns its last result.
absl::Status Insist(absl::FunctionRef<absl::Status()> attempt, Duration patience = kOutageMax);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_TRANSFER_PATIENCE_H_

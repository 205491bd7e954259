// How a server's process ends when it can't go on, for whoever supervises it.
#ifndef RINGLEADER_COMMON_PROCESS_EXIT_CODE_H_
#define RINGLEADER_COMMON_PROCESS_EXIT_CODE_H_

#include "absl/status/status.h"

namespace ringleader {

// It would end so again: wrong options, a taken port, data of another cluster or of a newer build.
inline constexpr int kExitUsage = 2;
// It may go better next time: a disk failed, was full, or was mounted read-only after an error.
inline constexpr int kExitFatal = 70;

inline int ExitCodeOf(const absl::Status& why) {
  const bool is_usage = absl::IsFailedPrecondition(why) || absl::IsInvalidArgument(why) ||
                        absl::IsPermissionDenied(why) || absl::IsUnavailable(why);
  return is_usage ? kExitUsage : kExitFatal;
}

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_PROCESS_EXIT_CODE_H_

// The distance by which `ringctl recover` raises a group's term and epoch.
#ifndef RINGLEADER_COMMON_PROCESS_RECOVERY_MARGIN_H_
#define RINGLEADER_COMMON_PROCESS_RECOVERY_MARGIN_H_

#include <cstdint>

namespace ringleader::coordinator {

// The former members may have reached later terms and configurations than any survivor has seen.
// The rebuilt group continues this far above the highest that is known.
inline constexpr uint64_t kRecoveryMargin = 1000;

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COMMON_PROCESS_RECOVERY_MARGIN_H_

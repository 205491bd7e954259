// Parses the durations and times of options, such as 30m or 7d.
#ifndef RINGLEADER_CTL_FRAME_DURATIONS_H_
#define RINGLEADER_CTL_FRAME_DURATIONS_H_

#include <cstdint>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "ringleader/error.h"

namespace ringleader::ctl {

inline absl::StatusOr<uint32_t> ParseSeconds(absl::string_view option, absl::string_view text) {
  absl::Duration duration;
  const bool is_days = absl::ConsumeSuffix(&text, "d");
  if (absl::ParseDuration(absl::StrCat(text, is_days ? "h" : ""), &duration)) {
    const int64_t seconds = absl::ToInt64Seconds(duration * (is_days ? 24 : 1));
    if (seconds >= 1 && seconds <= UINT32_MAX) return static_cast<uint32_t>(seconds);
  }
  return MakeError(ErrorKind::kValidation,
                   absl::StrCat(option, " must be a duration such as 30m, 6h or 7d"));
}

// Parses an age such as 30m, or a time such as 2024-05-01T12:00:00Z.
inline absl::StatusOr<absl::Time> ParseMoment(absl::string_view option, absl::string_view text,
                                              int64_t now_us) {
  if (absl::Time time; absl::ParseTime(absl::RFC3339_full, text, &time, nullptr)) return time;
  if (absl::Duration age; absl::ParseDuration(text, &age))
    return absl::FromUnixMicros(now_us) - age;
  return MakeError(ErrorKind::kValidation,
                   absl::StrCat(option, " must be an age such as 30m or 24h, or a time such as ",
                                "2024-05-01T12:00:00Z"));
}

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_FRAME_DURATIONS_H_

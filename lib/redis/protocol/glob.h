// Matches the patterns of KEYS, SCAN and CONFIG GET. Thread-safe.
#ifndef RINGLEADER_REDIS_PROTOCOL_GLOB_H_
#define RINGLEADER_REDIS_PROTOCOL_GLOB_H_

#include <cstddef>

#include "absl/strings/string_view.h"

namespace ringleader::redis {

// Matching takes time in proportion to the product of both lengths, so commands refuse longer
// patterns.
inline constexpr size_t kPatternBytesMax = 1024;

// Supports *, ?, [a-z], [^abc] and escapes with a backslash.
bool MatchesGlob(absl::string_view pattern, absl::string_view text);

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_PROTOCOL_GLOB_H_

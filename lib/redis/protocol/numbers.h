// Converts numbers to and from text by the rules of Redis 7.0. Thread-safe.
#ifndef RINGLEADER_REDIS_PROTOCOL_NUMBERS_H_
#define RINGLEADER_REDIS_PROTOCOL_NUMBERS_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"

namespace ringleader::redis {

// Accepts only the canonical form: no plus sign, space or leading zero.
std::optional<int64_t> ParseInteger(absl::string_view text);
// Both accept infinities, and refuse NaN and numbers outside the type's range.
std::optional<double> ParseDouble(const std::string& text);
std::optional<long double> ParseLongDouble(const std::string& text);

std::string FormatDouble(double number);
// Returns a finite number without an exponent, as INCRBYFLOAT stores it.
std::string FormatLongDouble(long double number);

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_PROTOCOL_NUMBERS_H_

#include "redis/protocol/numbers.h"

#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdlib>

#include "absl/strings/ascii.h"
#include "absl/strings/str_format.h"
#include "absl/strings/strip.h"

namespace ringleader::redis {
namespace {

constexpr size_t kFloatTextBytesMax = 5 << 10;

template <typename Number>
std::optional<Number> ParseFloat(const std::string& text, Number (*convert)(const char*, char**)) {
  if (text.empty() || text.size() >= kFloatTextBytesMax || absl::ascii_isspace(text[0]))
    return std::nullopt;
  char* end = nullptr;
  errno = 0;
  const Number number = convert(text.c_str(), &end);
  if (end != text.c_str() + text.size() || std::isnan(number)) return std::nullopt;
  if (errno == ERANGE && (std::isinf(number) || number == 0)) return std::nullopt;
  return number;
}

}  // namespace

std::optional<int64_t> ParseInteger(absl::string_view text) {
  const absl::string_view digits = absl::StripPrefix(text, "-");
  if (digits.empty() || (digits[0] == '0' && text.size() > 1)) return std::nullopt;
  int64_t number = 0;
  const char* const end = text.data() + text.size();
  const std::from_chars_result result = std::from_chars(text.data(), end, number);
  if (result.ec != std::errc() || result.ptr != end) return std::nullopt;
  return number;
}

std::optional<double> ParseDouble(const std::string& text) {
  return ParseFloat<double>(text, std::strtod);
}

std::optional<long double> ParseLongDouble(const std::string& text) {
  return ParseFloat<long double>(text, std::strtold);
}

std::string FormatDouble(double number) { return absl::StrFormat("%.17g", number); }

std::string FormatLongDouble(long double number) {
  std::string text = absl::StrFormat("%.17Lf", number);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.back() == '.') text.pop_back();
  return text == "-0" ? "0" : text;
}

}  // namespace ringleader::redis

#include "redis/protocol/numbers.h"

#include <array>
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

// Uses the fewest digits that identify the number, and an exponent where Redis 7.2 does.
std::string FormatDouble(double number) {
  if (!std::isfinite(number) || (std::abs(number) <= 0x1p62 && number == std::trunc(number)))
    return absl::StrFormat("%.0f", number);
  if (number < 0) return FormatDouble(-number).insert(0, 1, '-');
  std::array<char, 32> buffer{};
  const std::string text(
      buffer.data(),
      std::to_chars(buffer.begin(), buffer.end(), number, std::chars_format::scientific).ptr);
  const std::string mantissa = text.substr(0, text.find('e'));
  const int64_t exponent = std::strtol(&text[mantissa.size() + 1], nullptr, 10);
  std::string digits = mantissa;
  std::erase(digits, '.');
  const int64_t last_place = exponent + 1 - std::ssize(digits);
  if (last_place > 7 || (last_place <= -7 && std::abs(exponent) >= 4))
    return absl::StrFormat("%se%+d", mantissa, exponent);
  if (last_place >= 0) return digits.append(last_place, '0');
  if (exponent < 0) digits.insert(0, -exponent, '0');
  return digits.insert(std::max<int64_t>(exponent, 0) + 1, 1, '.');
}

std::string FormatLongDouble(long double number) {
  std::string text = absl::StrFormat("%.17Lf", number);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.back() == '.') text.pop_back();
  return text == "-0" ? "0" : text;
}

}  // namespace ringleader::redis

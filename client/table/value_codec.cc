#include "ringleader/value_codec.h"

#include "absl/numeric/int128.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace ringleader::codec_internal {
namespace {

template <typename... Parts>
absl::Status Inconvertible(const Parts&... parts) {
  return MakeError(ErrorKind::kValidation, absl::StrCat(parts...));
}

}  // namespace

absl::Status WrongType(const AttributeValue& found, absl::string_view expected) {
  return Inconvertible("expected type ", expected, ", found ", model::TypeName(found.type()));
}

absl::Status DoesNotFit(const Decimal& number) {
  return Inconvertible(number.ToString(), " does not fit the C++ type; Decimal holds every number");
}

absl::Status InAttribute(absl::string_view name, const absl::Status& cause) {
  return Inconvertible("attribute ", name, ": ", cause.message());
}

absl::Status InElement(size_t index, const absl::Status& cause) {
  return Inconvertible("element ", index, ": ", cause.message());
}

absl::StatusOr<AttributeValue> NumberOf(const absl::StatusOr<Decimal>& number) {
  if (!number.ok()) return Inconvertible(number.status().message());
  return AttributeValue::Number(*number);
}

absl::StatusOr<AttributeValue> SecondsOfTicks(int64_t ticks, std::chrono::nanoseconds tick) {
  const absl::int128 nanos = absl::int128(ticks) * tick.count();
  std::string text = "e-9";
  for (absl::int128 rest = nanos < 0 ? -nanos : nanos; rest != 0; rest /= 10)
    text.insert(text.begin(), static_cast<char>('0' + static_cast<int>(rest % 10)));
  return NumberOf(Decimal::Parse((nanos < 0 ? "-0" : "0") + text));
}

absl::StatusOr<int64_t> TicksOfSeconds(const AttributeValue& seconds,
                                       std::chrono::nanoseconds tick) {
  if (!seconds.is_number()) return WrongType(seconds, "N");
  std::pair<std::string, std::string> digits = absl::StrSplit(seconds.number().ToString(), '.');
  digits.second.resize(9, '0');
  absl::int128 nanos = 0;
  if (!absl::SimpleAtoi(digits.first + digits.second, &nanos)) return DoesNotFit(seconds.number());
  const absl::int128 ticks = nanos / tick.count();
  if (ticks < INT64_MIN || ticks > INT64_MAX) return DoesNotFit(seconds.number());
  return static_cast<int64_t>(ticks);
}

absl::StatusOr<AttributeValue> SetOfList(const absl::StatusOr<AttributeValue>& list) {
  if (!list.ok()) return list.status();
  if (list->list().empty()) return Inconvertible("a set cannot be empty; leave the attribute out");
  const AttributeValue& first = list->list().front();
  std::vector<Decimal> numbers;
  std::vector<std::string> strings;
  for (const AttributeValue& element : list->list()) {
    if (element.type() != first.type()) return WrongType(element, model::TypeName(first.type()));
    if (element.is_number()) {
      numbers.push_back(element.number());
    } else if (element.is_string() || element.is_binary()) {
      strings.push_back(element.bytes());
    } else {
      return WrongType(element, "S, N or B in a set");
    }
  }
  if (first.is_number()) return AttributeValue::NumberSet(std::move(numbers));
  return first.is_string() ? AttributeValue::StringSet(std::move(strings))
                           : AttributeValue::BinarySet(std::move(strings));
}

absl::StatusOr<AttributeValue> ListOfSet(const AttributeValue& set) {
  if (!set.is_set()) return WrongType(set, "SS, NS or BS");
  AttributeValue::List list;
  if (set.type() == AttributeType::kNumberSet) {
    for (const Decimal& number : set.number_set()) list.push_back(AttributeValue::Number(number));
  } else {
    const bool is_text = set.type() == AttributeType::kStringSet;
    for (const std::string& bytes : set.byte_elements())
      list.push_back(is_text ? AttributeValue::String(bytes) : AttributeValue::Binary(bytes));
  }
  return AttributeValue::FromList(std::move(list));
}

}  // namespace ringleader::codec_internal

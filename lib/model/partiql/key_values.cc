#include "model/partiql/key_values.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "model/error.h"

namespace ringleader::model::partiql {
namespace {

using ValueList = std::vector<const AttributeValue*>;

// Beyond this, a condition is left to the filter.
constexpr size_t kKeyBranchesMax = 1024;

// Returns the operands after the first, if the first is the attribute and the others are values.
ValueList ValuesAfter(const KeyAttribute& attribute, const Term& term) {
  if (term.operands.empty() || !term.operands.front().IsAttribute(attribute.name)) return {};
  ValueList values;
  for (size_t i = 1; i < term.operands.size(); ++i) {
    const std::optional<AttributeValue>& value = term.operands[i].value;
    if (!value.has_value()) return {};
    values.push_back(&*value);
  }
  return values;
}

// Returns the value that a term of two operands compares the attribute with, or null.
const AttributeValue* ComparedValue(const Term& term, const KeyAttribute& attribute) {
  if (term.operands.size() != 2) return nullptr;
  const bool is_first = term.operands[0].IsAttribute(attribute.name);
  if (!is_first && !term.operands[1].IsAttribute(attribute.name)) return nullptr;
  const std::optional<AttributeValue>& value = term.operands[is_first ? 1 : 0].value;
  return value.has_value() ? &*value : nullptr;
}

// An empty intersection becomes a single value, which costs one read and matches nothing.
ValueRange Intersection(const ValueRange& a, const ValueRange& b) {
  const ValueRange& later = a.StartsBefore(b) ? b : a;
  const ValueRange& earlier = a.EndsAfter(b) ? b : a;
  if (!a.Overlaps(b)) return {.low = later.low, .high = later.low};
  if (&later == &earlier) return later;
  return {later.low, earlier.high, later.excludes_low, earlier.excludes_high};
}

KeyBranch Intersection(KeyBranch a, const KeyBranch& b) {
  a.is_widened |= b.is_widened;
  for (size_t i = 0; i < a.ranges.size(); ++i) {
    ValueRange& range = a.ranges[i];
    if (!b.ranges[i].is_bounded() || range == b.ranges[i]) continue;
    a.is_widened |= range.is_bounded();
    range = range.is_bounded() ? Intersection(range, b.ranges[i]) : b.ranges[i];
  }
  return a;
}

bool LiesBelow(const ValueRange& a, const ValueRange& b) {
  if (a.high == nullptr || b.low == nullptr) return false;
  const int order = CompareKeyValues(*a.high, *b.low);
  return order < 0 || (order == 0 && (a.excludes_high || b.excludes_low));
}

bool CanBeSortKey(const KeyAttribute& attribute, const AttributeValue* value) {
  return value != nullptr && value->type() == attribute.type &&
         ValidateKeyBytes(attribute, *value, /*is_partition_key=*/false).ok();
}

}  // namespace

const AttributeValue* EqualValue(const Term& term, const KeyAttribute& attribute) {
  return term.operation == "=" ? ComparedValue(term, attribute) : nullptr;
}

absl::Status CheckKeyType(const KeyAttribute& attribute, const AttributeValue& value) {
  if (value.type() == attribute.type) return absl::OkStatus();
  if (value.type() > AttributeType::kBinary) {
    return ValidationError(absl::StrCat("Key value must be of type S, N, or B. Key name: ",
                                        attribute.name, ", Key type: ", TypeName(value.type())));
  }
  return ValidationError(
      "Key attribute's data type should match its data type in table's schema: Key " +
      attribute.name);
}

int CompareKeyValues(const AttributeValue& a, const AttributeValue& b) {
  if (a.type() != b.type()) return a.type() < b.type() ? -1 : 1;
  if (a.type() > AttributeType::kBinary || a == b) return 0;
  return (a.is_number() ? a.number() < b.number() : a.bytes() < b.bytes()) ? -1 : 1;
}

bool ValueRange::is_point() const {
  return low != nullptr && high != nullptr && !excludes_low && !excludes_high &&
         CompareKeyValues(*low, *high) == 0;
}

bool ValueRange::StartsBefore(const ValueRange& other) const {
  if (low == nullptr || other.low == nullptr) return other.low != nullptr;
  const int order = CompareKeyValues(*low, *other.low);
  return order < 0 || (order == 0 && !excludes_low && other.excludes_low);
}

bool ValueRange::EndsAfter(const ValueRange& other) const {
  if (high == nullptr || other.high == nullptr) return other.high != nullptr;
  const int order = CompareKeyValues(*high, *other.high);
  return order > 0 || (order == 0 && !excludes_high && other.excludes_high);
}

bool ValueRange::Overlaps(const ValueRange& other) const {
  return !LiesBelow(*this, other) && !LiesBelow(other, *this);
}

bool ValueRange::operator==(const ValueRange& other) const {
  return !StartsBefore(other) && !other.StartsBefore(*this) && !EndsAfter(other) &&
         !other.EndsAfter(*this);
}

KeyBranches::KeyBranches(const Conjunction& conditions, std::vector<const KeyAttribute*> key,
                         size_t partition_attributes)
    : key_(std::move(key)), partition_attributes_(partition_attributes), all_(OfAll(conditions)) {}

bool KeyBranches::ArePartitioned(const Branches& branches) const {
  return std::ranges::all_of(branches, [this](const KeyBranch& branch) {
    return std::all_of(branch.ranges.begin(),
                       branch.ranges.begin() + static_cast<ptrdiff_t>(partition_attributes_),
                       [](const ValueRange& range) { return range.is_point(); });
  });
}

bool KeyBranches::HaveSamePartition(const KeyBranch& a, const KeyBranch& b) const {
  return std::equal(a.ranges.begin(),
                    a.ranges.begin() + static_cast<ptrdiff_t>(partition_attributes_),
                    b.ranges.begin());
}

bool KeyBranches::NamesKey(const Term& term) const {
  return std::ranges::any_of(
             key_, [&term](const KeyAttribute* each) { return term.IsAttribute(each->name); }) ||
         std::ranges::any_of(term.operands, [this](const Term& each) { return NamesKey(each); });
}

KeyBranches::Branches KeyBranches::Everything(bool is_widened) const {
  return {{std::vector<ValueRange>(key_.size()), is_widened}};
}

// The conditions that name partition keys go first, so that the limit never turns them into a scan.
KeyBranches::Branches KeyBranches::OfAll(const Conjunction& conditions) {
  std::vector<Branches> parts;
  for (const Term* condition : conditions) parts.push_back(Of(*condition));
  std::stable_partition(parts.begin(), parts.end(),
                        [this](const Branches& part) { return ArePartitioned(part); });
  Branches product = Everything(false);
  for (Branches& part : parts) {
    if (product.size() * part.size() > kKeyBranchesMax) part = Everything(true);
    Branches longer;
    for (const KeyBranch& left : product) {
      for (const KeyBranch& right : part) longer.push_back(Intersection(left, right));
    }
    product = std::move(longer);
  }
  return product;
}

KeyBranches::Branches KeyBranches::OfAny(const Term& term) {
  Branches branches;
  for (const Term& operand : term.operands) {
    std::ranges::move(Of(operand), std::back_inserter(branches));
    if (branches.size() > kKeyBranchesMax) return Everything(true);
  }
  return branches;
}

KeyBranches::Branches KeyBranches::Of(const Term& term) {
  if (!NamesKey(term)) return Everything(false);
  if (term.operation == "OR") return OfAny(term);
  if (term.operation == "AND") {
    Conjunction conditions;
    for (const Term& operand : term.operands) conditions.push_back(&operand);
    return OfAll(conditions);
  }
  Branches branches;
  for (size_t i = 0; i < key_.size() && branches.empty(); ++i) {
    for (const ValueRange& range : RangesOf(term, *key_[i]))
      branches.emplace_back(Everything(false).front()).ranges[i] = range;
  }
  return branches.empty() ? Everything(true) : branches;
}

// The end of a prefix of a string may not be valid UTF-8, so it serves only for comparisons.
ValueRange KeyBranches::RangeOfPrefix(const AttributeValue& prefix) {
  std::string end = prefix.bytes();
  end.erase(end.find_last_not_of('\xff') + 1);
  if (end.empty()) return {.low = &prefix, .is_prefix = true};
  end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  prefix_ends_.emplace_back().SetBytes(prefix.type(), end);
  return {.low = &prefix, .high = &prefix_ends_.back(), .excludes_high = true, .is_prefix = true};
}

// The value of an equality may have any type, because the planner has to report a wrong one.
std::vector<ValueRange> KeyBranches::RangesOf(const Term& term, const KeyAttribute& attribute) {
  const std::string& operation = term.operation;
  if (const AttributeValue* value = EqualValue(term, attribute)) return {{value, value}};
  const ValueList values = ValuesAfter(attribute, term);
  std::vector<ValueRange> ranges;
  if (operation == "IN") {
    for (const AttributeValue* value : values) ranges.push_back({value, value});
    return ranges;
  }
  const auto is_usable = [&attribute](const AttributeValue* value) {
    return CanBeSortKey(attribute, value);
  };
  if (operation == "BETWEEN" && values.size() == 2 && std::ranges::all_of(values, is_usable))
    return {{values[0], values[1]}};
  if (operation == "begins_with" && values.size() == 1 && is_usable(values[0]) &&
      !values[0]->is_number())
    return {RangeOfPrefix(*values[0])};
  const bool is_less = operation == "<" || operation == "<=";
  const AttributeValue* value = ComparedValue(term, attribute);
  if ((!is_less && operation != ">" && operation != ">=") || !is_usable(value)) return ranges;
  const bool is_strict = operation.size() == 1;
  if (is_less == term.operands[0].IsAttribute(attribute.name))
    return {{.high = value, .excludes_high = is_strict}};
  return {{.low = value, .excludes_low = is_strict}};
}

}  // namespace ringleader::model::partiql

// Finds the values to which a WHERE clause restricts key attributes. Thread-compatible.
#ifndef RINGLEADER_MODEL_PARTIQL_KEY_VALUES_H_
#define RINGLEADER_MODEL_PARTIQL_KEY_VALUES_H_

#include <deque>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "model/partiql/expression_writer.h"
#include "model/table_schema.h"

namespace ringleader::model::partiql {

// Returns the value of `attribute = value` or `value = attribute`, or null for any other term.
const AttributeValue* EqualValue(const Term& term, const KeyAttribute& attribute);

absl::Status CheckKeyType(const KeyAttribute& attribute, const AttributeValue& value);

// Orders values by type, and those of one key type as keys. Returns -1, 0 or 1.
int CompareKeyValues(const AttributeValue& a, const AttributeValue& b);

// An interval of the values of one attribute. A null bound is no bound.
struct ValueRange {
  const AttributeValue* low = nullptr;
  const AttributeValue* high = nullptr;
  bool excludes_low = false;
  bool excludes_high = false;
  bool is_prefix = false;  // it is exactly the values that begin with `low`

  bool is_point() const;
  bool is_bounded() const { return low != nullptr || high != nullptr; }
  bool StartsBefore(const ValueRange& other) const;
  bool EndsAfter(const ValueRange& other) const;
  bool Overlaps(const ValueRange& other) const;
  bool operator==(const ValueRange& other) const;
};

// One way in which the conditions can hold, such as one side of an OR.
struct KeyBranch {
  std::vector<ValueRange> ranges;  // one for each key attribute
  bool is_widened = false;         // a condition on a key is not one plain range
};

// KeyBranches holds branches that together cover every item for which the conditions hold, and may
// cover more. They point into the conditions and into this object.
class KeyBranches {
 public:
  // The first `partition_attributes` of `key` form the partition key.
  KeyBranches(const Conjunction& conditions, std::vector<const KeyAttribute*> key,
              size_t partition_attributes);
  KeyBranches(const KeyBranches&) = delete;
  KeyBranches& operator=(const KeyBranches&) = delete;

  const std::vector<KeyBranch>& all() const { return all_; }
  // Returns true if every branch names one partition key.
  bool ArePartitioned() const { return ArePartitioned(all_); }
  bool HaveSamePartition(const KeyBranch& a, const KeyBranch& b) const;

 private:
  using Branches = std::vector<KeyBranch>;

  bool ArePartitioned(const Branches& branches) const;
  bool NamesKey(const Term& term) const;
  Branches Everything(bool is_widened) const;
  Branches OfAll(const Conjunction& conditions);
  Branches OfAny(const Term& term);
  Branches Of(const Term& term);
  // Returns nothing if the term does not restrict the attribute to ranges.
  std::vector<ValueRange> RangesOf(const Term& term, const KeyAttribute& attribute);
  ValueRange RangeOfPrefix(const AttributeValue& prefix);

  const std::vector<const KeyAttribute*> key_;
  const size_t partition_attributes_;
  std::deque<AttributeValue> prefix_ends_;
  Branches all_;
};

}  // namespace ringleader::model::partiql

#endif  // RINGLEADER_MODEL_PARTIQL_KEY_VALUES_H_

#include "model/partiql/key_reads.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "model/error.h"
#include "model/item_codec.h"
#include "model/partiql/plan.h"

namespace ringleader::model::partiql {
namespace {

// A key condition with two bounds is a BETWEEN, which includes both.
ValueRange Expressible(ValueRange range) {
  if (range.is_prefix) return range;
  if (range.high != nullptr && range.high->is_string() && !IsUtf8(range.high->string()))
    range.high = nullptr;
  if (range.low != nullptr && range.high != nullptr)
    range.excludes_low = range.excludes_high = false;
  return range;
}

// `sorted` is in ascending order of partition keys and of the ranges' starts.
std::vector<KeyBranch> MergedReads(const std::vector<KeyBranch>& sorted,
                                   const KeyBranches& branches, size_t partition_attributes,
                                   bool merges_all) {
  std::vector<KeyBranch> reads;
  for (const KeyBranch& next : sorted) {
    if (reads.empty() || !branches.HaveSamePartition(reads.back(), next)) {
      reads.push_back(next);
    } else if (next.ranges.size() > partition_attributes) {
      ValueRange& last = reads.back().ranges.back();
      const ValueRange& range = next.ranges.back();
      if (!merges_all && !last.Overlaps(range)) {
        reads.push_back(next);
      } else if (range.EndsAfter(last)) {
        last = Expressible({last.low, range.high, last.excludes_low, range.excludes_high});
      }
    }
  }
  return reads;
}

}  // namespace

absl::StatusOr<std::vector<KeyBranch>> ReadsOfBranches(const KeyBranches& branches,
                                                       const std::vector<const KeyAttribute*>& key,
                                                       size_t partition_attributes) {
  std::vector<KeyBranch> sorted = branches.all();
  for (KeyBranch& branch : sorted) {
    branch.ranges.resize(std::min(key.size(), partition_attributes + 1));
    for (size_t i = 0; i < branch.ranges.size(); ++i) {
      ValueRange& range = branch.ranges[i];
      if (range.is_point()) {
        RETURN_IF_ERROR(CheckKeyType(*key[i], *range.low));
        RETURN_IF_ERROR(ValidateKeyBytes(*key[i], *range.low, i < partition_attributes));
      }
      range = Expressible(range);
    }
  }
  std::ranges::sort(sorted, [](const KeyBranch& a, const KeyBranch& b) {
    return std::ranges::lexicographical_compare(
        a.ranges, b.ranges,
        [](const ValueRange& x, const ValueRange& y) { return x.StartsBefore(y); });
  });
  for (const bool merges_all : {false, true}) {
    std::vector<KeyBranch> reads = MergedReads(sorted, branches, partition_attributes, merges_all);
    if (reads.size() <= kReadsMax) return reads;
  }
  return ValidationError(
      absl::StrCat("Too many decomposed read operations for a given query. At most ", kReadsMax,
                   " partition keys are allowed"));
}

std::string RangeCondition(const ValueRange& range, absl::string_view name, absl::string_view low,
                           absl::string_view high) {
  if (range.is_prefix) return absl::StrCat("begins_with(", name, ",", low, ")");
  if (range.is_point()) return absl::StrCat(name, "=", low);
  if (range.low == nullptr) return absl::StrCat(name, range.excludes_high ? "<" : "<=", high);
  if (range.high == nullptr) return absl::StrCat(name, range.excludes_low ? ">" : ">=", low);
  return absl::StrCat(name, " BETWEEN ", low, " AND ", high);
}

}  // namespace ringleader::model::partiql

// The unions, intersections and differences of sorted sets. A set counts as one with scores of 1.
#include <algorithm>
#include <cmath>
#include <map>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "redis/commands/command.h"
#include "redis/protocol/numbers.h"

namespace ringleader::redis {
namespace {

// Bounds the work of a command that names one large key many times.
constexpr size_t kOperandMembersMax = 2'000'000;
constexpr size_t kOperandsBytesMax = 128 << 20;
// The memory of a member in an operand, and in the map of totals.
constexpr size_t kOperandMemberBytes = 40;
constexpr size_t kTotalBytes = 64;

enum class Combination : uint8_t { kUnion, kIntersection, kDifference };

struct Operand {
  std::vector<std::pair<std::string, double>> members;
  double weight = 1;
};

struct Combining {
  Combination combination = Combination::kUnion;
  std::vector<Operand> operands;
  size_t options_at = 0;
  std::string aggregate = "sum";
  bool with_scores = false;
};

absl::StatusOr<Combining> OperandsOf(Call& call, Combination combination, size_t count_at) {
  ASSIGN_OR_RETURN(const int64_t count, IntegerOf(call[count_at]));
  if (count < 1)
    return Refusal(absl::StrCat("at least 1 input key is needed for '", call.name(), "' command"));
  Combining combining{.combination = combination,
                      .options_at = count_at + 1 + static_cast<size_t>(count)};
  if (combining.options_at > call.size()) return SyntaxError();
  size_t members = 0;
  size_t bytes = 0;
  for (size_t at = count_at + 1; at < combining.options_at; ++at) {
    ASSIGN_OR_RETURN(const Value* const value, call.Find(at));
    Operand& operand = combining.operands.emplace_back();
    if (value == nullptr) continue;
    bytes += value->bytes();
    if (bytes > kOperandsBytesMax)
      return Refusal(absl::StrCat("the keys may have at most ", kOperandsBytesMax, " bytes"));
    RETURN_IF_ERROR(call.keyspace.Reserve(value->count() * kOperandMemberBytes));
    if (const auto* set = std::get_if<Set>(&value->data)) {
      const std::vector<absl::string_view> listed = set->Members();
      operand.members.reserve(listed.size());
      for (const absl::string_view member : listed) operand.members.emplace_back(member, 1);
    } else if (const auto* sorted = std::get_if<SortedSet>(&value->data)) {
      SortedSet::Entries listed = sorted->Range(sorted->all());
      operand.members.reserve(listed.size());
      for (auto& [score, member] : listed) operand.members.emplace_back(std::move(member), score);
    } else {
      return WrongType();
    }
    members += operand.members.size();
    if (members > kOperandMembersMax)
      return Refusal(absl::StrCat("the keys may have at most ", kOperandMembersMax, " members"));
  }
  return combining;
}

absl::Status ReadCombiningOptions(const Call& call, bool stores, Combining& combining) {
  const bool has_weights = combining.combination != Combination::kDifference;
  for (size_t at = combining.options_at; at < call.size(); ++at) {
    const size_t left = call.size() - at - 1;
    if (has_weights && IsWord(call[at], "weights") && left >= combining.operands.size()) {
      for (Operand& operand : combining.operands) {
        const std::optional<double> weight = ParseDouble(call[++at]);
        if (!weight.has_value()) return Refusal("weight value is not a float");
        operand.weight = *weight;
      }
    } else if (has_weights && IsWord(call[at], "aggregate") && left >= 1) {
      const std::string& word = combining.aggregate = absl::AsciiStrToLower(call[++at]);
      if (word != "sum" && word != "min" && word != "max") return SyntaxError();
    } else if (!stores && IsWord(call[at], "withscores")) {
      combining.with_scores = true;
    } else {
      return SyntaxError();
    }
  }
  return absl::OkStatus();
}

double ZeroIfNan(double number) { return std::isnan(number) ? 0 : number; }

double Aggregate(const std::string& aggregate, double a, double b) {
  if (aggregate == "sum") return ZeroIfNan(a + b);
  return aggregate == "min" ? std::min(a, b) : std::max(a, b);
}

absl::StatusOr<SortedSet> Combine(Keyspace& keyspace, Combining& combining) {
  std::vector<Operand>& operands = combining.operands;
  const bool is_difference = combining.combination == Combination::kDifference;
  // Redis adds the scores of the smaller sets first, which decides how sums are rounded.
  if (!is_difference) {
    std::stable_sort(operands.begin(), operands.end(), [](const Operand& a, const Operand& b) {
      return a.members.size() < b.members.size();
    });
  }
  std::map<absl::string_view, std::pair<double, size_t>> totals;  // the score and its operands
  for (const Operand& operand : operands) {
    for (const auto& [member, score] : operand.members) {
      if (is_difference && &operand != &operands.front()) {
        totals.erase(member);
        continue;
      }
      auto& [total, count] = totals[member];
      if (count == 0) RETURN_IF_ERROR(keyspace.Reserve(kTotalBytes));
      const double weighted = ZeroIfNan(score * operand.weight);
      total = count++ == 0 ? weighted : Aggregate(combining.aggregate, total, weighted);
    }
  }
  auto result = keyspace.NewCollection<SortedSet>();
  for (const auto& [member, total] : totals) {
    if (combining.combination != Combination::kIntersection || total.second == operands.size())
      result.Put(member, total.first);
  }
  return result;
}

template <Combination combination, bool stores>
absl::Status ZCombine(Call& call) {
  ASSIGN_OR_RETURN(Combining combining, OperandsOf(call, combination, stores ? 2 : 1));
  RETURN_IF_ERROR(ReadCombiningOptions(call, stores, combining));
  ASSIGN_OR_RETURN(SortedSet result, Combine(call.keyspace, combining));
  if (stores) return call.StoreAndReply(1, std::move(result));
  WriteEntries(result.Range(result.all()), combining.with_scores, call.reply);
  return absl::OkStatus();
}

absl::Status ZInterCard(Call& call) {
  ASSIGN_OR_RETURN(Combining combining, OperandsOf(call, Combination::kIntersection, 1));
  ASSIGN_OR_RETURN(const size_t limit, CardinalityLimitOf(call.arguments, combining.options_at));
  ASSIGN_OR_RETURN(const SortedSet result, Combine(call.keyspace, combining));
  return call.ReplyCount(limit == 0 ? result.size() : std::min(limit, result.size()));
}

}  // namespace

std::vector<Command> SortedSetAlgebraCommands() {
  using enum Combination;
  constexpr KeyPositions kStoredKeys = {.first = 1, .last = 1, .count_at = 2};
  return {{"zunion", -3, kReads, ZCombine<kUnion, false>, kCountedKeys},
          {"zinter", -3, kReads, ZCombine<kIntersection, false>, kCountedKeys},
          {"zdiff", -3, kReads, ZCombine<kDifference, false>, kCountedKeys},
          {"zunionstore", -4, kGrows, ZCombine<kUnion, true>, kStoredKeys},
          {"zinterstore", -4, kGrows, ZCombine<kIntersection, true>, kStoredKeys},
          {"zdiffstore", -4, kGrows, ZCombine<kDifference, true>, kStoredKeys},
          {"zintercard", -3, kReads, ZInterCard, kCountedKeys}};
}

}  // namespace ringleader::redis

// SORT and SORT_RO.
#include <algorithm>
#include <optional>

#include "absl/strings/str_cat.h"
#include "redis/commands/command.h"
#include "redis/protocol/numbers.h"

namespace ringleader::redis {
namespace {

// Bounds the keys that the patterns of one command name, together with their lengths.
constexpr size_t kSortLookupsMax = 10'000;
constexpr size_t kSortPatternBytesMax = 1024;
// The memory of an element's copy and its row, beyond what Tree::Range counts.
constexpr size_t kSortedRowBytes = 48;

struct SortOptions {
  bool is_descending = false;
  bool is_alphabetic = false;
  bool sorts = true;
  int64_t offset = 0;
  int64_t count = -1;
  const std::string* by = nullptr;
  std::vector<const std::string*> gets;
  size_t store_at = 0;
};

struct SortRow {
  const std::string* element = nullptr;
  const std::string* weight = nullptr;
  double score = 0;
};

absl::StatusOr<SortOptions> SortOptionsOf(const Call& call, bool may_store) {
  SortOptions options;
  for (size_t at = 2; at < call.size(); ++at) {
    const size_t left = call.size() - at - 1;
    if (IsWord(call[at], "asc") || IsWord(call[at], "desc")) {
      options.is_descending = IsWord(call[at], "desc");
    } else if (IsWord(call[at], "alpha")) {
      options.is_alphabetic = true;
    } else if (IsWord(call[at], "limit") && left >= 2) {
      ASSIGN_OR_RETURN(options.offset, IntegerOf(call[++at]));
      ASSIGN_OR_RETURN(options.count, IntegerOf(call[++at]));
    } else if (left == 0 || call[at + 1].size() > kSortPatternBytesMax) {
      return SyntaxError();
    } else if (IsWord(call[at], "store") && may_store) {
      options.store_at = ++at;
    } else if (IsWord(call[at], "by")) {
      options.by = &call[++at];
      options.sorts = absl::StrContains(*options.by, '*');
    } else if (IsWord(call[at], "get")) {
      options.gets.push_back(&call[++at]);
    } else {
      return SyntaxError();
    }
  }
  return options;
}

absl::StatusOr<std::vector<std::string>> SortedElementsOf(const Value* value) {
  std::vector<std::string> elements;
  if (value == nullptr) return elements;
  if (const auto* list = std::get_if<List>(&value->data)) {
    for (const Entry* const entry : list->elements().Range(list->all()))
      elements.push_back(entry->value);
  } else if (const auto* set = std::get_if<Set>(&value->data)) {
    for (const absl::string_view member : set->Members()) elements.emplace_back(member);
  } else if (const auto* sorted = std::get_if<SortedSet>(&value->data)) {
    for (SortedSet::Entry& entry : sorted->Range(sorted->all()))
      elements.push_back(std::move(entry.second));
  } else {
    return WrongType();
  }
  return elements;
}

// Returns the string or hash field that `pattern` names for `element`, or null. A key that has not
// been read also gives null, so that one run finds all missing keys.
absl::StatusOr<const std::string*> LookUp(Call& call, absl::string_view pattern,
                                          const std::string& element) {
  if (pattern == "#") return &element;
  const size_t star = pattern.find('*');
  if (star == absl::string_view::npos || element.size() + pattern.size() > kKeyBytesMax)
    return nullptr;
  size_t arrow = pattern.find("->", star);
  if (arrow == absl::string_view::npos || arrow + 2 == pattern.size()) arrow = pattern.size();
  const Key key{call.database, absl::StrCat(pattern.substr(0, star), element,
                                            pattern.substr(star + 1, arrow - star - 1))};
  RETURN_IF_ERROR(Check(call.guard, Action::kRead, key.database, &key.name));
  Value* const value = call.keyspace.Find(key).value_or(nullptr);
  if (value == nullptr) return nullptr;
  if (arrow == pattern.size()) return call.keyspace.StringOf(*value);
  const auto* const hash = std::get_if<Hash>(&value->data);
  return hash == nullptr ? nullptr : hash->Find(std::string(pattern.substr(arrow + 2)));
}

absl::Status CheckNoneMissing(const Call& call) {
  return call.keyspace.has_missing() ? absl::UnavailableError("ERR keys have not been read")
                                     : absl::OkStatus();
}

absl::Status SortRows(Call& call, const SortOptions& options, std::vector<SortRow>& rows) {
  for (SortRow& row : rows) {
    ASSIGN_OR_RETURN(row.weight,
                     LookUp(call, options.by == nullptr ? "#" : *options.by, *row.element));
    if (options.is_alphabetic || row.weight == nullptr || row.weight->empty()) continue;
    const std::optional<double> score = ParseDouble(*row.weight);
    if (!score.has_value()) return Refusal("One or more scores can't be converted into double");
    row.score = *score;
  }
  std::stable_sort(rows.begin(), rows.end(), [&options](const SortRow& x, const SortRow& y) {
    const SortRow& a = options.is_descending ? y : x;
    const SortRow& b = options.is_descending ? x : y;
    if (!options.is_alphabetic)
      return std::tie(a.score, *a.element) < std::tie(b.score, *b.element);
    return b.weight != nullptr && (a.weight == nullptr || *a.weight < *b.weight);
  });
  return CheckNoneMissing(call);
}

absl::Status StoreSorted(Call& call, size_t at, const std::vector<const std::string*>& results) {
  RETURN_IF_ERROR(Check(call.guard, Action::kWrite, call.database, &call[at]));
  auto list = call.keyspace.NewCollection<List>();
  for (const std::string* const result : results) {
    list.Push(/*is_left=*/false, result == nullptr ? "" : *result);
    if (list.elements().bytes() > kReplyBytesMax)
      return Refusal("the sorted list is too large to store");
  }
  return call.StoreAndReply(at, std::move(list));
}

template <bool may_store>
absl::Status Sort(Call& call) {
  ASSIGN_OR_RETURN(SortOptions options, SortOptionsOf(call, may_store));
  ASSIGN_OR_RETURN(const Value* const value, call.Find(1));
  if (value != nullptr) RETURN_IF_ERROR(call.keyspace.Reserve(value->count() * kSortedRowBytes));
  ASSIGN_OR_RETURN(const std::vector<std::string> elements, SortedElementsOf(value));
  RETURN_IF_ERROR(CheckNoneMissing(call));
  std::vector<SortRow> rows;
  rows.reserve(elements.size());
  for (const std::string& element : elements) rows.push_back({&element});
  // A set has no order, so Redis sorts it wherever the result could be stored.
  if (!options.sorts && value != nullptr && std::holds_alternative<Set>(value->data) &&
      (call.is_in_script || options.store_at != 0)) {
    options.sorts = options.is_alphabetic = true;
    options.by = nullptr;
  }
  const size_t patterns = options.gets.size() + (options.sorts && options.by != nullptr ? 1 : 0);
  if (rows.size() * patterns > kSortLookupsMax)
    return Refusal(absl::StrCat("BY and GET may look up at most ", kSortLookupsMax, " keys"));
  if (options.sorts) {
    RETURN_IF_ERROR(SortRows(call, options, rows));
  } else if (options.is_descending) {
    std::reverse(rows.begin(), rows.end());
  }
  std::vector<const std::string*> results;
  int64_t left = options.count;
  for (size_t i = std::max<int64_t>(options.offset, 0); i < rows.size() && left != 0; ++i) {
    if (left > 0) --left;
    if (options.gets.empty()) results.push_back(rows[i].element);
    for (const std::string* const pattern : options.gets) {
      ASSIGN_OR_RETURN(results.emplace_back(), LookUp(call, *pattern, *rows[i].element));
    }
  }
  RETURN_IF_ERROR(CheckNoneMissing(call));
  if (options.store_at != 0) return StoreSorted(call, options.store_at, results);
  call.reply.Array(results.size());
  for (const std::string* const result : results) call.reply.BulkOrNull(result);
  return absl::OkStatus();
}

}  // namespace

std::vector<Command> SortCommands() {
  return {{"sort", -2, kGrows | kOtherKeys, Sort<true>}, {"sort_ro", -2, kOtherKeys, Sort<false>}};
}

}  // namespace ringleader::redis

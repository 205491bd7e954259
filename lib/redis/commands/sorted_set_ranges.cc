// The commands for ranges of sorted sets: by rank, by score and by member.
#include <algorithm>
#include <cmath>
#include <cstdlib>

#include "redis/commands/command.h"

namespace ringleader::redis {
namespace {

enum class RangeKind : uint8_t { kRank, kScore, kMember };

// One end of a range of scores or members.
struct RangeBound {
  bool is_exclusive = false;
  double score = 0;  // in a range of members: not 0 for the ends "-" and "+"
  absl::string_view member;

  // Returns the rank at which a range with this bound begins or ends.
  size_t RankIn(const SortedSet& set, RangeKind kind, bool is_end) const {
    const bool is_after = is_end != is_exclusive;
    if (kind == RangeKind::kScore) return is_after ? set.RankAbove(score) : set.RankOf(score);
    if (score != 0 || set.empty()) return score < 0 ? 0 : set.size();
    const std::string first = std::string(member) + std::string(is_after ? 1 : 0, '\0');
    if (set.At(0).first == set.At(set.size() - 1).first) return set.RankOf(set.At(0).first, first);
    // With different scores, Redis also assumes that the members are in order.
    Span rest = set.all();
    while (rest.size() > 0) {
      const size_t middle = rest.begin + rest.size() / 2;
      set.At(middle).second < first ? rest.begin = middle + 1 : rest.end = middle;
    }
    return rest.begin;
  }
};

absl::StatusOr<RangeBound> RangeBoundOf(const std::string& text, RangeKind kind) {
  RangeBound bound{.is_exclusive = absl::StartsWith(text, "(")};
  if (kind == RangeKind::kScore) {
    char* end = nullptr;
    bound.score = std::strtod(text.c_str() + (bound.is_exclusive ? 1 : 0), &end);
    if (*end != '\0' || std::isnan(bound.score)) return Refusal("min or max is not a float");
  } else if (text == "-" || text == "+") {
    bound.score = text == "-" ? -1 : 1;
  } else if (bound.is_exclusive || absl::StartsWith(text, "[")) {
    bound.member = absl::string_view(text).substr(1);
  } else {
    return Refusal("min or max not valid string range item");
  }
  return bound;
}

struct RangeQuery {
  RangeKind kind = RangeKind::kRank;
  bool is_reversed = false;
  size_t key_at = 1;  // the two ends follow the key
  bool with_scores = false;
  int64_t offset = 0;
  int64_t count = -1;
};

absl::StatusOr<Span> SpanByRank(Call& call, const RangeQuery& query) {
  ASSIGN_OR_RETURN(const int64_t first, IntegerOf(call[query.key_at + 1]));
  ASSIGN_OR_RETURN(const int64_t last, IntegerOf(call[query.key_at + 2]));
  ASSIGN_OR_RETURN(const SortedSet* const set, call.Open<SortedSet>(query.key_at));
  const Span span = SpanOf(first, last, set->size());
  return query.is_reversed ? Span{set->size() - span.end, set->size() - span.begin} : span;
}

// Returns the ranks that the query selects, and checks the type of its key.
absl::StatusOr<Span> RanksIn(Call& call, const RangeQuery& query) {
  if (query.kind == RangeKind::kRank) return SpanByRank(call, query);
  ASSIGN_OR_RETURN(RangeBound low, RangeBoundOf(call[query.key_at + 1], query.kind));
  ASSIGN_OR_RETURN(RangeBound high, RangeBoundOf(call[query.key_at + 2], query.kind));
  if (query.is_reversed) std::swap(low, high);
  ASSIGN_OR_RETURN(const SortedSet* const set, call.Open<SortedSet>(query.key_at));
  const Span span = {low.RankIn(*set, query.kind, false), high.RankIn(*set, query.kind, true)};
  const auto offset = static_cast<size_t>(query.offset);
  if (offset >= span.size()) return Span();
  const size_t count = std::min(span.size() - offset, static_cast<size_t>(query.count));
  const size_t begin = query.is_reversed ? span.end - offset - count : span.begin + offset;
  return Span{begin, begin + count};
}

absl::StatusOr<SortedSet::Entries> EntriesIn(Call& call, const RangeQuery& query) {
  ASSIGN_OR_RETURN(const Span span, RanksIn(call, query));
  call.counts_lookups = false;  // the key has been counted
  ASSIGN_OR_RETURN(const SortedSet* const set, call.Open<SortedSet>(query.key_at));
  SortedSet::Entries entries = set->Range(span);
  if (query.is_reversed) std::reverse(entries.begin(), entries.end());
  return entries;
}

// `is_general`: the command takes its kind and direction from options.
absl::Status ReadRangeOptions(const Call& call, bool is_general, RangeQuery& query) {
  for (size_t at = query.key_at + 3; at < call.size(); ++at) {
    const bool may_set_kind = is_general && query.kind == RangeKind::kRank;
    if (IsWord(call[at], "withscores") && query.key_at == 1) {
      query.with_scores = true;
    } else if (IsWord(call[at], "limit") && at + 2 < call.size()) {
      ASSIGN_OR_RETURN(query.offset, IntegerOf(call[++at]));
      ASSIGN_OR_RETURN(query.count, IntegerOf(call[++at]));
    } else if (IsWord(call[at], "rev") && is_general && !query.is_reversed) {
      query.is_reversed = true;
    } else if (IsWord(call[at], "byscore") && may_set_kind) {
      query.kind = RangeKind::kScore;
    } else if (IsWord(call[at], "bylex") && may_set_kind) {
      query.kind = RangeKind::kMember;
    } else {
      return SyntaxError();
    }
  }
  if (query.count != -1 && query.kind == RangeKind::kRank) {
    return Refusal(
        "syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  }
  if (query.with_scores && query.kind == RangeKind::kMember)
    return Refusal("syntax error, WITHSCORES not supported in combination with BYLEX");
  return absl::OkStatus();
}

template <RangeKind kind, bool is_reversed>
absl::Status ZRange(Call& call) {
  RangeQuery query{.kind = kind, .is_reversed = is_reversed};
  RETURN_IF_ERROR(ReadRangeOptions(call, kind == RangeKind::kRank && !is_reversed, query));
  ASSIGN_OR_RETURN(const SortedSet::Entries entries, EntriesIn(call, query));
  WriteEntries(entries, query.with_scores, call.reply);
  return absl::OkStatus();
}

absl::Status ZRangeStore(Call& call) {
  RangeQuery query{.key_at = 2};
  RETURN_IF_ERROR(ReadRangeOptions(call, /*is_general=*/true, query));
  ASSIGN_OR_RETURN(const SortedSet::Entries entries, EntriesIn(call, query));
  auto result = call.keyspace.NewCollection<SortedSet>();
  for (const auto& [score, member] : entries) result.Put(member, score);
  return call.StoreAndReply(1, std::move(result));
}

template <RangeKind kind>
absl::Status ZCount(Call& call) {
  ASSIGN_OR_RETURN(const Span span, RanksIn(call, {.kind = kind}));
  return call.ReplyCount(span.size());
}

template <RangeKind kind>
absl::Status ZRemRange(Call& call) {
  ASSIGN_OR_RETURN(const Span span, RanksIn(call, {.kind = kind}));
  if (span.size() == 0) return call.ReplyInteger(0);
  ASSIGN_OR_RETURN(SortedSet* const set, call.Open<SortedSet>(1));
  set->EraseRange(span);
  call.MarkChanged(1);
  return call.ReplyCount(span.size());
}

}  // namespace

std::vector<Command> SortedSetRangeCommands() {
  using enum RangeKind;
  return {{"zrange", -4, kReads, ZRange<kRank, false>},
          {"zrevrange", -4, kReads, ZRange<kRank, true>},
          {"zrangebyscore", -4, kReads, ZRange<kScore, false>},
          {"zrevrangebyscore", -4, kReads, ZRange<kScore, true>},
          {"zrangebylex", -4, kReads, ZRange<kMember, false>},
          {"zrevrangebylex", -4, kReads, ZRange<kMember, true>},
          {"zrangestore", -5, kGrows, ZRangeStore, kTwoKeys},
          {"zcount", 4, kReads, ZCount<kScore>},
          {"zlexcount", 4, kReads, ZCount<kMember>},
          {"zremrangebyrank", 4, kWrites, ZRemRange<kRank>},
          {"zremrangebyscore", 4, kWrites, ZRemRange<kScore>},
          {"zremrangebylex", 4, kWrites, ZRemRange<kMember>}};
}

}  // namespace ringleader::redis

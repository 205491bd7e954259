// The commands for single members of sorted sets.
#include <algorithm>
#include <cmath>
#include <optional>

#include "redis/commands/command.h"
#include "redis/protocol/glob.h"
#include "redis/protocol/numbers.h"

namespace ringleader::redis {
namespace {

struct AddOptions {
  bool if_absent = false;
  bool if_present = false;
  bool if_greater = false;
  bool if_less = false;
  bool counts_updates = false;
  bool increments = false;
  size_t pairs_at = 2;
  std::vector<double> scores;
};

absl::StatusOr<AddOptions> AddOptionsOf(const Call& call, bool increments) {
  AddOptions options{.increments = increments};
  for (size_t& at = options.pairs_at; at < call.size(); ++at) {
    bool* const option = IsWord(call[at], "nx")     ? &options.if_absent
                         : IsWord(call[at], "xx")   ? &options.if_present
                         : IsWord(call[at], "gt")   ? &options.if_greater
                         : IsWord(call[at], "lt")   ? &options.if_less
                         : IsWord(call[at], "ch")   ? &options.counts_updates
                         : IsWord(call[at], "incr") ? &options.increments
                                                    : nullptr;
    if (option == nullptr) break;
    *option = true;
  }
  const size_t left = call.size() - options.pairs_at;
  if (left == 0 || left % 2 == 1) return SyntaxError();
  if (options.if_absent && options.if_present)
    return Refusal("XX and NX options at the same time are not compatible");
  if (int{options.if_absent} + int{options.if_greater} + int{options.if_less} > 1)
    return Refusal("GT, LT, and/or NX options at the same time are not compatible");
  if (options.increments && left > 2)
    return Refusal("INCR option supports a single increment-element pair");
  for (size_t at = options.pairs_at; at < call.size(); at += 2) {
    const std::optional<double> score = ParseDouble(call[at]);
    if (!score.has_value()) return Refusal("value is not a valid float");
    options.scores.push_back(*score);
  }
  return options;
}

template <bool increments>
absl::Status ZAdd(Call& call) {
  ASSIGN_OR_RETURN(const AddOptions options, AddOptionsOf(call, increments));
  ASSIGN_OR_RETURN(SortedSet* const set, call.Open<SortedSet>(1));
  size_t counted = 0;
  std::optional<double> accepted;
  for (size_t i = 0; i < options.scores.size(); ++i) {
    const std::string& member = call[options.pairs_at + 2 * i + 1];
    const std::optional<double> old = set->Find(member);
    if (old.has_value() ? options.if_absent : options.if_present) continue;
    double score = options.scores[i];
    if (old.has_value()) {
      if (options.increments) score += *old;
      if (std::isnan(score)) return Refusal("resulting score is not a number (NaN)");
      if ((options.if_greater && score <= *old) || (options.if_less && score >= *old)) continue;
    }
    accepted = score;
    if (old == score) continue;
    set->Put(member, score);
    call.MarkChanged(1);
    if (!old.has_value() || options.counts_updates) ++counted;
  }
  if (!options.increments) return call.ReplyCount(counted);
  accepted.has_value() ? call.reply.Double(*accepted) : call.reply.Null();
  return absl::OkStatus();
}

absl::Status ZRem(Call& call) {
  ASSIGN_OR_RETURN(SortedSet* const set, call.Open<SortedSet>(1));
  const size_t before = set->size();
  for (size_t at = 2; at < call.size(); ++at) set->Erase(call[at]);
  if (set->size() != before) call.MarkChanged(1);
  return call.ReplyCount(before - set->size());
}

absl::Status ZCard(Call& call) {
  ASSIGN_OR_RETURN(const SortedSet* const set, call.Open<SortedSet>(1));
  return call.ReplyCount(set->size());
}

template <bool is_array>
absl::Status ZScore(Call& call) {
  ASSIGN_OR_RETURN(const SortedSet* const set, call.Open<SortedSet>(1));
  if (is_array) call.reply.Array(call.size() - 2);
  for (size_t at = 2; at < call.size(); ++at) {
    const std::optional<double> score = set->Find(call[at]);
    score.has_value() ? call.reply.Double(*score) : call.reply.Null();
  }
  return absl::OkStatus();
}

template <bool is_reversed>
absl::Status ZRank(Call& call) {
  if (call.size() > 4) return WrongArity(call.name());
  const bool with_score = call.size() == 4;
  if (with_score && !IsWord(call[3], "withscore")) return SyntaxError();
  ASSIGN_OR_RETURN(const SortedSet* const set, call.Open<SortedSet>(1));
  const std::optional<double> score = set->Find(call[2]);
  if (!score.has_value()) return with_score ? call.ReplyNullArray() : call.ReplyNull();
  const size_t rank = set->RankOf(*score, call[2]);
  if (with_score) call.reply.Array(2);
  call.reply.Count(is_reversed ? set->size() - 1 - rank : rank);
  if (with_score) call.reply.Double(*score);
  return absl::OkStatus();
}

SortedSet::Entries TakeEntries(SortedSet& set, bool takes_lowest, int64_t count) {
  const size_t popped = std::min(static_cast<size_t>(count), set.size());
  const Span span = takes_lowest ? Span{0, popped} : Span{set.size() - popped, set.size()};
  SortedSet::Entries entries = set.Range(span);
  if (!takes_lowest) std::reverse(entries.begin(), entries.end());
  set.EraseRange(span);
  return entries;
}

// Pops entries and writes them as an array of pairs, or as a flat array.
void PopEntries(SortedSet& set, bool takes_lowest, int64_t count, bool is_nested,
                ReplyWriter& reply) {
  const SortedSet::Entries entries = TakeEntries(set, takes_lowest, count);
  reply.Array(is_nested ? entries.size() : 2 * entries.size());
  for (const auto& [score, member] : entries) {
    if (is_nested) reply.Array(2);
    reply.Bulk(member);
    reply.Double(score);
  }
}

template <bool takes_lowest>
absl::Status BlockingZPop(Call& call) {
  ASSIGN_OR_RETURN(const int64_t timeout_ms, TimeoutMillisOf(call.arguments.back()));
  const Span keys = {1, call.size() - 1};
  for (size_t at = keys.begin; at < keys.end; ++at) {
    if (call.WaitsDespite(at, SortedSet())) continue;
    ASSIGN_OR_RETURN(SortedSet* const set, call.Open<SortedSet>(at));
    if (set->empty()) continue;
    call.reply.Array(3);
    call.reply.Bulk(call[at]);
    for (const auto& [score, member] : TakeEntries(*set, takes_lowest, 1)) {
      call.reply.Bulk(member);
      call.reply.Double(score);
    }
    call.MarkChanged(at);
    return absl::OkStatus();
  }
  return call.Block(timeout_ms, keys, SortedSet());
}

template <bool takes_lowest>
absl::Status ZPop(Call& call) {
  if (call.size() > 3) return SyntaxError();
  const bool has_count = call.size() == 3;
  ASSIGN_OR_RETURN(const int64_t count, has_count ? CountOf(call[2]) : 1);
  ASSIGN_OR_RETURN(SortedSet* const set, call.Open<SortedSet>(1));
  if (count > 0 && !set->empty()) call.MarkChanged(1);
  PopEntries(*set, takes_lowest, count, has_count && call.reply.is_resp3(), call.reply);
  return absl::OkStatus();
}

template <bool blocks>
absl::Status ZMPop(Call& call) {
  ASSIGN_OR_RETURN(const MultiPop pop, MultiPopOf(call.arguments, blocks ? 2 : 1, "min", "max"));
  ASSIGN_OR_RETURN(const int64_t timeout_ms, blocks ? TimeoutMillisOf(call[1]) : 0);
  for (size_t at = pop.keys.begin; at < pop.keys.end; ++at) {
    if (call.WaitsDespite(at, SortedSet())) continue;
    ASSIGN_OR_RETURN(SortedSet* const set, call.Open<SortedSet>(at));
    if (set->empty()) continue;
    call.reply.Array(2);
    call.reply.Bulk(call[at]);
    PopEntries(*set, pop.takes_first, pop.count, /*is_nested=*/true, call.reply);
    call.MarkChanged(at);
    return absl::OkStatus();
  }
  return blocks ? call.Block(timeout_ms, pop.keys, SortedSet()) : call.ReplyNullArray();
}

absl::Status ZRandMember(Call& call) {
  ASSIGN_OR_RETURN(const int64_t count, call.size() > 2 ? IntegerOf(call[2]) : 1);
  const bool with_scores = call.size() == 4 && IsWord(call[3], "withscores");
  if (call.size() > 3 && !with_scores) return SyntaxError();
  ASSIGN_OR_RETURN(const SortedSet* const set, call.Open<SortedSet>(1));
  ASSIGN_OR_RETURN(const auto positions, DrawPositions(count, set->size(), call.random));
  SortedSet::Entries drawn;
  size_t bytes = 0;
  for (const size_t position : positions) {
    bytes += drawn.emplace_back(set->At(position)).second.size();
    if (bytes > kReplyBytesMax) return ReplyTooLarge();
  }
  if (call.size() == 2) return call.ReplyBulkOrNull(drawn.empty() ? nullptr : &drawn[0].second);
  WriteEntries(drawn, with_scores, call.reply);
  return absl::OkStatus();
}

absl::Status ZScan(Call& call) {
  ASSIGN_OR_RETURN(const ScanOptions options, ScanOptionsOf(call.arguments, 2));
  ASSIGN_OR_RETURN(const SortedSet* const set, call.Open<SortedSet>(1));
  uint64_t cursor = set->is_small() ? 0 : options.cursor;
  std::vector<std::string> elements;
  for (const auto& [score, member] :
       set->is_small() ? set->Range(set->all()) : set->Scan(cursor, options.count)) {
    if (!MatchesGlob(options.pattern, member)) continue;
    elements.push_back(member);
    elements.push_back(FormatDouble(score));
  }
  return call.ReplyScan(cursor, elements);
}

}  // namespace

void WriteEntries(const SortedSet::Entries& entries, bool with_scores, ReplyWriter& reply) {
  with_scores ? reply.Pairs(entries.size()) : reply.Array(entries.size());
  for (const auto& [score, member] : entries) {
    if (with_scores) reply.Pair();
    reply.Bulk(member);
    if (with_scores) reply.Double(score);
  }
}

std::vector<Command> SortedSetCommands() {
  return {{"zadd", -4, kGrows, ZAdd<false>},
          {"zincrby", 4, kGrows, ZAdd<true>},
          {"zrem", -3, kWrites, ZRem},
          {"zcard", 2, kReads, ZCard},
          {"zscore", 3, kReads, ZScore<false>},
          {"zmscore", -3, kReads, ZScore<true>},
          {"zrank", -3, kReads, ZRank<false>},
          {"zrevrank", -3, kReads, ZRank<true>},
          {"zpopmin", -2, kWrites, ZPop<true>},
          {"zpopmax", -2, kWrites, ZPop<false>},
          {"zmpop", -4, kWrites, ZMPop<false>, kCountedKeys},
          {"bzpopmin", -3, kWrites | kBlocks, BlockingZPop<true>, kKeysBeforeTimeout},
          {"bzpopmax", -3, kWrites | kBlocks, BlockingZPop<false>, kKeysBeforeTimeout},
          {"bzmpop", -5, kWrites | kBlocks, ZMPop<true>, {.count_at = 2}},
          {"zrandmember", -2, kReads | kCostly, ZRandMember},
          {"zscan", -3, kReads | kCostly, ZScan}};
}

}  // namespace ringleader::redis

// The commands for sets.
#include <algorithm>
#include <set>

#include "redis/commands/command.h"
#include "redis/protocol/glob.h"

namespace ringleader::redis {
namespace {

enum class SetOperation : uint8_t { kUnion, kIntersection, kDifference };

absl::Status ReplyMembers(Call& call, const Set& set) {
  call.reply.Set(set.size());
  for (const absl::string_view member : set.Members()) call.reply.Bulk(member);
  return absl::OkStatus();
}

absl::Status SAdd(Call& call) {
  ASSIGN_OR_RETURN(Set* const set, call.Open<Set>(1));
  const size_t before = set->size();
  for (size_t at = 2; at < call.size(); ++at) {
    if (!set->contains(call[at])) set->Put(call[at]);
  }
  if (set->size() != before) call.MarkChanged(1);
  return call.ReplyCount(set->size() - before);
}

absl::Status SRem(Call& call) {
  ASSIGN_OR_RETURN(Set* const set, call.Open<Set>(1));
  const size_t before = set->size();
  for (size_t at = 2; at < call.size(); ++at) set->Erase(call[at]);
  if (set->size() != before) call.MarkChanged(1);
  return call.ReplyCount(before - set->size());
}

absl::Status SCard(Call& call) {
  ASSIGN_OR_RETURN(const Set* const set, call.Open<Set>(1));
  return call.ReplyCount(set->size());
}

absl::Status SMembers(Call& call) {
  ASSIGN_OR_RETURN(const Set* const set, call.Open<Set>(1));
  return ReplyMembers(call, *set);
}

template <bool is_array>
absl::Status SIsMember(Call& call) {
  ASSIGN_OR_RETURN(const Set* const set, call.Open<Set>(1));
  if (is_array) call.reply.Array(call.size() - 2);
  for (size_t at = 2; at < call.size(); ++at) call.reply.Count(set->contains(call[at]) ? 1 : 0);
  return absl::OkStatus();
}

absl::Status SMove(Call& call) {
  ASSIGN_OR_RETURN(Set* const source, call.Open<Set>(1));
  if (source->empty()) return call.ReplyInteger(0);
  ASSIGN_OR_RETURN(Set* const target, call.Open<Set>(2));
  if (source == target || !source->contains(call[3]))
    return call.ReplyCount(source->contains(call[3]) ? 1 : 0);
  source->Erase(call[3]);
  call.MarkChanged(1);
  if (target->Put(call[3])) call.MarkChanged(2);
  return call.ReplyInteger(1);
}

// Implements SPOP and SRANDMEMBER.
template <bool removes>
absl::Status DrawMembers(Call& call) {
  if (call.size() > 3) return SyntaxError();
  const bool has_count = call.size() == 3;
  ASSIGN_OR_RETURN(const int64_t count,
                   !has_count ? 1 : (removes ? CountOf(call[2]) : IntegerOf(call[2])));
  ASSIGN_OR_RETURN(Set* const set, call.Open<Set>(1));
  ASSIGN_OR_RETURN(const auto drawn, DrawPositions(count, set->size(), call.random));
  if (!has_count && drawn.empty()) return call.ReplyNull();
  if (has_count) removes ? call.reply.Set(drawn.size()) : call.reply.Array(drawn.size());
  std::vector<std::string> members;
  for (const size_t position : drawn) {
    call.reply.Bulk(set->At(position).first);
    if (removes) members.emplace_back(set->At(position).first);
  }
  for (const std::string& member : members) set->Erase(member);
  if (removes && !drawn.empty()) call.MarkChanged(1);
  return absl::OkStatus();
}

// An intersection reads all of only the smallest set, and a difference of only the first.
absl::StatusOr<Set> CombineSets(Call& call, SetOperation operation, Span keys) {
  std::vector<const Set*> sets;
  std::set<const Set*> seen;  // repeating a key must not repeat the work
  for (size_t at = keys.begin; at < keys.end; ++at) {
    ASSIGN_OR_RETURN(const Set* const set, call.Open<Set>(at));
    if (at == keys.begin || seen.insert(set).second) sets.push_back(set);
  }
  auto result = call.keyspace.NewCollection<Set>();
  if (operation == SetOperation::kUnion) {
    for (const Set* const set : sets) {
      for (const absl::string_view member : set->Members()) result.Put(member);
    }
    return result;
  }
  const bool intersects = operation == SetOperation::kIntersection;
  if (intersects) {
    std::stable_sort(sets.begin(), sets.end(),
                     [](const Set* a, const Set* b) { return a->size() < b->size(); });
  }
  for (const absl::string_view member : sets.front()->Members()) {
    const auto agrees = [&](const Set* other) { return other->contains(member) == intersects; };
    if (std::all_of(sets.begin() + 1, sets.end(), agrees)) result.Put(member);
  }
  return result;
}

template <SetOperation operation, bool stores>
absl::Status SCombine(Call& call) {
  ASSIGN_OR_RETURN(Set result, CombineSets(call, operation, {stores ? 2U : 1U, call.size()}));
  return stores ? call.StoreAndReply(1, std::move(result)) : ReplyMembers(call, result);
}

absl::Status SInterCard(Call& call) {
  ASSIGN_OR_RETURN(const int64_t count,
                   IntegerFrom(1, call[1], "numkeys should be greater than 0"));
  const Span keys = {2, 2 + static_cast<size_t>(count)};
  if (keys.end > call.size()) return Refusal("Number of keys can't be greater than number of args");
  ASSIGN_OR_RETURN(const size_t limit, CardinalityLimitOf(call.arguments, keys.end));
  ASSIGN_OR_RETURN(const Set result, CombineSets(call, SetOperation::kIntersection, keys));
  return call.ReplyCount(limit == 0 ? result.size() : std::min(limit, result.size()));
}

absl::Status SScan(Call& call) {
  ASSIGN_OR_RETURN(const ScanOptions options, ScanOptionsOf(call.arguments, 2));
  ASSIGN_OR_RETURN(const Set* const set, call.Open<Set>(1));
  ScannedFields scanned;
  if (set->is_small()) {
    for (const absl::string_view member : set->Members()) scanned.fields.emplace_back(member, "");
  } else {
    scanned = set->Scan(options.cursor, options.count);
  }
  std::vector<std::string> members;
  for (const Field& field : scanned.fields) {
    if (MatchesGlob(options.pattern, field.first)) members.emplace_back(field.first);
  }
  return call.ReplyScan(scanned.cursor, members);
}

}  // namespace

std::vector<Command> SetCommands() {
  using enum SetOperation;
  return {{"sadd", -3, kGrows, SAdd},
          {"srem", -3, kWrites, SRem},
          {"scard", 2, kReads, SCard},
          {"smembers", 2, kReads, SMembers},
          {"sismember", 3, kReads, SIsMember<false>},
          {"smismember", -3, kReads, SIsMember<true>},
          {"smove", 4, kWrites, SMove, kTwoKeys},
          {"spop", -2, kWrites | kCostly, DrawMembers<true>},
          {"srandmember", -2, kReads | kCostly, DrawMembers<false>},
          {"sunion", -2, kReads, SCombine<kUnion, false>, kAllKeys},
          {"sinter", -2, kReads, SCombine<kIntersection, false>, kAllKeys},
          {"sdiff", -2, kReads, SCombine<kDifference, false>, kAllKeys},
          {"sunionstore", -3, kGrows, SCombine<kUnion, true>, kAllKeys},
          {"sinterstore", -3, kGrows, SCombine<kIntersection, true>, kAllKeys},
          {"sdiffstore", -3, kGrows, SCombine<kDifference, true>, kAllKeys},
          {"sintercard", -3, kReads, SInterCard, kCountedKeys},
          {"sscan", -3, kReads | kCostly, SScan}};
}

}  // namespace ringleader::redis

// The commands for lists.
#include <algorithm>
#include <optional>

#include "redis/commands/command.h"

namespace ringleader::redis {
namespace {

std::string PopFrom(List& list, bool is_left) {
  const size_t index = is_left ? 0 : list.size() - 1;
  std::string element = list.At(index);
  list.Erase({index, index + 1});
  return element;
}

void WriteElements(const List& list, Span span, bool is_reversed, ReplyWriter& reply) {
  Tree::Entries entries = list.elements().Range(span);
  if (is_reversed) std::reverse(entries.begin(), entries.end());
  reply.Array(entries.size());
  for (const Entry* const entry : entries) reply.Bulk(entry->value);
}

void PopAndWrite(List& list, bool is_left, int64_t count, ReplyWriter& reply) {
  const size_t popped = std::min(static_cast<size_t>(count), list.size());
  const Span span = is_left ? Span{0, popped} : Span{list.size() - popped, list.size()};
  WriteElements(list, span, !is_left, reply);
  list.Erase(span);
}

std::optional<size_t> PositionIn(const List& list, int64_t index) {
  const auto size = static_cast<int64_t>(list.size());
  if (index < -size || index >= size) return std::nullopt;
  return index < 0 ? index + size : index;
}

// Returns the positions of up to `count` matches, or of all if that is 0.
std::vector<size_t> FindElements(const List& list, const std::string& element, Span span,
                                 bool is_reversed, size_t count, size_t skipped = 0) {
  std::vector<size_t> found;
  list.elements().Visit(span, is_reversed, [&](const Entry& entry, size_t position) {
    if (entry.value != element) return true;
    skipped > 0 ? void(--skipped) : found.push_back(position);
    return count == 0 || found.size() < count;
  });
  return found;
}

template <bool is_left, bool creates>
absl::Status Push(Call& call) {
  ASSIGN_OR_RETURN(List* const list, call.Open<List>(1));
  if (list->empty() && !creates) return call.ReplyInteger(0);
  for (size_t at = 2; at < call.size(); ++at) list->Push(is_left, call[at]);
  call.MarkChanged(1);
  return call.ReplyCount(list->size());
}

template <bool is_left>
absl::Status Pop(Call& call) {
  if (call.size() > 3) return WrongArity(call.name());
  const bool has_count = call.size() == 3;
  ASSIGN_OR_RETURN(const int64_t count, has_count ? CountOf(call[2]) : 1);
  ASSIGN_OR_RETURN(List* const list, call.Open<List>(1));
  if (list->empty()) return has_count ? call.ReplyNullArray() : call.ReplyNull();
  if (count > 0) call.MarkChanged(1);
  if (!has_count) return call.ReplyBulk(PopFrom(*list, is_left));
  PopAndWrite(*list, is_left, count, call.reply);
  return absl::OkStatus();
}

template <bool is_left>
absl::Status BlockingPop(Call& call) {
  ASSIGN_OR_RETURN(const int64_t timeout_ms, TimeoutMillisOf(call.arguments.back()));
  const Span keys = {1, call.size() - 1};
  for (size_t at = keys.begin; at < keys.end; ++at) {
    if (call.WaitsDespite(at, List())) continue;
    ASSIGN_OR_RETURN(List* const list, call.Open<List>(at));
    if (list->empty()) continue;
    call.reply.Array(2);
    call.reply.Bulk(call[at]);
    call.MarkChanged(at);
    return call.ReplyBulk(PopFrom(*list, is_left));
  }
  return call.Block(timeout_ms, keys, List());
}

template <bool blocks>
absl::Status LMPop(Call& call) {
  ASSIGN_OR_RETURN(const MultiPop pop, MultiPopOf(call.arguments, blocks ? 2 : 1, "left", "right"));
  ASSIGN_OR_RETURN(const int64_t timeout_ms, blocks ? TimeoutMillisOf(call[1]) : 0);
  for (size_t at = pop.keys.begin; at < pop.keys.end; ++at) {
    if (call.WaitsDespite(at, List())) continue;
    ASSIGN_OR_RETURN(List* const list, call.Open<List>(at));
    if (list->empty()) continue;
    call.reply.Array(2);
    call.reply.Bulk(call[at]);
    PopAndWrite(*list, pop.takes_first, pop.count, call.reply);
    call.MarkChanged(at);
    return absl::OkStatus();
  }
  return blocks ? call.Block(timeout_ms, pop.keys, List()) : call.ReplyNullArray();
}

absl::Status MoveElement(Call& call, bool from_left, bool to_left, bool blocks) {
  ASSIGN_OR_RETURN(const int64_t timeout_ms, blocks ? TimeoutMillisOf(call.arguments.back()) : 0);
  if (call.WaitsDespite(1, List())) return call.Block(timeout_ms, {1, 2}, List());
  ASSIGN_OR_RETURN(List* const source, call.Open<List>(1));
  if (source->empty()) {
    // A move that may not wait has another null reply than one that times out.
    if (blocks) RETURN_IF_ERROR(call.Block(timeout_ms, {1, 2}, List()));
    call.reply.Reset();
    return call.ReplyNull();
  }
  ASSIGN_OR_RETURN(List* const target, call.Open<List>(2));
  const std::string element = PopFrom(*source, from_left);
  target->Push(to_left, element);
  call.MarkChanged(1);
  call.MarkChanged(2);
  return call.ReplyBulk(element);
}

template <bool blocks>
absl::Status LMove(Call& call) {
  for (const size_t at : {3, 4}) {
    if (!IsWord(call[at], "left") && !IsWord(call[at], "right")) return SyntaxError();
  }
  return MoveElement(call, IsWord(call[3], "left"), IsWord(call[4], "left"), blocks);
}

template <bool blocks>
absl::Status RPopLPush(Call& call) {
  return MoveElement(call, /*from_left=*/false, /*to_left=*/true, blocks);
}

absl::Status LLen(Call& call) {
  ASSIGN_OR_RETURN(const List* const list, call.Open<List>(1));
  return call.ReplyCount(list->size());
}

absl::Status LIndex(Call& call) {
  ASSIGN_OR_RETURN(List* const list, call.Open<List>(1));
  if (list->empty()) return call.ReplyNull();
  ASSIGN_OR_RETURN(const int64_t index, IntegerOf(call[2]));
  const std::optional<size_t> position = PositionIn(*list, index);
  return position.has_value() ? call.ReplyBulk(list->At(*position)) : call.ReplyNull();
}

absl::Status LSet(Call& call) {
  ASSIGN_OR_RETURN(List* const list, call.Open<List>(1));
  if (list->empty()) return Refusal("no such key");
  ASSIGN_OR_RETURN(const int64_t index, IntegerOf(call[2]));
  const std::optional<size_t> position = PositionIn(*list, index);
  if (!position.has_value()) return Refusal("index out of range");
  list->Replace(*position, call[3]);
  call.MarkChanged(1);
  return call.ReplyOk();
}

absl::Status LRange(Call& call) {
  ASSIGN_OR_RETURN(const int64_t first, IntegerOf(call[2]));
  ASSIGN_OR_RETURN(const int64_t last, IntegerOf(call[3]));
  ASSIGN_OR_RETURN(const List* const list, call.Open<List>(1));
  WriteElements(*list, SpanOf(first, last, list->size()), /*is_reversed=*/false, call.reply);
  return absl::OkStatus();
}

absl::Status LTrim(Call& call) {
  ASSIGN_OR_RETURN(const int64_t first, IntegerOf(call[2]));
  ASSIGN_OR_RETURN(const int64_t last, IntegerOf(call[3]));
  ASSIGN_OR_RETURN(List* const list, call.Open<List>(1));
  const Span span = SpanOf(first, last, list->size());
  if (span.size() != list->size()) call.MarkChanged(1);
  list->Keep(span);
  return call.ReplyOk();
}

absl::Status LInsert(Call& call) {
  const bool is_after = IsWord(call[2], "after");
  if (!is_after && !IsWord(call[2], "before")) return SyntaxError();
  ASSIGN_OR_RETURN(List* const list, call.Open<List>(1));
  if (list->empty()) return call.ReplyInteger(0);
  const std::vector<size_t> pivot = FindElements(*list, call[3], list->all(), false, 1);
  if (pivot.empty()) return call.ReplyInteger(-1);
  list->Insert(pivot[0] + (is_after ? 1 : 0), call[4]);
  call.MarkChanged(1);
  return call.ReplyCount(list->size());
}

absl::Status LRem(Call& call) {
  ASSIGN_OR_RETURN(const int64_t count, IntegerOf(call[2]));
  ASSIGN_OR_RETURN(List* const list, call.Open<List>(1));
  const auto wanted = count < 0 ? -static_cast<size_t>(count) : static_cast<size_t>(count);
  std::vector<size_t> found = FindElements(*list, call[3], list->all(), count < 0, wanted);
  std::sort(found.rbegin(), found.rend());
  for (const size_t position : found) list->Erase({position, position + 1});
  if (!found.empty()) call.MarkChanged(1);
  return call.ReplyCount(found.size());
}

struct PositionOptions {
  int64_t rank = 1;
  std::optional<int64_t> count;
  int64_t compared_max = 0;
};

absl::StatusOr<PositionOptions> PositionOptionsOf(const Call& call) {
  PositionOptions options;
  for (size_t at = 3; at < call.size(); at += 2) {
    if (at + 1 == call.size()) return SyntaxError();
    if (IsWord(call[at], "rank")) {
      ASSIGN_OR_RETURN(options.rank, IntegerOf(call[at + 1]));
      if (options.rank == INT64_MIN) return Refusal("value is out of range");
      if (options.rank != 0) continue;
      return Refusal(
          "RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use "
          "negative to start from the end of the list");
    }
    if (IsWord(call[at], "count")) {
      ASSIGN_OR_RETURN(options.count, IntegerFrom(0, call[at + 1], "COUNT can't be negative"));
    } else if (IsWord(call[at], "maxlen")) {
      ASSIGN_OR_RETURN(options.compared_max,
                       IntegerFrom(0, call[at + 1], "MAXLEN can't be negative"));
    } else {
      return SyntaxError();
    }
  }
  return options;
}

absl::Status LPos(Call& call) {
  ASSIGN_OR_RETURN(const PositionOptions options, PositionOptionsOf(call));
  ASSIGN_OR_RETURN(const List* const list, call.Open<List>(1));
  const auto wanted = static_cast<size_t>(options.count.value_or(1));
  const auto compared_max = static_cast<size_t>(options.compared_max);
  const size_t size = list->size();
  const size_t compared = compared_max == 0 ? size : std::min(compared_max, size);
  const std::vector<size_t> found = FindElements(
      *list, call[2], options.rank > 0 ? Span{0, compared} : Span{size - compared, size},
      options.rank < 0, wanted, std::abs(options.rank) - 1);
  if (!options.count.has_value())
    return found.empty() ? call.ReplyNull() : call.ReplyCount(found[0]);
  call.reply.Array(found.size());
  for (const size_t position : found) call.reply.Count(position);
  return absl::OkStatus();
}

}  // namespace

std::vector<Command> ListCommands() {
  return {{"lpush", -3, kGrows, Push<true, true>},
          {"rpush", -3, kGrows, Push<false, true>},
          {"lpushx", -3, kGrows, Push<true, false>},
          {"rpushx", -3, kGrows, Push<false, false>},
          {"lpop", -2, kWrites, Pop<true>},
          {"rpop", -2, kWrites, Pop<false>},
          {"lmpop", -4, kWrites, LMPop<false>, kCountedKeys},
          {"blpop", -3, kWrites | kBlocks, BlockingPop<true>, kKeysBeforeTimeout},
          {"brpop", -3, kWrites | kBlocks, BlockingPop<false>, kKeysBeforeTimeout},
          {"blmpop", -5, kWrites | kBlocks, LMPop<true>, {.count_at = 2}},
          {"blmove", 6, kGrows | kBlocks, LMove<true>, kTwoKeys},
          {"brpoplpush", 4, kGrows | kBlocks, RPopLPush<true>, kTwoKeys},
          {"lmove", 5, kGrows, LMove<false>, kTwoKeys},
          {"rpoplpush", 3, kGrows, RPopLPush<false>, kTwoKeys},
          {"llen", 2, kReads, LLen},
          {"lindex", 3, kReads, LIndex},
          {"lset", 4, kGrows, LSet},
          {"lrange", 4, kReads, LRange},
          {"ltrim", 4, kWrites, LTrim},
          {"linsert", 5, kGrows, LInsert},
          {"lrem", 4, kWrites, LRem},
          {"lpos", -3, kReads, LPos}};
}

}  // namespace ringleader::redis

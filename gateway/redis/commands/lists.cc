// The commands for lists, except those that block.
#include <algorithm>
#include <optional>

#include "gateway/redis/commands/command.h"

namespace ringleader::redis {
namespace {

void PushTo(List& list, bool is_left, std::string element) {
  is_left ? list.push_front(std::move(element)) : list.push_back(std::move(element));
}

std::string PopFrom(List& list, bool is_left) {
  std::string element = std::move(is_left ? list.front() : list.back());
  is_left ? list.pop_front() : list.pop_back();
  return element;
}

void PopAndWrite(List& list, bool is_left, int64_t count, ReplyWriter& reply) {
  const size_t popped = std::min(static_cast<size_t>(count), list.size());
  reply.Array(popped);
  for (size_t i = 0; i < popped; ++i) reply.Bulk(PopFrom(list, is_left));
}

std::string* ElementAt(List& list, int64_t index) {
  const auto size = static_cast<int64_t>(list.size());
  if (index < -size || index >= size) return nullptr;
  return &list[index < 0 ? index + size : index];
}

template <bool is_left, bool creates>
absl::Status Push(Call& call) {
  ASSIGN_OR_RETURN(List* const list, call.Open<List>(1));
  if (list->empty() && !creates) return call.ReplyInteger(0);
  for (size_t at = 2; at < call.size(); ++at) PushTo(*list, is_left, call[at]);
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

absl::Status LMPop(Call& call) {
  ASSIGN_OR_RETURN(const MultiPop pop, MultiPopOf(call.arguments, "left", "right"));
  for (size_t at = pop.keys.begin; at < pop.keys.end; ++at) {
    ASSIGN_OR_RETURN(List* const list, call.Open<List>(at));
    if (list->empty()) continue;
    call.reply.Array(2);
    call.reply.Bulk(call[at]);
    PopAndWrite(*list, pop.takes_first, pop.count, call.reply);
    call.MarkChanged(at);
    return absl::OkStatus();
  }
  return call.ReplyNullArray();
}

absl::Status MoveElement(Call& call, bool from_left, bool to_left) {
  ASSIGN_OR_RETURN(List* const source, call.Open<List>(1));
  if (source->empty()) return call.ReplyNull();
  ASSIGN_OR_RETURN(List* const target, call.Open<List>(2));
  const std::string element = PopFrom(*source, from_left);
  PushTo(*target, to_left, element);
  call.MarkChanged(1);
  call.MarkChanged(2);
  return call.ReplyBulk(element);
}

absl::Status LMove(Call& call) {
  for (const size_t at : {3, 4}) {
    if (!IsWord(call[at], "left") && !IsWord(call[at], "right")) return SyntaxError();
  }
  return MoveElement(call, IsWord(call[3], "left"), IsWord(call[4], "left"));
}

absl::Status RPopLPush(Call& call) {
  return MoveElement(call, /*from_left=*/false, /*to_left=*/true);
}

absl::Status LLen(Call& call) {
  ASSIGN_OR_RETURN(const List* const list, call.Open<List>(1));
  return call.ReplyCount(list->size());
}

absl::Status LIndex(Call& call) {
  ASSIGN_OR_RETURN(List* const list, call.Open<List>(1));
  if (list->empty()) return call.ReplyNull();
  ASSIGN_OR_RETURN(const int64_t index, IntegerOf(call[2]));
  return call.ReplyBulkOrNull(ElementAt(*list, index));
}

absl::Status LSet(Call& call) {
  ASSIGN_OR_RETURN(List* const list, call.Open<List>(1));
  if (list->empty()) return Refusal("no such key");
  ASSIGN_OR_RETURN(const int64_t index, IntegerOf(call[2]));
  std::string* const element = ElementAt(*list, index);
  if (element == nullptr) return Refusal("index out of range");
  *element = call[3];
  call.MarkChanged(1);
  return call.ReplyOk();
}

absl::Status LRange(Call& call) {
  ASSIGN_OR_RETURN(const int64_t first, IntegerOf(call[2]));
  ASSIGN_OR_RETURN(const int64_t last, IntegerOf(call[3]));
  ASSIGN_OR_RETURN(const List* const list, call.Open<List>(1));
  const Span span = SpanOf(first, last, list->size());
  call.reply.Array(span.size());
  for (size_t i = span.begin; i < span.end; ++i) call.reply.Bulk((*list)[i]);
  return absl::OkStatus();
}

absl::Status LTrim(Call& call) {
  ASSIGN_OR_RETURN(const int64_t first, IntegerOf(call[2]));
  ASSIGN_OR_RETURN(const int64_t last, IntegerOf(call[3]));
  ASSIGN_OR_RETURN(List* const list, call.Open<List>(1));
  const Span span = SpanOf(first, last, list->size());
  if (span.size() != list->size()) call.MarkChanged(1);
  list->resize(span.end);
  list->erase(list->begin(), list->begin() + static_cast<int64_t>(span.begin));
  return call.ReplyOk();
}

absl::Status LInsert(Call& call) {
  const bool is_after = IsWord(call[2], "after");
  if (!is_after && !IsWord(call[2], "before")) return SyntaxError();
  ASSIGN_OR_RETURN(List* const list, call.Open<List>(1));
  if (list->empty()) return call.ReplyInteger(0);
  const auto pivot = std::find(list->begin(), list->end(), call[3]);
  if (pivot == list->end()) return call.ReplyInteger(-1);
  list->insert(is_after ? pivot + 1 : pivot, call[4]);
  call.MarkChanged(1);
  return call.ReplyCount(list->size());
}

absl::Status LRem(Call& call) {
  ASSIGN_OR_RETURN(const int64_t count, IntegerOf(call[2]));
  ASSIGN_OR_RETURN(List* const list, call.Open<List>(1));
  const bool from_left = count >= 0;
  int64_t removed = 0;
  List kept;
  while (!list->empty()) {
    std::string element = PopFrom(*list, from_left);
    if (element == call[3] && (count == 0 || count != (from_left ? removed : -removed))) {
      ++removed;
    } else {
      PushTo(kept, !from_left, std::move(element));
    }
  }
  *list = std::move(kept);
  if (removed > 0) call.MarkChanged(1);
  return call.ReplyInteger(removed);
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
  int64_t to_skip = std::abs(options.rank) - 1;
  std::vector<size_t> found;
  for (size_t i = 0; i < list->size() && (compared_max == 0 || i < compared_max); ++i) {
    const size_t position = options.rank > 0 ? i : list->size() - 1 - i;
    if ((*list)[position] != call[2] || to_skip-- > 0) continue;
    found.push_back(position);
    if (found.size() == wanted) break;
  }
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
          {"lmpop", -4, kWrites, LMPop, kCountedKeys},
          {"lmove", 5, kGrows, LMove, kTwoKeys},
          {"rpoplpush", 3, kGrows, RPopLPush, kTwoKeys},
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

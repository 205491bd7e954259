// The commands that hand the entries of streams to consumers, and take their acknowledgements.
#include <algorithm>
#include <optional>

#include "redis/commands/streams.h"
#include "redis/protocol/numbers.h"

namespace ringleader::redis {
namespace {

using Records = std::vector<StreamLog::Record>;

// A reply with more words than this is too large, so its command can stop collecting them.
constexpr size_t kReplyWordsMax = kReplyBytesMax / 6;

struct StreamRead {
  size_t count = SIZE_MAX;
  std::optional<int64_t> timeout_ms;
  const std::string* group = nullptr;
  const std::string* consumer = nullptr;
  bool needs_acknowledgement = true;
  Span keys;  // their ids follow them
};

absl::StatusOr<StreamRead> StreamReadOf(const Call& call, bool has_group) {
  StreamRead read;
  for (size_t at = 1; at < call.size() && read.keys.size() == 0; ++at) {
    const size_t left = call.size() - at - 1;
    if (IsWord(call[at], "block") && left >= 1) {
      ASSIGN_OR_RETURN(read.timeout_ms, IntegerFrom(INT64_MIN, call[++at],
                                                    "timeout is not an integer or out of range"));
      if (read.timeout_ms < 0) return Refusal("timeout is negative");
    } else if (IsWord(call[at], "count") && left >= 1) {
      ASSIGN_OR_RETURN(const int64_t count, IntegerOf(call[++at]));
      read.count = count > 0 ? static_cast<size_t>(count) : SIZE_MAX;
    } else if (IsWord(call[at], "streams") && left >= 1) {
      if (left % 2 == 1) {
        return Refusal(
            "Unbalanced XREAD list of streams: for each stream key an ID or '$' must be "
            "specified.");
      }
      read.keys = {at + 1, at + 1 + left / 2};
    } else if (has_group && IsWord(call[at], "group") && left >= 2) {
      read.group = &call[++at];
      read.consumer = &call[++at];
    } else if (has_group && IsWord(call[at], "noack")) {
      read.needs_acknowledgement = false;
    } else {
      return SyntaxError();
    }
  }
  if (read.keys.size() == 0) return SyntaxError();
  if (has_group && read.group == nullptr) return Refusal("Missing GROUP option for XREADGROUP");
  return read;
}

Span SpanAfter(const StreamLog& stream, StreamId id, size_t count) {
  if (id >= stream.counters().last) return {};
  const Span span = stream.SpanOf(id.Next().value_or(id), kLastStreamId);
  return {span.begin, span.begin + std::min(span.size(), count)};
}

// An idle consumer's time is stored with these precisions, so that its polls rarely write. Each
// write wakes blocked consumers, which must not keep waking each other.
constexpr int64_t kSeenPrecisionMs = 1000;
constexpr int64_t kBlockedSeenPrecisionMs = 10'000;

void NoteConsumer(Call& call, size_t at, StreamLog& stream, const std::string& group,
                  const std::string& name, bool is_active,
                  int64_t precision_ms = kSeenPrecisionMs) {
  const int64_t now_ms = call.keyspace.latest_ms();
  const StreamLog::Consumer old =
      stream.FindConsumer(group, name).value_or(StreamLog::Consumer{.active_ms = -1});
  if (!is_active && now_ms - old.seen_ms < precision_ms) return;
  stream.PutConsumer(group, {name, now_ms, is_active ? now_ms : old.active_ms});
  call.MarkChanged(at);
}

Records DeliverNew(StreamLog& stream, const StreamRead& read, int64_t now_ms) {
  StreamLog::Group group = stream.FindGroup(*read.group).value_or(StreamLog::Group());
  Records records = stream.Range(SpanAfter(stream, group.delivered, read.count));
  for (const StreamLog::Record& record : records) {
    const bool follows = group.read != -1 && group.delivered >= stream.IdAt(0) &&
                         !HasGapFrom(stream, group.delivered);
    group.read = follows ? group.read + 1 : EntriesUpTo(stream, record.id);
    group.delivered = record.id;
    if (read.needs_acknowledgement)
      stream.PutPending(*read.group, {record.id, *read.consumer, now_ms});
  }
  if (!records.empty()) stream.PutGroup(group);
  return records;
}

Records DeliverAgain(StreamLog& stream, const StreamRead& read, StreamId after, int64_t now_ms) {
  std::vector<StreamLog::Pending> owned;
  stream.VisitPending(*read.group, read.consumer, after.Next().value_or(after), kLastStreamId,
                      [&](const StreamLog::Pending& pending) {
                        owned.push_back(pending);
                        return owned.size() < read.count;
                      });
  Records records;
  for (const StreamLog::Pending& pending : owned) {
    records.push_back(stream.Find(pending.id).value_or(StreamLog::Record{pending.id}));
    if (!records.back().words.empty())
      stream.PutPending(*read.group,
                        {pending.id, pending.consumer, now_ms, pending.deliveries + 1});
  }
  return records;
}

// Returns the id after which to read, or nothing for the entries that the group has not received.
absl::StatusOr<std::optional<StreamId>> StartOfRead(Call& call, const StreamRead& read, size_t at) {
  const std::string& text = call[at + read.keys.size()];
  if (read.group == nullptr && call.WaitsDespite(at, StreamLog())) return StreamIdOf(text);
  ASSIGN_OR_RETURN(const StreamLog* const stream, FindStream(call, at));
  if (read.group != nullptr && (stream == nullptr || !stream->FindGroup(*read.group).has_value()))
    return NoGroup(call[at], *read.group, " in XREADGROUP with GROUP option");
  if ((text == "$" || text == "+") && read.group != nullptr)
    return Refusal(absl::StrCat("The ", text,
                                " ID is meaningless in the context of XREADGROUP: use > or an ID"));
  if (text == ">" && read.group == nullptr) {
    return Refusal(
        "The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> "
        "option.");
  }
  if (text == ">") return std::nullopt;
  if (text == "+" && stream != nullptr && !stream->empty())
    return stream->IdAt(stream->size() - 1).Previous().value_or(StreamId());
  if (text == "$" || text == "+") return stream == nullptr ? StreamId() : stream->counters().last;
  return StreamIdOf(text);
}

template <bool has_group>
absl::Status XRead(Call& call) {
  ASSIGN_OR_RETURN(const StreamRead read, StreamReadOf(call, has_group));
  std::vector<std::optional<StreamId>> starts;
  for (size_t at = read.keys.begin; at < read.keys.end; ++at) {
    ASSIGN_OR_RETURN(starts.emplace_back(), StartOfRead(call, read, at));
  }
  // The records stay valid, because only the groups change.
  std::vector<std::pair<size_t, Records>> served;
  size_t words = 0;
  for (size_t at = read.keys.begin; at < read.keys.end; ++at) {
    const std::optional<StreamId>& after = starts[at - read.keys.begin];
    if (call.WaitsDespite(at, StreamLog())) continue;
    ASSIGN_OR_RETURN(StreamLog* const stream, FindStream(call, at));
    if (stream == nullptr) continue;
    const int64_t now_ms = call.keyspace.latest_ms();
    Records records = !after.has_value() ? DeliverNew(*stream, read, now_ms)
                      : has_group        ? DeliverAgain(*stream, read, *after, now_ms)
                                         : stream->Range(SpanAfter(*stream, *after, read.count));
    if (has_group) {
      const bool is_active = !after.has_value() && !records.empty() && read.needs_acknowledgement;
      NoteConsumer(call, at, *stream, *read.group, *read.consumer, is_active,
                   !records.empty()              ? 0
                   : read.timeout_ms.has_value() ? kBlockedSeenPrecisionMs
                                                 : kSeenPrecisionMs);
      if (!records.empty()) call.MarkChanged(at);
    }
    for (const StreamLog::Record& record : records) words += 1 + record.words.size();
    if (!records.empty() || (has_group && after.has_value()))
      served.emplace_back(at, std::move(records));
    if (words > kReplyWordsMax) break;
  }
  if (served.empty() && !read.timeout_ms.has_value()) return call.ReplyNullArray();
  if (served.empty()) {
    RETURN_IF_ERROR(call.Block(*read.timeout_ms, read.keys, StreamLog()));
    if (has_group) call.keyspace.wait()->group = *read.group;
    for (size_t i = 0; i < starts.size(); ++i) {
      if (starts[i].has_value())
        call.keyspace.wait()->arguments[read.keys.end + i] = starts[i]->Text();
    }
    return absl::OkStatus();
  }
  call.reply.is_resp3() ? call.reply.Map(served.size()) : call.reply.Array(served.size());
  for (const auto& [at, records] : served) {
    if (!call.reply.is_resp3()) call.reply.Array(2);
    call.reply.Bulk(call[at]);
    WriteRecords(records, call.reply);
  }
  return absl::OkStatus();
}

absl::Status XAck(Call& call) {
  ASSIGN_OR_RETURN(StreamLog* const stream, FindStream(call, 1));
  if (stream == nullptr || !stream->FindGroup(call[2]).has_value()) return call.ReplyInteger(0);
  std::vector<StreamId> ids;
  for (size_t at = 3; at < call.size(); ++at) {
    ASSIGN_OR_RETURN(ids.emplace_back(), StreamIdOf(call[at]));
  }
  size_t count = 0;
  for (const StreamId id : ids) count += stream->ErasePending(call[2], id) ? 1 : 0;
  if (count > 0) call.MarkChanged(1);
  return call.ReplyCount(count);
}

// The options and the outcome of XCLAIM and XAUTOCLAIM.
struct Claim {
  StreamLog* stream = nullptr;
  int64_t idle_ms_min = 0;
  int64_t delivered_ms = 0;
  int64_t deliveries = -1;  // negative: one more than before
  bool forces = false;
  bool wants_ids = false;
  Records claimed;
  size_t words = 0;  // of those records
  std::vector<StreamId> deleted;
};

absl::StatusOr<Claim> BeginClaim(Call& call, const char* command) {
  Claim claim{.delivered_ms = call.keyspace.latest_ms()};
  ASSIGN_OR_RETURN(claim.stream, FindStream(call, 1));
  if (claim.stream == nullptr || !claim.stream->FindGroup(call[2]).has_value())
    return NoGroup(call[1], call[2]);
  ASSIGN_OR_RETURN(claim.idle_ms_min,
                   IntegerFrom(INT64_MIN, call[4],
                               absl::StrCat("Invalid min-idle-time argument for ", command)));
  return claim;
}

void ClaimEntry(Call& call, Claim& claim, StreamId id) {
  if (claim.words > kReplyWordsMax) return;
  StreamLog& stream = *claim.stream;
  const int64_t now_ms = call.keyspace.latest_ms();
  const std::optional<StreamLog::Pending> old = stream.FindPending(call[2], id);
  std::optional<StreamLog::Record> record = stream.Find(id);
  if (!record.has_value()) {
    if (!stream.ErasePending(call[2], id)) return;
    claim.deleted.push_back(id);
    return call.MarkChanged(1);
  }
  if (!old.has_value() && !claim.forces) return;
  if (old.has_value() && claim.idle_ms_min > 0 && now_ms - old->delivered_ms < claim.idle_ms_min)
    return;
  const int64_t counted = (old.has_value() ? old->deliveries : 1) + (claim.wants_ids ? 0 : 1);
  stream.PutPending(call[2], {id, call[3], claim.delivered_ms,
                              claim.deliveries < 0 ? counted : claim.deliveries});
  stream.PutConsumer(call[2], {call[3], now_ms});
  if (claim.wants_ids) record->words = std::vector<absl::string_view>();
  claim.words += record->words.size();
  claim.claimed.push_back(*std::move(record));
  call.MarkChanged(1);
}

void WriteClaimed(const Claim& claim, ReplyWriter& reply) {
  if (!claim.wants_ids) return WriteRecords(claim.claimed, reply);
  reply.Array(claim.claimed.size());
  for (const StreamLog::Record& record : claim.claimed) reply.Bulk(record.id.Text());
}

absl::Status XClaim(Call& call) {
  ASSIGN_OR_RETURN(Claim claim, BeginClaim(call, "XCLAIM"));
  std::vector<StreamId> ids;
  size_t at = 5;
  for (; at < call.size() && StreamIdOf(call[at]).ok(); ++at) ids.push_back(*StreamIdOf(call[at]));
  const int64_t now_ms = claim.delivered_ms;
  StreamId last;
  for (; at < call.size(); ++at) {
    const std::string& word = call[at];
    const bool has_value = at + 1 < call.size();
    if (IsWord(word, "force") || IsWord(word, "justid")) {
      (IsWord(word, "force") ? claim.forces : claim.wants_ids) = true;
    } else if (has_value && IsWord(word, "lastid")) {
      ASSIGN_OR_RETURN(last, StreamIdOf(call[++at]));
    } else if (has_value && IsWord(word, "retrycount")) {
      ASSIGN_OR_RETURN(claim.deliveries, IntegerOf(call[++at]));
    } else if (has_value && (IsWord(word, "idle") || IsWord(word, "time"))) {
      ASSIGN_OR_RETURN(const int64_t ms, IntegerOf(call[++at]));
      claim.delivered_ms = ms < 0 || ms > now_ms ? now_ms : IsWord(word, "idle") ? now_ms - ms : ms;
    } else {
      return Refusal(absl::StrCat("Unrecognized XCLAIM option '", word, "'"));
    }
  }
  StreamLog::Group group = claim.stream->FindGroup(call[2]).value_or(StreamLog::Group());
  if (last > group.delivered) {
    group.delivered = last;
    claim.stream->PutGroup(group);
    call.MarkChanged(1);
  }
  NoteConsumer(call, 1, *claim.stream, call[2], call[3], /*is_active=*/false);
  for (const StreamId id : ids) ClaimEntry(call, claim, id);
  WriteClaimed(claim, call.reply);
  return absl::OkStatus();
}

absl::Status XAutoClaim(Call& call) {
  constexpr size_t kAttemptsPerClaim = 10;
  ASSIGN_OR_RETURN(const StreamId first, RangeIdOf(call[5], /*is_end=*/false));
  size_t count = 100;
  bool wants_ids = false;
  for (size_t at = 6; at < call.size(); ++at) {
    if (IsWord(call[at], "count") && at + 1 < call.size()) {
      ASSIGN_OR_RETURN(count, IntegerFrom(1, call[++at], "COUNT must be > 0"));
    } else if (IsWord(call[at], "justid")) {
      wants_ids = true;
    } else {
      return SyntaxError();
    }
  }
  ASSIGN_OR_RETURN(Claim claim, BeginClaim(call, "XAUTOCLAIM"));
  claim.wants_ids = wants_ids;
  NoteConsumer(call, 1, *claim.stream, call[2], call[3], /*is_active=*/false);
  const size_t attempts = std::min<size_t>(count, UINT32_MAX) * kAttemptsPerClaim;
  std::vector<StreamId> ids;
  claim.stream->VisitPending(call[2], nullptr, first, kLastStreamId,
                             [&](const StreamLog::Pending& pending) {
                               ids.push_back(pending.id);
                               return ids.size() <= attempts;
                             });
  size_t tried = 0;
  while (tried < std::min(ids.size(), attempts) &&
         claim.claimed.size() + claim.deleted.size() < count)
    ClaimEntry(call, claim, ids[tried++]);
  call.reply.Array(3);
  call.reply.Bulk((tried < ids.size() ? ids[tried] : StreamId()).Text());
  WriteClaimed(claim, call.reply);
  call.reply.Array(claim.deleted.size());
  for (const StreamId id : claim.deleted) call.reply.Bulk(id.Text());
  return absl::OkStatus();
}

}  // namespace

std::vector<Command> StreamReadCommands() {
  constexpr KeyPositions kStreamKeys = {.follow_streams = true};
  return {{"xread", -4, kBlocks, XRead<false>, kStreamKeys},
          {"xreadgroup", -7, kWrites | kBlocks, XRead<true>, kStreamKeys},
          {"xack", -4, kWrites, XAck},
          {"xclaim", -6, kWrites, XClaim},
          {"xautoclaim", -6, kWrites, XAutoClaim}};
}

}  // namespace ringleader::redis

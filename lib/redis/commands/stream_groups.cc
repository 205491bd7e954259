// The commands that manage and describe the consumer groups of streams.
#include <algorithm>
#include <optional>

#include "absl/strings/ascii.h"
#include "redis/commands/streams.h"

namespace ringleader::redis {
namespace {

absl::Status NoGroupAtKey(const Call& call) {
  return absl::InvalidArgumentError(
      absl::StrCat("NOGROUP No such consumer group '", call[3], "' for key name '", call[2], "'"));
}

absl::Status NoStreamForGroup() {
  return Refusal(
      "The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use "
      "the MKSTREAM option to create an empty stream automatically.");
}

// Implements XGROUP CREATE and XGROUP SETID.
absl::Status PositionGroup(Call& call, bool creates) {
  StreamLog::Group group{.name = call[3]};
  bool creates_stream = false;
  for (size_t at = 5; at < call.size(); ++at) {
    if (creates && IsWord(call[at], "mkstream")) {
      creates_stream = true;
    } else if (IsWord(call[at], "entriesread") && at + 1 < call.size()) {
      ASSIGN_OR_RETURN(group.read, IntegerOf(call[++at]));
      if (group.read < -1) return Refusal("value for ENTRIESREAD must be positive or -1");
    } else {
      return UnknownSubcommand(call.arguments);
    }
  }
  ASSIGN_OR_RETURN(StreamLog * stream, FindStream(call, 2));
  if (stream == nullptr && !creates_stream) return NoStreamForGroup();
  const bool exists = stream != nullptr && stream->FindGroup(group.name).has_value();
  if (!creates && !exists) return NoGroupAtKey(call);
  const StreamId last = stream == nullptr ? StreamId() : stream->counters().last;
  const bool is_bound = !creates && (call[4] == "-" || call[4] == "+");
  ASSIGN_OR_RETURN(group.delivered, call[4] == "$" ? last
                                    : is_bound     ? RangeIdOf(call[4], /*is_end=*/false)
                                                   : StreamIdOf(call[4]));
  if (creates && exists)
    return absl::InvalidArgumentError("BUSYGROUP Consumer Group name already exists");
  ASSIGN_OR_RETURN(stream, stream == nullptr ? CreateStream(call, 2) : stream);
  stream->PutGroup(group);
  call.MarkChanged(2);
  return call.ReplyOk();
}

absl::Status XGroup(Call& call) {
  const std::string word = absl::AsciiStrToLower(call[1]);
  if ((word == "create" || word == "setid") && call.size() >= 5)
    return PositionGroup(call, word == "create");
  if (word == "destroy" ? call.size() != 4
                        : call.size() != 5 || (word != "createconsumer" && word != "delconsumer")) {
    return UnknownSubcommand(call.arguments);
  }
  ASSIGN_OR_RETURN(StreamLog* const stream, FindStream(call, 2));
  if (stream == nullptr) return NoStreamForGroup();
  if (!stream->FindGroup(call[3]).has_value())
    return word == "destroy" ? call.ReplyInteger(0) : NoGroupAtKey(call);
  if (word != "destroy" &&
      stream->FindConsumer(call[3], call[4]).has_value() != (word == "delconsumer")) {
    return call.ReplyInteger(0);
  }
  call.MarkChanged(2);
  if (word == "delconsumer") return call.ReplyCount(stream->EraseConsumer(call[3], call[4]));
  word == "destroy" ? void(stream->EraseGroup(call[3]))
                    : stream->PutConsumer(call[3], {call[4], call.keyspace.latest_ms(), -1});
  return call.ReplyInteger(1);
}

void WritePendingSummary(const StreamLog& stream, const std::string& group, ReplyWriter& reply) {
  const size_t count = stream.CountPending(group, nullptr);
  reply.Array(4);
  reply.Count(count);
  if (count == 0) {
    reply.Null();
    reply.Null();
    return reply.NullArray();
  }
  const auto [first, last] = stream.PendingBounds(group);
  reply.Bulk(first.Text());
  reply.Bulk(last.Text());
  std::vector<std::pair<std::string, size_t>> owners;
  for (const StreamLog::Consumer& consumer : stream.Consumers(group)) {
    const size_t owned = stream.CountPending(group, &consumer.name);
    if (owned > 0) owners.emplace_back(consumer.name, owned);
  }
  reply.Array(owners.size());
  for (const auto& [name, owned] : owners) {
    reply.Array(2);
    reply.Bulk(name);
    reply.Bulk(absl::StrCat(owned));
  }
}

struct PendingQuery {
  const std::string* consumer = nullptr;
  StreamId first;
  StreamId last = kLastStreamId;
  int64_t count = 0;
  int64_t delivered_ms_max = INT64_MAX;
};

std::vector<StreamLog::Pending> ListPending(const StreamLog& stream, const std::string& group,
                                            const PendingQuery& query) {
  std::vector<StreamLog::Pending> found;
  if (query.count <= 0) return found;
  stream.VisitPending(group, query.consumer, query.first, query.last,
                      [&](const StreamLog::Pending& pending) {
                        if (pending.delivered_ms <= query.delivered_ms_max)
                          found.push_back(pending);
                        return std::cmp_less(found.size(), query.count);
                      });
  return found;
}

absl::Status XPending(Call& call) {
  const int64_t now_ms = call.keyspace.latest_ms();
  PendingQuery query;
  if (call.size() > 3) {
    const size_t at = IsWord(call[3], "idle") ? 5 : 3;
    if (call.size() < at + 3 || call.size() > at + 4) return SyntaxError();
    ASSIGN_OR_RETURN(const int64_t idle_ms, at == 5 ? IntegerOf(call[4]) : 0);
    if (idle_ms > 0) query.delivered_ms_max = now_ms - idle_ms;
    ASSIGN_OR_RETURN(query.count, IntegerOf(call[at + 2]));
    ASSIGN_OR_RETURN(query.first, RangeIdOf(call[at], /*is_end=*/false));
    ASSIGN_OR_RETURN(query.last, RangeIdOf(call[at + 1], /*is_end=*/true));
    if (call.size() == at + 4) query.consumer = &call[at + 3];
  }
  ASSIGN_OR_RETURN(const StreamLog* const stream, FindStream(call, 1));
  if (stream == nullptr || !stream->FindGroup(call[2]).has_value())
    return NoGroup(call[1], call[2]);
  if (call.size() == 3) {
    WritePendingSummary(*stream, call[2], call.reply);
    return absl::OkStatus();
  }
  const std::vector<StreamLog::Pending> found = ListPending(*stream, call[2], query);
  call.reply.Array(found.size());
  for (const StreamLog::Pending& pending : found) {
    call.reply.Array(4);
    call.reply.Bulk(pending.id.Text());
    call.reply.Bulk(pending.consumer);
    call.reply.Integer(std::max<int64_t>(0, now_ms - pending.delivered_ms));
    call.reply.Integer(pending.deliveries);
  }
  return absl::OkStatus();
}

// Writes the name of a map's field. The caller writes its value.
ReplyWriter& Named(ReplyWriter& reply, const char* name) {
  reply.Bulk(name);
  return reply;
}

void WriteProgress(const StreamLog& stream, const StreamLog::Group& group, ReplyWriter& reply) {
  const auto added = static_cast<int64_t>(stream.counters().added);
  const bool is_counted = added != 0 && group.read != -1 && !HasGapFrom(stream, group.delivered);
  const bool lacks_all =
      stream.empty() || std::max(group.delivered, stream.counters().last_deleted) < stream.IdAt(0);
  const int64_t read = lacks_all    ? added - static_cast<int64_t>(stream.size())
                       : is_counted ? group.read
                                    : EntriesUpTo(stream, group.delivered);
  Named(reply, "last-delivered-id").Bulk(group.delivered.Text());
  Named(reply, "entries-read");
  group.read == -1 ? reply.Null() : reply.Integer(group.read);
  Named(reply, "lag");
  read == -1 ? reply.Null() : reply.Integer(added - read);
}

void WritePendingList(const StreamLog& stream, const std::string& group, const PendingQuery& query,
                      ReplyWriter& reply) {
  const std::vector<StreamLog::Pending> found = ListPending(stream, group, query);
  Named(reply, "pel-count").Count(stream.CountPending(group, query.consumer));
  Named(reply, "pending").Array(found.size());
  for (const StreamLog::Pending& pending : found) {
    reply.Array(query.consumer == nullptr ? 4 : 3);
    reply.Bulk(pending.id.Text());
    if (query.consumer == nullptr) reply.Bulk(pending.consumer);
    reply.Integer(pending.delivered_ms);
    reply.Integer(pending.deliveries);
  }
}

void WriteFullGroup(const StreamLog& stream, const StreamLog::Group& group, int64_t count,
                    ReplyWriter& reply) {
  reply.Map(7);
  Named(reply, "name").Bulk(group.name);
  WriteProgress(stream, group, reply);
  WritePendingList(stream, group.name, {.count = count}, reply);
  const std::vector<StreamLog::Consumer> consumers = stream.Consumers(group.name);
  Named(reply, "consumers").Array(consumers.size());
  for (const StreamLog::Consumer& consumer : consumers) {
    reply.Map(5);
    Named(reply, "name").Bulk(consumer.name);
    Named(reply, "seen-time").Integer(consumer.seen_ms);
    Named(reply, "active-time").Integer(consumer.active_ms);
    WritePendingList(stream, group.name, {.consumer = &consumer.name, .count = count}, reply);
  }
}

absl::Status DescribeStream(Call& call, const StreamLog& stream) {
  const bool is_full = call.size() > 3;
  if (is_full && (!IsWord(call[3], "full") ||
                  (call.size() != 4 && (call.size() != 6 || !IsWord(call[4], "count"))))) {
    return UnknownSubcommand(call.arguments);
  }
  ASSIGN_OR_RETURN(int64_t count, call.size() == 6 ? IntegerOf(call[5]) : 10);
  if (count <= 0) count = count == 0 ? INT64_MAX : 10;
  ReplyWriter& reply = call.reply;
  const StreamLog::Counters counters = stream.counters();
  const std::vector<StreamLog::Group> groups = stream.Groups();
  reply.Map(is_full ? 9 : 10);
  Named(reply, "length").Count(stream.size());
  // There is no radix tree, but clients expect these fields.
  Named(reply, "radix-tree-keys").Integer(0);
  Named(reply, "radix-tree-nodes").Integer(0);
  Named(reply, "last-generated-id").Bulk(counters.last.Text());
  Named(reply, "max-deleted-entry-id").Bulk(counters.last_deleted.Text());
  Named(reply, "entries-added").Count(counters.added);
  Named(reply, "recorded-first-entry-id")
      .Bulk((stream.empty() ? StreamId() : stream.IdAt(0)).Text());
  if (is_full) {
    WriteRecords(stream.Range({0, static_cast<size_t>(count)}), Named(reply, "entries"));
    Named(reply, "groups").Array(groups.size());
    for (const StreamLog::Group& group : groups) WriteFullGroup(stream, group, count, reply);
    return absl::OkStatus();
  }
  Named(reply, "groups").Count(groups.size());
  for (const auto& [name, rank] :
       {std::pair("first-entry", size_t{0}), {"last-entry", stream.size() - 1}}) {
    const std::vector<StreamLog::Record> records = stream.Range({rank, rank + 1});
    records.empty() ? Named(reply, name).Null() : WriteRecord(records[0], Named(reply, name));
  }
  return absl::OkStatus();
}

absl::Status XInfo(Call& call) {
  const std::string word = absl::AsciiStrToLower(call[1]);
  if (word == "stream"   ? call.size() < 3
      : word == "groups" ? call.size() != 3
                         : word != "consumers" || call.size() != 4) {
    return UnknownSubcommand(call.arguments);
  }
  ASSIGN_OR_RETURN(const StreamLog* const stream, FindStream(call, 2));
  if (stream == nullptr) return Refusal("no such key");
  if (word == "stream") return DescribeStream(call, *stream);
  ReplyWriter& reply = call.reply;
  if (word == "groups") {
    const std::vector<StreamLog::Group> groups = stream->Groups();
    reply.Array(groups.size());
    for (const StreamLog::Group& group : groups) {
      reply.Map(6);
      Named(reply, "name").Bulk(group.name);
      Named(reply, "consumers").Count(stream->Consumers(group.name).size());
      Named(reply, "pending").Count(stream->CountPending(group.name, nullptr));
      WriteProgress(*stream, group, reply);
    }
    return absl::OkStatus();
  }
  if (!stream->FindGroup(call[3]).has_value()) return NoGroupAtKey(call);
  const std::vector<StreamLog::Consumer> consumers = stream->Consumers(call[3]);
  reply.Array(consumers.size());
  for (const StreamLog::Consumer& consumer : consumers) {
    reply.Map(4);
    Named(reply, "name").Bulk(consumer.name);
    Named(reply, "pending").Count(stream->CountPending(call[3], &consumer.name));
    Named(reply, "idle")
        .Integer(std::max<int64_t>(0, call.keyspace.latest_ms() - consumer.seen_ms));
    const int64_t inactive_ms =
        std::max<int64_t>(0, call.keyspace.latest_ms() - consumer.active_ms);
    Named(reply, "inactive").Integer(consumer.active_ms < 0 ? -1 : inactive_ms);
  }
  return absl::OkStatus();
}

}  // namespace

std::vector<Command> StreamGroupCommands() {
  return {{"xgroup", -2, kGrows, XGroup, kSubcommandKey},
          {"xpending", -3, kReads, XPending},
          {"xinfo", -2, kReads, XInfo, kSubcommandKey}};
}

}  // namespace ringleader::redis

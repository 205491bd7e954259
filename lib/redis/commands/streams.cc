// The commands that add, list and remove the entries of streams.
#include "redis/commands/streams.h"

#include <algorithm>
#include <optional>

#include "absl/strings/numbers.h"
#include "absl/strings/strip.h"

namespace ringleader::redis {
namespace {

// Trimming with "~" removes whole blocks of this many entries, as Redis does.
constexpr size_t kTrimmedBlock = 100;

struct AddAndTrim {
  std::optional<size_t> length_max;
  std::optional<StreamId> id_min;
  bool is_approximate = false;
  std::optional<size_t> limit;
  bool creates = true;
  size_t id_at = 2;  // the first argument after the options
};

absl::StatusOr<AddAndTrim> AddAndTrimOf(const Call& call, bool adds) {
  AddAndTrim options;
  for (size_t& at = options.id_at; at < call.size(); ++at) {
    const size_t left = call.size() - at - 1;
    const bool is_length = IsWord(call[at], "maxlen");
    if ((is_length || IsWord(call[at], "minid")) && left >= 1) {
      if (options.length_max.has_value() || options.id_min.has_value())
        return Refusal(
            "syntax error, MAXLEN and MINID options at the same time are not compatible");
      if (left >= 2 && (call[at + 1] == "~" || call[at + 1] == "="))
        options.is_approximate = call[++at] == "~";
      if (!is_length) {
        ASSIGN_OR_RETURN(options.id_min, StreamIdOf(call[++at]));
        continue;
      }
      RETURN_IF_ERROR(IntegerOf(call[++at]).status());
      ASSIGN_OR_RETURN(options.length_max,
                       IntegerFrom(0, call[at], "The MAXLEN argument must be >= 0."));
    } else if (IsWord(call[at], "limit") && left >= 1) {
      RETURN_IF_ERROR(IntegerOf(call[++at]).status());
      ASSIGN_OR_RETURN(options.limit, IntegerFrom(0, call[at], "The LIMIT argument must be >= 0."));
    } else if (adds && IsWord(call[at], "nomkstream")) {
      options.creates = false;
    } else if (adds) {
      break;
    } else {
      return SyntaxError();
    }
  }
  if (!options.length_max.has_value() && !options.id_min.has_value()) {
    if (options.limit.value_or(0) != 0)
      return Refusal("syntax error, LIMIT cannot be used without specifying a trimming strategy");
    if (!adds) return Refusal("syntax error, XTRIM must be called with a trimming strategy");
  }
  if (options.limit.has_value() && !options.is_approximate)
    return Refusal("syntax error, LIMIT cannot be used without the special ~ option");
  return options;
}

size_t TrimStream(StreamLog& stream, const AddAndTrim& options) {
  size_t count = stream.size() - std::min(stream.size(), options.length_max.value_or(SIZE_MAX));
  if (options.id_min.has_value()) count = stream.SpanOf(*options.id_min, kLastStreamId).begin;
  if (options.is_approximate) {
    const size_t limit = options.limit.value_or(100 * kTrimmedBlock);
    if (limit != 0) count = std::min(count, limit);
    if (count != stream.size()) count -= count % kTrimmedBlock;
  }
  stream.EraseOldest(count);
  return count;
}

absl::Status XAdd(Call& call) {
  ASSIGN_OR_RETURN(const AddAndTrim options, AddAndTrimOf(call, /*adds=*/true));
  if (options.id_at == call.size()) return WrongArity("xadd");
  absl::string_view text = call[options.id_at];
  const bool chooses_time = text == "*";
  const bool chooses_sequence =
      text.find('-') + 2 == text.size() && absl::ConsumeSuffix(&text, "-*");
  const StreamId now = {static_cast<uint64_t>(call.keyspace.latest_ms()), 0};
  ASSIGN_OR_RETURN(StreamId id, chooses_time ? now : StreamIdOf(text));
  const auto words = absl::MakeConstSpan(call.arguments).subspan(options.id_at + 1);
  if (words.empty() || words.size() % 2 == 1) return WrongArity("xadd");
  if (id == StreamId() && !chooses_sequence)
    return Refusal("The ID specified in XADD must be greater than 0-0");
  ASSIGN_OR_RETURN(StreamLog * stream, FindStream(call, 1));
  if (stream == nullptr && !options.creates) return call.ReplyNull();
  const StreamId last = stream == nullptr ? StreamId() : stream->counters().last;
  const std::optional<StreamId> next = last.Next();
  if (!next.has_value())
    return Refusal("The stream has exhausted the last possible ID, unable to add more items");
  if (chooses_time || (chooses_sequence && id.ms == next->ms)) id = std::max(id, *next);
  if (id <= last)
    return Refusal("The ID specified in XADD is equal or smaller than the target stream top item");
  ASSIGN_OR_RETURN(stream, stream == nullptr ? CreateStream(call, 1) : stream);
  stream->Append(id, words);
  TrimStream(*stream, options);
  call.MarkChanged(1);
  return call.ReplyBulk(id.Text());
}

absl::Status XTrim(Call& call) {
  ASSIGN_OR_RETURN(const AddAndTrim options, AddAndTrimOf(call, /*adds=*/false));
  ASSIGN_OR_RETURN(StreamLog* const stream, FindStream(call, 1));
  const size_t count = stream == nullptr ? 0 : TrimStream(*stream, options);
  if (count > 0) call.MarkChanged(1);
  return call.ReplyCount(count);
}

absl::Status XLen(Call& call) {
  ASSIGN_OR_RETURN(const StreamLog* const stream, FindStream(call, 1));
  return call.ReplyCount(stream == nullptr ? 0 : stream->size());
}

template <bool is_reversed>
absl::Status XRange(Call& call) {
  ASSIGN_OR_RETURN(const StreamId first, RangeIdOf(call[is_reversed ? 3 : 2], /*is_end=*/false));
  ASSIGN_OR_RETURN(const StreamId last, RangeIdOf(call[is_reversed ? 2 : 3], /*is_end=*/true));
  int64_t count = INT64_MAX;
  for (size_t at = 4; at < call.size(); at += 2) {
    if (at + 1 == call.size() || !IsWord(call[at], "count")) return SyntaxError();
    ASSIGN_OR_RETURN(count, IntegerOf(call[at + 1]));
  }
  ASSIGN_OR_RETURN(const StreamLog* const stream, FindStream(call, 1));
  if (stream != nullptr && count <= 0) return call.ReplyNullArray();
  std::vector<StreamLog::Record> records;
  if (stream != nullptr) {
    const Span span = stream->SpanOf(first, last);
    const size_t taken = std::min(span.size(), static_cast<size_t>(count));
    const size_t begin = is_reversed ? span.end - taken : span.begin;
    records = stream->Range({begin, begin + taken});
  }
  if (is_reversed) std::reverse(records.begin(), records.end());
  WriteRecords(records, call.reply);
  return absl::OkStatus();
}

absl::Status XDel(Call& call) {
  ASSIGN_OR_RETURN(StreamLog* const stream, FindStream(call, 1));
  if (stream == nullptr) return call.ReplyInteger(0);
  std::vector<StreamId> ids;
  for (size_t at = 2; at < call.size(); ++at) {
    ASSIGN_OR_RETURN(ids.emplace_back(), StreamIdOf(call[at]));
  }
  StreamLog::Counters counters = stream->counters();
  const size_t before = stream->size();
  for (const StreamId id : ids) {
    if (stream->Erase(id)) counters.last_deleted = std::max(counters.last_deleted, id);
  }
  stream->SetCounters(counters);
  if (stream->size() != before) call.MarkChanged(1);
  return call.ReplyCount(before - stream->size());
}

absl::Status XSetId(Call& call) {
  ASSIGN_OR_RETURN(const StreamId id, StreamIdOf(call[2]));
  std::optional<uint64_t> added;
  StreamId last_deleted;
  for (size_t at = 3; at < call.size(); at += 2) {
    if (at + 1 < call.size() && IsWord(call[at], "entriesadded")) {
      RETURN_IF_ERROR(IntegerOf(call[at + 1]).status());
      ASSIGN_OR_RETURN(added, IntegerFrom(0, call[at + 1], "entries_added must be positive"));
    } else if (at + 1 < call.size() && IsWord(call[at], "maxdeletedid")) {
      ASSIGN_OR_RETURN(last_deleted, StreamIdOf(call[at + 1]));
      if (id < last_deleted)
        return Refusal(
            "The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
    } else {
      return SyntaxError();
    }
  }
  ASSIGN_OR_RETURN(StreamLog* const stream, FindStream(call, 1));
  if (stream == nullptr) return Refusal("no such key");
  const StreamLog::Counters old = stream->counters();
  if (id < old.last_deleted)
    return Refusal("The ID specified in XSETID is smaller than current max_deleted_entry_id");
  if (!stream->empty() && id < stream->IdAt(stream->size() - 1))
    return Refusal("The ID specified in XSETID is smaller than the target stream top item");
  if (added.value_or(UINT64_MAX) < stream->size())
    return Refusal(
        "The entries_added specified in XSETID is smaller than the target stream length");
  stream->SetCounters({id, last_deleted == StreamId() ? old.last_deleted : last_deleted,
                       added.value_or(old.added)});
  call.MarkChanged(1);
  return call.ReplyOk();
}

}  // namespace

absl::StatusOr<StreamLog*> FindStream(Call& call, size_t at) {
  ASSIGN_OR_RETURN(Value* const value, call.Find(at));
  if (value == nullptr) return nullptr;
  auto* const stream = std::get_if<StreamLog>(&value->data);
  if (stream == nullptr) return WrongType();
  return stream;
}

absl::StatusOr<StreamLog*> CreateStream(Call& call, size_t at) {
  call.keyspace.Put(call.KeyAt(at), {StreamLog()});
  return FindStream(call, at);
}

absl::Status NoGroup(absl::string_view key, absl::string_view group, absl::string_view suffix) {
  return absl::InvalidArgumentError(
      absl::StrCat("NOGROUP No such key '", key, "' or consumer group '", group, "'", suffix));
}

absl::StatusOr<StreamId> StreamIdOf(absl::string_view text, uint64_t sequence) {
  StreamId id{.sequence = sequence};
  const size_t dash = text.find('-');
  if (!absl::SimpleAtoi(text.substr(0, dash), &id.ms) ||
      (dash != absl::string_view::npos && !absl::SimpleAtoi(text.substr(dash + 1), &id.sequence))) {
    return Refusal("Invalid stream ID specified as stream command argument");
  }
  return id;
}

absl::StatusOr<StreamId> RangeIdOf(absl::string_view text, bool is_end) {
  if (text == "-" || text == "+") return text == "-" ? StreamId() : kLastStreamId;
  const bool is_excluded = absl::ConsumePrefix(&text, "(");
  ASSIGN_OR_RETURN(const StreamId id, StreamIdOf(text, is_end ? UINT64_MAX : 0));
  const std::optional<StreamId> included = !is_excluded ? id : is_end ? id.Previous() : id.Next();
  if (included.has_value()) return *included;
  return Refusal(is_end ? "invalid end ID for the interval" : "invalid start ID for the interval");
}

void WriteRecord(const StreamLog::Record& record, ReplyWriter& reply) {
  reply.Array(2);
  reply.Bulk(record.id.Text());
  // A pending entry that has been deleted has no words.
  record.words.empty() ? reply.NullArray() : reply.Array(record.words.size());
  for (const absl::string_view word : record.words) reply.Bulk(word);
}

void WriteRecords(const std::vector<StreamLog::Record>& records, ReplyWriter& reply) {
  reply.Array(records.size());
  for (const StreamLog::Record& record : records) WriteRecord(record, reply);
}

int64_t EntriesUpTo(const StreamLog& stream, StreamId id) {
  const StreamLog::Counters counters = stream.counters();
  const auto added = static_cast<int64_t>(counters.added);
  if (added == 0 || id == counters.last || (stream.empty() && id < counters.last)) return added;
  if (id > counters.last || (id != StreamId() && id < counters.last_deleted)) return -1;
  const StreamId first = stream.IdAt(0);
  if (counters.last_deleted >= first || id > first) return -1;
  return added - static_cast<int64_t>(stream.size()) + (id == first ? 1 : 0);
}

bool HasGapFrom(const StreamLog& stream, StreamId id) {
  const StreamId deleted = stream.counters().last_deleted;
  return !stream.empty() && deleted != StreamId() && id <= deleted;
}

std::vector<Command> StreamCommands() {
  return {{"xadd", -5, kGrows, XAdd},
          {"xtrim", -4, kWrites, XTrim},
          {"xlen", 2, kReads, XLen},
          {"xrange", -4, kReads, XRange<false>},
          {"xrevrange", -4, kReads, XRange<true>},
          {"xdel", -3, kWrites, XDel},
          {"xsetid", -3, kGrows, XSetId}};
}

}  // namespace ringleader::redis

#include "redis/dump/rdb_streams.h"

#include <algorithm>
#include <map>

#include "redis/commands/streams.h"
#include "redis/dump/packed_lists.h"
#include "redis/protocol/numbers.h"

namespace ringleader::redis {
namespace {

constexpr size_t kRawIdBytes = 16;
constexpr size_t kNodeEntriesMax = 100;
// The flags of an entry.
constexpr uint64_t kEntryIsDeleted = 1;
constexpr uint64_t kEntryHasNodeFields = 2;

StreamId IdOfRaw(absl::string_view bytes) {
  return {LoadBigEndian(bytes.substr(0, 8)), LoadBigEndian(absl::ClippedSubstr(bytes, 8))};
}

void PutRawId(StreamId id, std::string& to) {
  PutBigEndian(id.ms, 8, to);
  PutBigEndian(id.sequence, 8, to);
}

StreamId ReadRdbId(RdbInput& input) { return {input.Length(), input.Length()}; }

void PutRdbId(StreamId id, std::string& to) {
  PutRdbLength(id.ms, to);
  PutRdbLength(id.sequence, to);
}

// An entry has at least five elements, which are freed with their node. They must fit into the
// budget, but only their bytes stay charged.
std::vector<std::string> ReadNodeElements(RdbInput& input) {
  RdbInput trial = input;
  std::vector<std::string> elements = ReadListpack(trial);
  if (trial.ok()) {
    input.String();
  } else {
    input = trial;
  }
  return elements;
}

// A node is an id and a listpack. That holds the numbers of live and deleted entries, common fields
// and a zero. Then each entry has flags, its id as a difference, its words and its own length.
void ReadStreamNode(RdbInput& input, StreamLog& stream) {
  const std::string raw = input.String();
  input.Require(raw.size() == kRawIdBytes, "a stream id is malformed");
  const StreamId base = IdOfRaw(raw);
  std::vector<std::string> elements = ReadNodeElements(input);
  size_t at = 0;
  const auto text = [&] {
    input.Require(at < elements.size(), "a stream entry ends early");
    return input.ok() ? std::move(elements[at++]) : "";
  };
  const auto number = [&] {
    const std::optional<int64_t> parsed = ParseInteger(text());
    input.Require(parsed.has_value(), "a stream entry is malformed");
    return static_cast<uint64_t>(parsed.value_or(0));
  };
  number();
  number();
  std::vector<std::string> fields;
  for (uint64_t left = number(); left > 0 && input.ok(); --left) fields.push_back(text());
  number();
  while (at < elements.size() && input.ok()) {
    const uint64_t flags = number();
    const StreamId id = {base.ms + number(), base.sequence + number()};
    const bool shares_fields = (flags & kEntryHasNodeFields) != 0;
    const uint64_t count = shares_fields ? fields.size() : number();
    std::vector<std::string> words;
    for (uint64_t field = 0; field < count && input.ok(); ++field) {
      if (shares_fields) input.Charge(fields[field].size());
      words.push_back(shares_fields ? fields[field] : text());
      words.push_back(text());
    }
    number();
    if ((flags & kEntryIsDeleted) != 0) continue;
    input.Charge(2 * kRdbElementOverheadBytes);
    input.Require(count > 0 && id > stream.counters().last,
                  "a stream entry is empty or out of order");
    if (input.ok()) stream.Append(id, words);
  }
}

void ReadOwnedEntries(RdbInput& input, const std::string& group, const std::string& consumer,
                      std::map<StreamId, StreamLog::Pending>& unowned, StreamLog& stream) {
  for (uint64_t owned = input.Length(); owned > 0; --owned) {
    auto pending = unowned.extract(IdOfRaw(input.Bytes(kRawIdBytes)));
    input.Require(!pending.empty(), "a consumer has an entry that is not pending");
    input.Charge(2 * (kRdbElementOverheadBytes + group.size() + consumer.size()));
    if (!input.ok()) return;
    pending.mapped().consumer = consumer;
    stream.PutPending(group, pending.mapped());
  }
}

// Passes the state of XADD's option IDMP: two limits, each producer's recent ids, and two counters.
void SkipStreamProducers(RdbInput& input) {
  input.Length();
  input.Length();
  for (uint64_t producers = input.Length(); producers > 0 && input.ok(); --producers) {
    input.SkipString();
    for (uint64_t ids = input.Length(); ids > 0 && input.ok(); --ids) {
      input.SkipString();
      ReadRdbId(input);
    }
  }
  input.Length();
  input.Length();
}

// The group lists its pending entries, and then each consumer names its own.
void ReadStreamGroup(RdbInput& input, RdbType type, StreamLog& stream) {
  StreamLog::Group group{input.String(), ReadRdbId(input)};
  group.read = type == RdbType::kStream1 ? EntriesUpTo(stream, group.delivered)
                                         : static_cast<int64_t>(input.Length());
  input.Require(!stream.FindGroup(group.name).has_value(), "a consumer group occurs twice");
  input.Charge(kRdbElementOverheadBytes);
  stream.PutGroup(group);
  std::map<StreamId, StreamLog::Pending> unowned;
  for (uint64_t left = input.Length(); left > 0 && input.ok(); --left) {
    const StreamId id = IdOfRaw(input.Bytes(kRawIdBytes));
    unowned[id] = {id, "", static_cast<int64_t>(input.Fixed64()),
                   static_cast<int64_t>(input.Length())};
    input.Charge(kRdbElementOverheadBytes);
  }
  for (uint64_t left = input.Length(); left > 0 && input.ok(); --left) {
    const StreamLog::Consumer consumer{input.String(), static_cast<int64_t>(input.Fixed64())};
    if (type >= RdbType::kStream3) input.Fixed64();  // when it last received an entry
    const size_t bytes = kRdbElementOverheadBytes + group.name.size() + consumer.name.size();
    input.Charge(bytes);
    stream.PutConsumer(group.name, consumer);
    ReadOwnedEntries(input, group.name, consumer.name, unowned, stream);
  }
  if (type >= RdbType::kStream5) {
    // The entries that XNACK has released. Redis shows their consumer as an empty name too.
    if (!unowned.empty()) stream.PutConsumer(group.name, {"", 0});
    ReadOwnedEntries(input, group.name, "", unowned, stream);
  }
  input.Require(unowned.empty(), "a pending entry has no consumer");
}

void PutStreamNode(absl::Span<const StreamLog::Record> records, std::string& to) {
  const StreamLog::Record& first = records.front();
  PutRdbLength(kRawIdBytes, to);
  PutRawId(first.id, to);
  ListpackWriter node;
  const auto number = [&node](uint64_t value) { node.Integer(static_cast<int64_t>(value)); };
  number(records.size());
  number(0);
  number(first.words.size() / 2);
  for (size_t at = 0; at < first.words.size(); at += 2) node.String(first.words[at]);
  number(0);
  for (const auto& [id, words] : records) {
    bool shares_fields = words.size() == first.words.size();
    for (size_t at = 0; shares_fields && at < words.size(); at += 2)
      shares_fields = words[at] == first.words[at];
    number(shares_fields ? kEntryHasNodeFields : 0);
    number(id.ms - first.id.ms);
    number(id.sequence - first.id.sequence);
    if (!shares_fields) number(words.size() / 2);
    for (size_t at = 0; at < words.size(); ++at) {
      if (!shares_fields || at % 2 == 1) node.String(words[at]);
    }
    number(shares_fields ? words.size() / 2 + 3 : words.size() + 4);
  }
  PutRdbString(node.Finish(), to);
}

void PutStreamGroup(const StreamLog& stream, const StreamLog::Group& group, std::string& to) {
  PutRdbString(group.name, to);
  PutRdbId(group.delivered, to);
  PutRdbLength(static_cast<uint64_t>(group.read), to);
  PutRdbLength(stream.CountPending(group.name, nullptr), to);
  std::map<std::string, std::string> owned;  // raw ids by consumer
  stream.VisitPending(group.name, nullptr, {}, kLastStreamId,
                      [&](const StreamLog::Pending& pending) {
                        PutRawId(pending.id, owned[pending.consumer]);
                        PutRawId(pending.id, to);
                        PutFixed64(static_cast<uint64_t>(pending.delivered_ms), to);
                        PutRdbLength(static_cast<uint64_t>(pending.deliveries), to);
                        return true;
                      });
  const std::vector<StreamLog::Consumer> consumers = stream.Consumers(group.name);
  PutRdbLength(consumers.size(), to);
  for (const StreamLog::Consumer& consumer : consumers) {
    PutRdbString(consumer.name, to);
    PutFixed64(static_cast<uint64_t>(consumer.seen_ms), to);
    PutRdbLength(owned[consumer.name].size() / kRawIdBytes, to);
    to += owned[consumer.name];
  }
}

}  // namespace

StreamLog ReadRdbStream(RdbInput& input, RdbType type) {
  StreamLog stream;
  for (uint64_t left = input.Length(); left > 0 && input.ok(); --left)
    ReadStreamNode(input, stream);
  input.Require(input.Length() == stream.size(), "a stream has the wrong length");
  StreamLog::Counters counters{.last = ReadRdbId(input), .added = stream.size()};
  input.Require(counters.last >= stream.counters().last, "a stream has entries after its last id");
  if (type != RdbType::kStream1) {
    ReadRdbId(input);  // of the first entry
    counters.last_deleted = ReadRdbId(input);
    counters.added = input.Length();
  }
  stream.SetCounters(counters);
  for (uint64_t left = input.Length(); left > 0 && input.ok(); --left)
    ReadStreamGroup(input, type, stream);
  if (type >= RdbType::kStream4) SkipStreamProducers(input);
  return stream;
}

void SkipRdbStream(RdbInput& input, RdbType type) {
  const auto repeat = [&input](absl::FunctionRef<void()> skip) {
    for (uint64_t left = input.Length(); left > 0 && input.ok(); --left) skip();
  };
  repeat([&] {
    input.SkipString();
    input.SkipString();
  });
  for (int left = type == RdbType::kStream1 ? 3 : 8; left > 0; --left) input.Length();
  repeat([&] {
    input.SkipString();
    ReadRdbId(input);
    if (type != RdbType::kStream1) input.Length();
    repeat([&] {
      input.Bytes(kRawIdBytes + 8);
      input.Length();
    });
    repeat([&] {
      input.SkipString();
      input.Bytes(type >= RdbType::kStream3 ? 16 : 8);
      repeat([&] { input.Bytes(kRawIdBytes); });
    });
    if (type >= RdbType::kStream5) repeat([&] { input.Bytes(kRawIdBytes); });
  });
  if (type >= RdbType::kStream4) SkipStreamProducers(input);
}

std::string DumpWithShortLengths(absl::string_view dump) {
  RdbInput input(dump, dump.size());
  if (static_cast<RdbType>(input.Byte()) != RdbType::kStream2) return std::string(dump);
  std::string shortened(dump.substr(0, 1));
  uint64_t nodes = input.Length();
  PutRdbLength(nodes, shortened);
  for (; nodes > 0 && input.ok(); --nodes) {
    PutRdbString(input.String(), shortened);
    PutRdbString(ListpackWithShortLengths(input.String()), shortened);
  }
  return shortened.append(input.rest().data(), input.rest().size());
}

void PutRdbStream(const StreamLog& stream, std::string& to) {
  const std::vector<StreamLog::Record> records = stream.Range(stream.all());
  PutRdbLength((records.size() + kNodeEntriesMax - 1) / kNodeEntriesMax, to);
  for (size_t at = 0; at < records.size(); at += kNodeEntriesMax)
    PutStreamNode(absl::MakeConstSpan(records).subspan(at, kNodeEntriesMax), to);
  const StreamLog::Counters counters = stream.counters();
  PutRdbLength(records.size(), to);
  PutRdbId(counters.last, to);
  PutRdbId(records.empty() ? StreamId() : records.front().id, to);
  PutRdbId(counters.last_deleted, to);
  PutRdbLength(counters.added, to);
  const std::vector<StreamLog::Group> groups = stream.Groups();
  PutRdbLength(groups.size(), to);
  for (const StreamLog::Group& group : groups) PutStreamGroup(stream, group, to);
}

}  // namespace ringleader::redis

// The first tree holds the entries, the second the groups, and the third the counters
// (redis/format.md).
#include "redis/collections/stream_log.h"

#include "absl/strings/str_cat.h"

namespace ringleader::redis {
namespace {

constexpr size_t kStreamIdBytes = 16;

std::string WithId(std::string bytes, StreamId id) {
  PutBigEndian(id.ms, 8, bytes);
  PutBigEndian(id.sequence, 8, bytes);
  return bytes;
}

StreamId TrailingId(absl::string_view bytes) {
  if (bytes.size() < kStreamIdBytes) return {};
  bytes.remove_prefix(bytes.size() - kStreamIdBytes);
  return {LoadBigEndian(bytes.substr(0, 8)), LoadBigEndian(bytes.substr(8))};
}

std::string GroupPrefix(char kind, absl::string_view group) {
  std::string prefix(1, kind);
  PutLengthPrefixed(group, prefix);
  return prefix;
}

std::string ConsumerKey(absl::string_view group, absl::string_view consumer) {
  return absl::StrCat(GroupPrefix('c', group), consumer);
}

std::string PendingPrefix(absl::string_view group, const std::string* consumer) {
  std::string prefix = GroupPrefix(consumer == nullptr ? 'p' : 'o', group);
  if (consumer != nullptr) PutLengthPrefixed(*consumer, prefix);
  return prefix;
}

Span SpanOfIds(const Tree& tree, const std::string& prefix, StreamId first, StreamId last) {
  if (last < first) return {};
  return {tree.RankOf(WithId(prefix, first)), tree.RankOf(WithId(prefix, last) + '\0')};
}

StreamLog::Record RecordOf(const Entry& entry) {
  StreamLog::Record record{.id = TrailingId(entry.key)};
  for (Decoder decoder(entry.value); decoder.remaining() > 0;)
    record.words.push_back(decoder.LengthPrefixed());
  return record;
}

StreamLog::Group GroupOf(const Entry& entry) {
  Decoder decoder(entry.value);
  return {entry.key.substr(1), TrailingId(decoder.Bytes(kStreamIdBytes)),
          static_cast<int64_t>(decoder.Fixed64())};
}

StreamLog::Pending PendingOf(const Entry& entry) {
  Decoder decoder(entry.value);
  return {TrailingId(entry.key), std::string(decoder.LengthPrefixed()),
          static_cast<int64_t>(decoder.Fixed64()), static_cast<int64_t>(decoder.Varint())};
}

// The second time is optional, and older builds ignore it.
StreamLog::Consumer ConsumerOfEntry(absl::string_view name, const Entry& entry) {
  Decoder times(entry.value);
  StreamLog::Consumer consumer{std::string(name), static_cast<int64_t>(times.Fixed64())};
  if (times.remaining() > 0) consumer.active_ms = static_cast<int64_t>(times.Fixed64());
  return consumer;
}

}  // namespace

std::string StreamId::Text() const { return absl::StrCat(ms, "-", sequence); }

std::optional<StreamId> StreamId::Next() const {
  if (*this == kLastStreamId) return std::nullopt;
  return StreamId{sequence == UINT64_MAX ? ms + 1 : ms, sequence + 1};
}

std::optional<StreamId> StreamId::Previous() const {
  if (*this == StreamId()) return std::nullopt;
  return StreamId{sequence == 0 ? ms - 1 : ms, sequence - 1};
}

StreamLog::Counters StreamLog::counters() const {
  Decoder decoder(trees_[kCounters].At(0).value);
  return {TrailingId(decoder.Bytes(kStreamIdBytes)), TrailingId(decoder.Bytes(kStreamIdBytes)),
          decoder.Varint()};
}

void StreamLog::SetCounters(const Counters& counters) {
  std::string value = WithId(WithId("", counters.last), counters.last_deleted);
  PutVarint(counters.added, value);
  trees_[kCounters].Put({"", std::move(value)});
}

void StreamLog::Append(StreamId id, absl::Span<const std::string> words) {
  Entry entry{.key = WithId("", id)};
  for (const std::string& word : words) PutLengthPrefixed(word, entry.value);
  trees_[kEntries].Put(std::move(entry));
  const Counters old = counters();
  SetCounters({id, old.last_deleted, old.added + 1});
}

std::optional<StreamLog::Record> StreamLog::Find(StreamId id) const {
  const Entry* const entry = trees_[kEntries].Find(WithId("", id));
  if (entry == nullptr) return std::nullopt;
  return RecordOf(*entry);
}

Span StreamLog::SpanOf(StreamId first, StreamId last) const {
  return SpanOfIds(trees_[kEntries], "", first, last);
}

StreamId StreamLog::IdAt(size_t rank) const { return TrailingId(trees_[kEntries].At(rank).key); }

std::vector<StreamLog::Record> StreamLog::Range(Span span) const {
  std::vector<Record> records;
  for (const Entry* const entry : trees_[kEntries].Range(span)) {
    const size_t words = records.emplace_back(RecordOf(*entry)).words.capacity();
    if (!trees_[kEntries].Reserve(sizeof(Record) + words * sizeof(absl::string_view))) break;
  }
  return records;
}

bool StreamLog::Erase(StreamId id) { return trees_[kEntries].Erase(WithId("", id)); }

std::optional<StreamLog::Group> StreamLog::FindGroup(absl::string_view name) const {
  const Entry* const entry = trees_[kGroups].Find(absl::StrCat("g", name));
  if (entry == nullptr) return std::nullopt;
  return GroupOf(*entry);
}

std::vector<StreamLog::Group> StreamLog::Groups() const {
  std::vector<Group> groups;
  for (const Entry* const entry : trees_[kGroups].Range(trees_[kGroups].SpanOfPrefix("g")))
    groups.push_back(GroupOf(*entry));
  return groups;
}

void StreamLog::PutGroup(const Group& group) {
  std::string value = WithId("", group.delivered);
  PutFixed64(static_cast<uint64_t>(group.read), value);
  trees_[kGroups].Put({"g" + group.name, std::move(value)});
}

bool StreamLog::EraseGroup(absl::string_view name) {
  for (const char kind : {'c', 'o', 'p'})
    trees_[kGroups].EraseRange(trees_[kGroups].SpanOfPrefix(GroupPrefix(kind, name)));
  return trees_[kGroups].Erase(absl::StrCat("g", name));
}

std::optional<StreamLog::Consumer> StreamLog::FindConsumer(absl::string_view group,
                                                           absl::string_view name) const {
  const Entry* const entry = trees_[kGroups].Find(ConsumerKey(group, name));
  if (entry == nullptr) return std::nullopt;
  return ConsumerOfEntry(name, *entry);
}

std::vector<StreamLog::Consumer> StreamLog::Consumers(absl::string_view group) const {
  const std::string prefix = ConsumerKey(group, "");
  std::vector<Consumer> consumers;
  for (const Entry* const entry : trees_[kGroups].Range(trees_[kGroups].SpanOfPrefix(prefix))) {
    consumers.push_back(ConsumerOfEntry(absl::ClippedSubstr(entry->key, prefix.size()), *entry));
  }
  return consumers;
}

void StreamLog::PutConsumer(absl::string_view group, const Consumer& consumer) {
  Entry entry{.key = ConsumerKey(group, consumer.name)};
  PutFixed64(static_cast<uint64_t>(consumer.seen_ms), entry.value);
  if (consumer.active_ms != consumer.seen_ms)
    PutFixed64(static_cast<uint64_t>(consumer.active_ms), entry.value);
  trees_[kGroups].Put(std::move(entry));
}

size_t StreamLog::EraseConsumer(absl::string_view group, const std::string& name) {
  std::vector<StreamId> ids;
  for (const Entry* const entry :
       trees_[kGroups].Range(trees_[kGroups].SpanOfPrefix(PendingPrefix(group, &name)))) {
    ids.push_back(TrailingId(entry->key));
  }
  for (const StreamId id : ids) ErasePending(group, id);
  trees_[kGroups].Erase(ConsumerKey(group, name));
  return ids.size();
}

size_t StreamLog::CountPending(absl::string_view group, const std::string* consumer) const {
  return trees_[kGroups].SpanOfPrefix(PendingPrefix(group, consumer)).size();
}

void StreamLog::VisitPending(absl::string_view group, const std::string* consumer, StreamId first,
                             StreamId last, absl::FunctionRef<bool(const Pending&)> visit) const {
  const Span span = SpanOfIds(trees_[kGroups], PendingPrefix(group, consumer), first, last);
  trees_[kGroups].Visit(span, /*is_reversed=*/false, [&](const Entry& entry, size_t) {
    if (consumer == nullptr) return visit(PendingOf(entry));
    return visit(FindPending(group, TrailingId(entry.key)).value_or(Pending()));
  });
}

std::pair<StreamId, StreamId> StreamLog::PendingBounds(absl::string_view group) const {
  const Span span = trees_[kGroups].SpanOfPrefix(PendingPrefix(group, nullptr));
  return {TrailingId(trees_[kGroups].At(span.begin).key),
          TrailingId(trees_[kGroups].At(span.end - 1).key)};
}

std::optional<StreamLog::Pending> StreamLog::FindPending(absl::string_view group,
                                                         StreamId id) const {
  const Entry* const entry = trees_[kGroups].Find(WithId(PendingPrefix(group, nullptr), id));
  if (entry == nullptr) return std::nullopt;
  return PendingOf(*entry);
}

void StreamLog::PutPending(absl::string_view group, const Pending& pending) {
  ErasePending(group, pending.id);
  Entry entry{.key = WithId(PendingPrefix(group, nullptr), pending.id)};
  PutLengthPrefixed(pending.consumer, entry.value);
  PutFixed64(static_cast<uint64_t>(pending.delivered_ms), entry.value);
  PutVarint(static_cast<uint64_t>(pending.deliveries), entry.value);
  trees_[kGroups].Put(std::move(entry));
  trees_[kGroups].Put({WithId(PendingPrefix(group, &pending.consumer), pending.id), ""});
}

bool StreamLog::ErasePending(absl::string_view group, StreamId id) {
  const std::optional<Pending> pending = FindPending(group, id);
  if (!pending.has_value()) return false;
  trees_[kGroups].Erase(WithId(PendingPrefix(group, &pending->consumer), id));
  return trees_[kGroups].Erase(WithId(PendingPrefix(group, nullptr), id));
}

}  // namespace ringleader::redis

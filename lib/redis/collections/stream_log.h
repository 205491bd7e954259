// StreamLog is the value of a Redis stream: its entries, its consumer groups and its counters. What
// tree.h says about missing pages, copies and pointers holds here too. Thread-compatible.
#ifndef RINGLEADER_REDIS_COLLECTIONS_STREAM_LOG_H_
#define RINGLEADER_REDIS_COLLECTIONS_STREAM_LOG_H_

#include <compare>
#include <optional>
#include <string>
#include <vector>

#include "redis/collections/collections.h"

namespace ringleader::redis {

struct StreamId {
  uint64_t ms = 0;
  uint64_t sequence = 0;

  // NOLINTNEXTLINE(modernize-use-nullptr)
  friend auto operator<=>(const StreamId&, const StreamId&) = default;
  std::string Text() const;
  // Both return nothing at the end of the range of ids.
  std::optional<StreamId> Next() const;
  std::optional<StreamId> Previous() const;
};
inline constexpr StreamId kLastStreamId = {UINT64_MAX, UINT64_MAX};

class StreamLog : public Collection<3> {
 public:
  struct Counters {
    StreamId last;
    StreamId last_deleted;  // the highest id that XDEL has removed
    uint64_t added = 0;
  };
  struct Record {
    StreamId id;
    std::vector<absl::string_view> words;  // fields and values in turn
  };
  struct Group {
    std::string name;
    StreamId delivered;
    int64_t read = -1;  // the number of entries up to `delivered`; -1: unknown
  };
  struct Consumer {
    std::string name;
    int64_t seen_ms = 0;
    int64_t active_ms = seen_ms;  // when it last received or claimed an entry; -1: never
  };
  // An entry that a consumer has received and not acknowledged.
  struct Pending {
    StreamId id;
    std::string consumer;
    int64_t delivered_ms = 0;
    int64_t deliveries = 1;
  };

  Counters counters() const;
  void SetCounters(const Counters& counters);

  // Requires an id above all others.
  void Append(StreamId id, absl::Span<const std::string> words);
  std::optional<Record> Find(StreamId id) const;
  // Returns the ranks of the entries from `first` to `last`, inclusive.
  Span SpanOf(StreamId first, StreamId last) const;
  StreamId IdAt(size_t rank) const;
  std::vector<Record> Range(Span span) const;
  bool Erase(StreamId id);
  void EraseOldest(size_t count) { trees_[kEntries].EraseRange({0, count}); }

  std::optional<Group> FindGroup(absl::string_view name) const;
  std::vector<Group> Groups() const;
  void PutGroup(const Group& group);
  // Also erases its consumers and pending entries.
  bool EraseGroup(absl::string_view name);

  std::optional<Consumer> FindConsumer(absl::string_view group, absl::string_view name) const;
  std::vector<Consumer> Consumers(absl::string_view group) const;
  void PutConsumer(absl::string_view group, const Consumer& consumer);
  // Also erases its pending entries, and returns their number.
  size_t EraseConsumer(absl::string_view group, const std::string& name);

  // In the following functions, a null `consumer` stands for the whole group.
  size_t CountPending(absl::string_view group, const std::string* consumer) const;
  // Calls `visit` from `first` to `last` until it returns false. It must not change the stream.
  void VisitPending(absl::string_view group, const std::string* consumer, StreamId first,
                    StreamId last, absl::FunctionRef<bool(const Pending&)> visit) const;
  // Requires that the group has a pending entry.
  std::pair<StreamId, StreamId> PendingBounds(absl::string_view group) const;
  std::optional<Pending> FindPending(absl::string_view group, StreamId id) const;
  void PutPending(absl::string_view group, const Pending& pending);
  bool ErasePending(absl::string_view group, StreamId id);

 private:
  // The places of the trees are stored, so they may not change.
  static constexpr size_t kEntries = 0;
  static constexpr size_t kGroups = 1;  // with their consumers and pending entries
  static constexpr size_t kCounters = 2;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_COLLECTIONS_STREAM_LOG_H_

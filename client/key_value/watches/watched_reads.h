// WatchedReads follows the results of gets and queries for the watches and locks of one client.
//
// It has a cache of its own. A client without a cache therefore gets leases for its watches alone,
// and the application's reads cannot evict a watched item. Watches of the same read share a lease.
//
// That cache keeps only the version of an item. A large item without a lease is polled by its
// version, so an idle watch costs the same whatever the size of its value.
//
// The lease of a query covers its whole item collection. If the result is large, a **probe** holds
// that lease instead: the same query, limited to one item. The pages are read after the probe. If
// its lease has lasted until the last of them, they are one state, and current.
//
// It passes the prefixes of buckets on to WatchedPrefixes.
//
// The values count against a budget, which a server shares among its workers. A watch that does not
// fit fails, and tries again.
//
// Threads: the connection's executor.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_WATCHES_WATCHED_READS_H_
#define RINGLEADER_CLIENT_KEY_VALUE_WATCHES_WATCHED_READS_H_

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/cache/cached_reads.h"
#include "client/cache/lease_watcher.h"
#include "client/key_value/watches/prefix_state.h"
#include "common/flow/byte_budget.h"
#include "ringleader/watch.h"

namespace ringleader::key_value {

class WatchedPrefixes;

inline constexpr uint64_t kWatchedBytesMax = 32 << 20;
// Above this size, reading a result costs more than the round trip of a probe or of a version.
inline constexpr uint64_t kSmallResultBytesMax = 8 << 10;
// A step of the time of day or a change of the table's schema ends no lease, so a leased result is
// judged again this often. That sends no request.
inline constexpr std::chrono::milliseconds kWatchRecheck{1000};
// A query is read again at each write of its collection. A pause keeps that below 10 MB a second.
inline constexpr Duration kWatchPausePerByte = std::chrono::nanoseconds(100);

absl::Status WatchIsTooLarge();
// Returns the pause before the next read of a watch that has no lease, given its latest read.
Duration PauseOfWatch(Duration previous, bool has_failed, bool has_changed, Duration read_time);
// Makes `memory` count a result of this size, or fails and leaves it as it is. A tiny result, such
// as a lock's, is part of its stream's weight and never fails.
absl::Status HoldWatched(flow::ByteBudget::Charge& memory, uint64_t bytes);
// Returns a query that takes the same lease, and reads at most one item.
data::v1::Request ProbeOf(data::v1::Request query);

// Returns the key under which a get or a query is watched. Without an `expiry_attribute`, the
// table's own applies.
std::string WatchKeyOf(data::v1::Request read, absl::string_view expiry_attribute = "");
// Returns the key under which a valid prefix of a bucket is watched.
std::string WatchKeyOfPrefix(absl::string_view bucket, absl::string_view prefix);

struct WatchedResult {
  std::shared_ptr<const Snapshot> snapshot;  // the same object while the result does not change
  Duration valid_for{0};
  const PrefixState* prefix = nullptr;  // replaces the snapshot's items; valid until Remove
  bool is_first = false;  // of a prefix, or after an error: its `changed` keys are not all
};

class WatchedReads : private client::LeaseWatcher<std::string, WatchedResult> {
 public:
  using Receiver = std::function<void(const absl::StatusOr<WatchedResult>&)>;
  using Explain = std::function<absl::Status(const absl::Status&)>;

  // The error of each read passes through `explain`.
  WatchedReads(client::RequestSender& router, Network& network, Executor& executor, Clock& clock,
               Random random, const std::string& name, std::shared_ptr<flow::ByteBudget> budget,
               Explain explain);
  ~WatchedReads() override;

  // Passes the result of each read to `receiver`, which must not call this object.
  void Follow(const std::string& key, uint64_t id, Receiver receiver);
  void Remove(const std::string& key, uint64_t id);
  // Releases the leases permanently. The watches poll from then on.
  void ReleaseLeases(Task done) { cache_.Leave(std::move(done)); }
  // Stops reading, and releases the leases.
  void Close(Task done);
  // Returns the cache that holds the leases, for a PrefixNotice.
  client::CachedReads& cache() { return cache_; }

 private:
  struct Target;
  using TargetPointer = std::shared_ptr<Target>;

  void Read(const std::string& key, ReadDone done) override;
  void WhenUncached(const std::string& key, const WatchedResult& result,
                    std::function<void(bool)> done) override;
  void Forget(const std::string& key) override;
  std::optional<Duration> UntilExpiry(const WatchedResult& result) override {
    return result.valid_for;
  }
  Duration NextPause(const std::string& key, Duration previous) override;

  void SetCacheKey(Target& target, const data::v1::Request& request);
  void ReadLeased(Target& target, data::v1::Request request, client::ResponseCallback done);
  std::optional<uint64_t> LeasedVersion(const Target& target) const;
  bool HasLeaseLasted(const Target& target) const;

  void ReadItem(const TargetPointer& target, ReadDone done);
  bool PollsVersion(Target& target);
  void FillItem(const TargetPointer& target, ReadDone done);
  absl::StatusOr<ReadResult> ItemOf(const Target& target, const data::v1::Response& response) const;
  absl::Status TakeItem(Target& target, const data::v1::Response& response);

  void ReadQuery(const TargetPointer& target, ReadDone done);
  void ReadPages(const TargetPointer& target, const std::string& start_key, ReadDone done);
  void ReadTornAgain(const TargetPointer& target, ReadDone done);

  absl::StatusOr<WatchedResult> ResultOf(Target& target, const absl::Status& read);
  Duration RestLeft(const Target& target) const;

  client::RequestSender& router_;
  Executor& executor_;
  Clock& clock_;
  const std::shared_ptr<flow::ByteBudget> budget_;
  const Explain explain_;
  client::CachedReads cache_;
  std::unique_ptr<WatchedPrefixes> prefixes_;
  std::map<std::string, TargetPointer> targets_;
  uint64_t reads_ = 0;
  int large_fills_ = 0;  // that are under way
  bool is_closed_ = false;
};

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_WATCHES_WATCHED_READS_H_

// WatchedReads follows the results of gets and queries for the watches and locks of one client.
//
// It has a cache of its own. A client without a cache therefore gets leases for its watches alone,
// and the application's reads cannot evict a watched item. Watches of the same read share a lease.
//
// The lease of a query covers its whole item collection. If the result is too large for the cache,
// a **probe** holds that lease instead: the same query, limited to one item. The pages are read
// after the probe. If its lease has lasted until the last of them, they are one state, and current.
//
// A bucket's prefix is kept as a PrefixState. A large one has a probe, and then reads only the keys
// that were written since its last read. Those changes also join its pages into one state.
//
// Threads: the connection's executor.
#ifndef RINGLEADER_CLIENT_WATCHED_READS_H_
#define RINGLEADER_CLIENT_WATCHED_READS_H_

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/cache/cached_reads.h"
#include "client/cache/lease_watcher.h"
#include "client/prefix_state.h"
#include "ringleader/watch.h"

namespace ringleader::key_value {

// Nodes take an older expiry time for a mistake, and keep the item (docs/expiry.md).
inline constexpr int64_t kExpiredForMsMax = int64_t{5} * 365 * 24 * 3600 * 1000;

// Returns the milliseconds from 1970 until the item expires, if it ever does.
std::optional<int64_t> ExpiryMillis(const Item& item, absl::string_view attribute,
                                    const Clock& clock);
// Returns the milliseconds until the item expires, which are not positive if it has expired.
// Returns infinity if it never does.
double MillisToExpiry(const Item& item, absl::string_view attribute, const Clock& clock);

// Returns the key under which a get or a query is watched. Without an `expiry_attribute`, the
// table's own applies. A query with one is that of a bucket's prefix.
std::string WatchKeyOf(data::v1::Request read, absl::string_view expiry_attribute = "");

struct WatchedResult {
  std::shared_ptr<const Snapshot> snapshot;  // the same object while the result does not change
  Duration valid_for{0};
  const PrefixState* prefix = nullptr;  // replaces the snapshot's items; valid until Remove
};

class WatchedReads : private client::LeaseWatcher<std::string, WatchedResult> {
 public:
  using Receiver = std::function<void(const absl::StatusOr<WatchedResult>&)>;
  using Explain = std::function<absl::Status(const absl::Status&)>;

  // The error of each read passes through `explain`.
  WatchedReads(client::RequestSender& router, Network& network, Executor& executor, Clock& clock,
               Random random, const std::string& name, uint64_t prefix_bytes_max, Explain explain);

  // Passes the result of each read to `receiver`, which must not call this object.
  void Follow(const std::string& key, uint64_t id, Receiver receiver);
  using LeaseWatcher::Remove;
  // Releases the leases permanently. The watches poll from then on.
  void ReleaseLeases(Task done) { cache_.Leave(std::move(done)); }
  // Stops reading, and releases the leases.
  void Close(Task done);

 private:
  struct Target {
    data::v1::Request request;
    std::string expiry_attribute;
    std::string cache_key;           // of the read or its probe; empty if that cannot be cached
    std::optional<uint64_t> leased;  // the version of the cache entry that vouches for `stored`
    Snapshot stored;                 // with the expired items
    uint64_t stored_bytes = 0;       // that the latest query has read
    std::optional<PrefixState> prefix;
    data::v1::ChangePosition position;  // of the prefix with its staged pages; empty if unknown
    bool needs_probe = false;
    int torn_reads = 0;                      // in a row: a write came between their pages
    std::shared_ptr<const Snapshot> latest;  // null after an error
    uint64_t read = 0;                       // the number of the latest one
    Duration read_began{0};
    Duration read_time{0};
    bool has_changed = false;  // in the latest read
    bool is_forgotten = false;
  };
  using TargetPointer = std::shared_ptr<Target>;

  void Read(const std::string& key, ReadDone done) override;
  void WhenUncached(const std::string& key, const WatchedResult& result,
                    std::function<void(bool)> done) override;
  void Forget(const std::string& key) override;
  std::optional<Duration> UntilExpiry(const WatchedResult& result) override {
    return result.valid_for;
  }
  Duration NextPause(const std::string& key, Duration previous) override;

  void ReadLeased(const TargetPointer& target, ReadDone done);
  void ReadPages(const TargetPointer& target, const std::string& start_key, ReadDone done);
  void TakeSmallPrefix(const TargetPointer& target, const data::v1::Response& response,
                       ReadDone done);
  void ReadPrefix(const TargetPointer& target, const std::string& start_key, ReadDone done);
  absl::Status StagePage(Target& target, const data::v1::Response& response);
  bool HasLeaseLasted(const Target& target) const;
  void ReadTornAgain(const TargetPointer& target, ReadDone done);
  WatchedResult CommitPrefix(Target& target);
  std::optional<uint64_t> LeasedVersion(const Target& target) const;
  Duration RestLeft(const Target& target) const;
  absl::Status TakeItem(Target& target, const data::v1::Response& response) const;
  absl::StatusOr<WatchedResult> ResultOf(Target& target, const absl::Status& read);

  client::RequestSender& router_;
  Executor& executor_;
  Clock& clock_;
  const uint64_t prefix_bytes_max_;
  const Explain explain_;
  client::CachedReads cache_;
  std::map<std::string, TargetPointer> targets_;
  uint64_t reads_ = 0;
  bool is_closed_ = false;
};

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_WATCHED_READS_H_

// Store reads and writes Redis keys in the cluster.
//
// The message of every error is a reply for the client, unless it is an outage (errors.h). Four
// codes mean that nothing was changed and that another attempt may succeed:
//   ABORTED             a key has changed since it was read
//   RESOURCE_EXHAUSTED  a key is locked by another transaction, or a node is overloaded
//   NOT_FOUND           the database's table is being replaced
//   OUT_OF_RANGE        the request is too large
//
// Threads: everything runs on the executor of one loop. A callback never runs before its function
// has returned.
#ifndef RINGLEADER_GATEWAY_REDIS_STORAGE_STORE_H_
#define RINGLEADER_GATEWAY_REDIS_STORAGE_STORE_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/env/clock.h"
#include "common/flow/deadline.h"
#include "gateway/redis/storage/databases.h"
#include "gateway/redis/storage/errors.h"
#include "gateway/redis/storage/reservation.h"
#include "redis/items/item_format.h"

namespace ringleader::gateway {
class DataDoor;
}  // namespace ringleader::gateway

namespace ringleader::data::v1 {
class RedisBatch;
class RedisOutcome;
class Request;
class Response;
}  // namespace ringleader::data::v1

namespace ringleader::redis {

inline constexpr size_t kTransactionKeysMax = 10'000;

struct LoadOptions {
  bool is_validated_later = false;  // the items may be from different moments
  std::optional<Priority> reserves = {};
  // Each of these keys gets a placeholder instead of its value. The set outlives the read.
  const std::set<Key>* valueless = nullptr;
  // A read's size is unknown until it is answered. With this option, a large response is dropped
  // while this thread is behind with other large ones, and the read fails with LacksMemory.
  bool may_drop = false;
  // A read of several keys fails with OUT_OF_RANGE if their decoded collections take more memory.
  size_t tree_bytes_max = SIZE_MAX;
};
struct CommitOptions {
  std::optional<Priority> priority = {};
  // Validates under locks even without changes, so that deletes of other keys are no conflict.
  bool takes_locks = false;
  // If not null, Commit at once adds the digest of each value that it puts, as readers will see it.
  std::map<Key, uint64_t>* digests = nullptr;
  // The commit fails as in an outage if it is delayed until one of them has left.
  flow::Callers callers = {};
};

class Store {
 public:
  struct Snapshot {
    int64_t now_ms = 0;
    size_t bytes = 0;
    std::vector<Slot> slots;                     // in the order of the keys
    std::vector<std::optional<Record>> records;  // in the order in which they were asked for
  };
  struct RecordQuery {
    Record prefix;      // the queue, and what the names begin with
    std::string after;  // a name, or empty
    uint32_t count = 0;
    bool wants_data = true;
  };
  struct Records {
    std::vector<Record> records;
    bool has_more = false;
  };
  struct Page {
    std::vector<ItemSummary> keys;  // without those that have expired
    std::vector<ItemSummary> expired;
    uint64_t cursor = 0;  // 0: the scan is complete
  };

  struct SampledKey {
    KeyWeight weight;
    uint64_t item_version = 0;
    int64_t written_ms = 0;
  };
  struct Sample {
    std::vector<SampledKey> keys;
    std::string position;  // at which to continue; empty: the end of the database
  };

  // `worker` executes the requests that use no cache.
  Store(gateway::DataDoor& door, gateway::Worker& worker, Databases& databases, Executor& executor,
        Clock& clock, Random& random, SharedState& shared)
      : door_(door),
        worker_(worker),
        databases_(databases),
        executor_(executor),
        clock_(clock),
        random_(random),
        shared_(shared) {}

  SharedState& shared() { return shared_; }
  // Makes requests wait for kOutageWaitMax instead of the router's default.
  void WaitOutOutages() { timeout_ms_ = kOutageWaitMax / std::chrono::milliseconds(1); }
  Reservation NewReservation(const Priority& priority) { return {worker_, databases_, priority}; }

  // Returns the nodes' time of day in milliseconds, if a node has reported it recently.
  std::optional<int64_t> Now() const { return shared_.time.EarliestMillis(); }
  // Returns the time from which a new expiry counts.
  int64_t LatestNow() const { return shared_.time.LatestMillis(); }
  // Falls back on this machine's clock, for uses that do not change a key.
  int64_t RoughlyNow() const { return Now().value_or(clock_.WallMicros() / 1000); }

  // These two read one key linearizably, without a version. The value may have expired. FindCached
  // returns nothing unless the key is leased to this gateway; Get may obtain a lease.
  std::optional<Slot> FindCached(const Key& key);
  // `may_drop` is as in LoadOptions.
  void Get(const Key& key, Callback<Slot> done, bool may_drop = false);
  // Tries both in turn. Unlike the other functions, it may call `done` at once.
  void Read(const Key& key, Callback<Slot> done);

  // Calls `done` with true when this version of the key leaves the lease cache, and with false if
  // it
  // is not there. A later call for the key replaces an earlier one, and a null `done` ends it.
  void WhenUncached(const Key& key, uint64_t item_version, std::function<void(bool)> done);

  // Returns whether commands on the key probably take long.
  bool IsLarge(const Key& key) const { return shared_.large_keys.Has(key); }

  // Reads distinct keys and records as of one moment.
  void Load(const std::vector<Key>& keys, const std::vector<Record>& records,
            Callback<Snapshot> done, const LoadOptions& options = {});
  // Applies the changes and writes the records, atomically, if all slots that have a version still
  // have it.
  void Commit(const Keyspace::Slots& slots, std::vector<Record> records, Done done,
              const CommitOptions& options = {});
  // Checks that all slots that have a version still have it, and ignores their changes.
  void Validate(const Keyspace::Slots& slots, Done done);
  // Completes the jobs of `batch`, and sends them to the leader of their keys, which are in one
  // database. Slots that have a version must still have it. An outcome without replies means that
  // the batch was declined.
  void SendBatch(const Keyspace::Slots& keys, data::v1::RedisBatch batch, flow::Callers callers,
                 Callback<data::v1::RedisOutcome> done);
  // Reads the first records of a queue. It creates no table.
  void ReadRecords(const RecordQuery& query, Callback<Records> done);
  void EraseRecords(std::vector<Record> records, Done done);
  // Commits slots without versions, and repeats that while keys are locked.
  void Overwrite(Keyspace::Slots slots, Done done, int attempt = 0);

  // Reads about `count` keys. A scan returns a key that exists throughout exactly once.
  void Scan(int database, uint64_t cursor, uint32_t count, Callback<Page> done);
  // Finds the id of the database's table, on which the order of a scan depends. 0: it has none.
  void FindTableId(int database, absl::AnyInvocable<void(uint64_t)> done);
  // Adds up the partitions' counters.
  void CountKeys(int database, Callback<Usage> done);
  // Reads up to `count` of the keys that those counters include. An empty position is the start.
  void SampleKeys(int database, const std::string& position, uint32_t count, Callback<Sample> done);

  // Returns how long the last answered request has spent in queues, here and at its node. Waits for
  // a disk, a lease, a lock, the followers or an election do not count.
  Duration last_queueing() const { return last_queueing_; }
  // Returns the size of the response whose read has just failed with LacksMemory.
  size_t last_dropped_bytes() const { return last_dropped_bytes_; }

 private:
  using Answered = Callback<data::v1::Response>;

  // Creates the tables whose bits are set in `databases` first.
  void Execute(gateway::Worker& worker, uint32_t databases, data::v1::Request request,
               Answered done, flow::Callers writers = {}, bool may_drop = false);
  // Runs on a worker's thread, and passes the response to this store's.
  void Deliver(data::v1::Response response, const Instant& sent, bool may_drop, Answered done);
  void Finish(data::v1::Response response, const Instant& sent, Answered done);
  void Send(uint32_t databases, data::v1::Request request, Done done, flow::Callers callers = {});
  void ContinueScan(data::v1::Request request, Page page, Callback<Page> done);
  absl::StatusOr<Slot> SlotOf(const Key& key, const data::v1::Response& response,
                              bool is_valueless = false);
  data::v1::Request GetRequest(const Key& key) const;
  absl::StatusOr<data::v1::Request> ActionOf(const Key& key, const Slot& slot,
                                             std::vector<Record>& records) const;
  void CachePage(std::string encoded);

  gateway::DataDoor& door_;
  gateway::Worker& worker_;
  Databases& databases_;
  Executor& executor_;
  Clock& clock_;
  Random& random_;
  SharedState& shared_;
  uint32_t timeout_ms_ = 0;
  Duration last_queueing_{0};
  size_t last_dropped_bytes_ = 0;
  std::atomic<size_t> delivered_bytes_{0};  // of the large responses that wait for this thread
  int64_t answered_ms_ = 0;  // the nodes' time when this store last got a response with one
  model::Item cached_key_;   // kept only to save its allocations
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_STORAGE_STORE_H_

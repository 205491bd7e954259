// BucketHandle stores bytes under keys (docs/key-value.md).
//
//   absl::StatusOr<ringleader::BucketHandle> settings = client->OpenBucket("settings");
//   absl::Status put = settings->Put("theme", "dark");
//   auto theme = settings->Get("theme");
//
// A bucket is a table with the attributes `key`, `value` and `expires`. Each call has the
// guarantees, the cache and the errors of a table. A key is UTF-8 of 1 to 2,048 bytes, or to 1,024
// in an ordered bucket. A value counts as missing once the cluster's time has passed its
// expiry. A `ttl` is a value's lifetime, and 0 makes it unlimited.
//
// A handle is a copyable value, and is thread-safe. The client must outlive it. Each Async form
// does the same as the method before it, and keeps no reference to an argument or to the handle.
#ifndef RINGLEADER_CLIENT_INCLUDE_RINGLEADER_BUCKET_H_
#define RINGLEADER_CLIENT_INCLUDE_RINGLEADER_BUCKET_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "ringleader/bucket_feed.h"
#include "ringleader/table.h"

namespace ringleader {
namespace key_value {
class KeyKeeper;

// The part of a BucketTransaction that concerns one key.
struct KeyChange {
  std::shared_ptr<const OpenedTable> bucket;
  TransactionAction::Kind kind = TransactionAction::Kind::kCheck;  // kUpdate is an increment
  std::string value;
  int64_t by = 0;
  std::chrono::milliseconds ttl{0};
  bool has_condition = false;
  std::optional<ReadVersion> version;  // with a condition; empty: any value
};

}  // namespace key_value

struct BucketOptions {
  // Places all keys of a new bucket in one partition, instead of hashing them over all. An existing
  // bucket opens as it is.
  bool ordered = false;
  // Turns on the record of changes that Changes needs, which keeps each change for 24 hours.
  bool history = false;
};

struct BucketEntry {
  std::string value;
  ReadVersion version;
  std::optional<ExpiryTime> expires_at = std::nullopt;  // empty without a lifetime
};

struct BucketCounter {
  int64_t value = 0;
  std::optional<ExpiryTime> expires_at = std::nullopt;
};

struct BucketPageOptions {
  std::string after = {};  // empty: the page begins with the first key, or in reverse with the last
  uint32_t limit = 50;     // from 1 to 10,000
  bool reverse = false;
};

struct BucketPage {
  // By key, in the page's direction. They are fewer than the limit only at the end, or beyond 1
  // MiB.
  std::vector<std::pair<std::string, BucketEntry>> entries;
  std::string next;  // the `after` of the next page; empty at the end
};

struct BucketKey {
  std::string key;
};
RINGLEADER_ITEM(BucketKey, key);

// The keys that start with a prefix.
struct BucketEntries {
  std::map<std::string, std::string> values;  // by whole key
  bool is_snapshot = true;                    // the values are always one state of the bucket
  // Only from a watch: the keys that were added, changed or removed since its last delivery,
  // sorted.
  std::vector<std::string> changed;
};

// A put whose condition does not hold fails with kConditionFailed.
struct BucketPutOptions {
  std::chrono::milliseconds ttl{0};
  bool if_absent = false;
  std::optional<ReadVersion> if_version = std::nullopt;
};

struct KeepOptions {
  // The key goes when the cluster has served for this long without a renewal. From 3 seconds to an
  // hour.
  std::chrono::milliseconds term{10000};
  // Runs once if the renewals have ended, under the rules for the callback of a watch. The causes
  // are another client's put of the key, and permanent errors. It does not start after a release.
  std::function<void(const absl::Status& cause)> on_lost = {};
};

// KeptKey renews a key in the background. It is thread-safe, and may outlive its client, which
// deletes the key. A handle that has been moved from can only be destroyed or assigned to.
class [[nodiscard]] KeptKey {
 public:
  KeptKey(KeptKey&&) = default;
  KeptKey& operator=(KeptKey&& other) noexcept;
  // Deletes the key. It waits for up to two seconds, except on the client's own thread.
  ~KeptKey();

  // Ends the renewals, and deletes the key. Errors: kConditionFailed, the key was lost or released
  // before. After any other error, the key goes when its term ends.
  absl::Status Release();
  Future<absl::Status> ReleaseAsync();

 private:
  friend class key_value::KeyKeeper;

  explicit KeptKey(std::shared_ptr<key_value::KeyKeeper> keeper) : keeper_(std::move(keeper)) {}

  std::shared_ptr<key_value::KeyKeeper> keeper_;
};

class BucketTransaction;

class BucketHandle {
 public:
  // The result of a read. It is empty if the key is missing.
  using Found = absl::StatusOr<std::optional<BucketEntry>>;
  using Pairs = std::vector<std::pair<std::string, std::string>>;

  // An item of 400 KB has room for this, the longest key and an expiry.
  static constexpr size_t kValueBytesMax = 400'000;

  // Return the name of the bucket's table, and its kind.
  const std::string& name() const;
  bool is_ordered() const;

  // Returns the value and its version.
  Found Get(absl::string_view key) const;
  Future<Found> GetAsync(absl::string_view key) const;

  // Replaces the value and its lifetime.
  absl::Status Put(absl::string_view key, absl::string_view value,
                   const BucketPutOptions& options = {}) const;
  Future<absl::Status> PutAsync(absl::string_view key, absl::string_view value,
                                const BucketPutOptions& options = {}) const;

  // Deletes the key. Without `if_version`, it also succeeds if the key is missing.
  absl::Status Delete(absl::string_view key, std::optional<ReadVersion> if_version = {}) const;
  Future<absl::Status> DeleteAsync(absl::string_view key,
                                   std::optional<ReadVersion> if_version = {}) const;

  // Adds to a decimal integer atomically, and returns the sum. A missing key counts as 0. The key
  // keeps its lifetime, and gets `ttl` only if it has none. Errors: kValidation, the value or the
  // sum is not an integer of 64 bits.
  absl::StatusOr<int64_t> Increment(absl::string_view key, int64_t by = 1,
                                    std::chrono::milliseconds ttl = {}) const;
  Future<absl::StatusOr<int64_t>> IncrementAsync(absl::string_view key, int64_t by = 1,
                                                 std::chrono::milliseconds ttl = {}) const;

  // Does the same, and also returns when the counter expires.
  absl::StatusOr<BucketCounter> IncrementCounter(absl::string_view key, int64_t by = 1,
                                                 std::chrono::milliseconds ttl = {}) const;
  Future<absl::StatusOr<BucketCounter>> IncrementCounterAsync(
      absl::string_view key, int64_t by = 1, std::chrono::milliseconds ttl = {}) const;

  // Replaces a value by the result of `change`, and returns that result. Empty stands for a missing
  // key in both. If another client writes the key meanwhile, `change` runs again, on the caller's
  // thread. Its error ends the call. The key keeps its lifetime, and gets `ttl` only if it has
  // none. Errors: kTransactionConflict, the key has changed during each of 100 runs.
  using Updated = absl::StatusOr<std::optional<std::string>>;
  Updated Update(absl::string_view key,
                 const std::function<Updated(const std::optional<std::string>&)>& change,
                 std::chrono::milliseconds ttl = {}) const;

  // Gives the value a new lifetime, and with it a new version. Errors: kConditionFailed, the key is
  // missing.
  absl::Status Touch(absl::string_view key, std::chrono::milliseconds ttl) const;
  Future<absl::Status> TouchAsync(absl::string_view key, std::chrono::milliseconds ttl) const;

  // Puts a value that lives while this client renews it, also through an outage of the cluster. A
  // renewal changes the key's version, and puts the key again if it is missing.
  absl::StatusOr<KeptKey> Keep(absl::string_view key, absl::string_view value,
                               KeepOptions options = {}) const;
  Future<absl::StatusOr<KeptKey>> KeepAsync(absl::string_view key, absl::string_view value,
                                            KeepOptions options = {}) const;

  // Returns an empty change of several keys.
  BucketTransaction NewTransaction() const;

  // A batch runs independent requests in parallel, and is not atomic. The results are in the order
  // of the arguments.
  std::vector<Found> BatchGet(const std::vector<std::string>& keys) const;
  Future<std::vector<Found>> BatchGetAsync(const std::vector<std::string>& keys) const;
  std::vector<absl::Status> BatchWrite(const Pairs& puts,
                                       const std::vector<std::string>& deletes = {}) const;
  Future<std::vector<absl::Status>> BatchWriteAsync(
      const Pairs& puts, const std::vector<std::string>& deletes = {}) const;

  // Returns the keys that start with `prefix`, in the order of their bytes. It reads page by page.
  ItemRange<BucketKey> List(absl::string_view prefix = "") const;

  // Returns some of those keys with their values. Each value was current at some time in the call.
  absl::StatusOr<BucketPage> Page(absl::string_view prefix = "",
                                  const BucketPageOptions& options = {}) const;
  Future<absl::StatusOr<BucketPage>> PageAsync(absl::string_view prefix = "",
                                               const BucketPageOptions& options = {}) const;

  // Returns all of them with their values, as one state. Errors: kValidation, they exceed 256 MiB.
  absl::StatusOr<BucketEntries> Entries(absl::string_view prefix = "") const;
  Future<absl::StatusOr<BucketEntries>> EntriesAsync(absl::string_view prefix = "") const;

  // Lists and deletes the keys of a prefix that is not empty, and returns their number. An ordered
  // bucket deletes each 100 of them atomically. A key that is added meanwhile may stay. Errors:
  // kUnknownOutcome, some keys may have been deleted.
  absl::StatusOr<uint64_t> DeletePrefix(absl::string_view prefix) const;
  Future<absl::StatusOr<uint64_t>> DeletePrefixAsync(absl::string_view prefix) const;

  // Follows one key (ringleader/watch.h).
  WatchHandle Watch(absl::string_view key,
                    WatchCallback<std::optional<BucketEntry>> callback) const;
  // Follows a prefix. Each delivery is one state. A write that changes no value, such as Touch,
  // causes none. A change costs time for its keys, and not for the others.
  WatchHandle WatchPrefix(absl::string_view prefix, WatchCallback<BucketEntries> callback) const;

  // Opens a feed of every change of a prefix (ringleader/bucket_feed.h). Errors: kValidation, the
  // bucket has no history; kTrimmed, changes after the position are gone.
  absl::StatusOr<BucketFeed> Changes(absl::string_view prefix = "",
                                     const FeedOptions& options = {}) const;
  Future<absl::StatusOr<BucketFeed>> ChangesAsync(absl::string_view prefix = "",
                                                  const FeedOptions& options = {}) const;

 private:
  friend class BucketTransaction;
  friend class Client;

  BucketHandle(Client& client, const key_value::OpenedTable& opened);

  Client* client_;  // for the reads that its cache may serve
  std::shared_ptr<const key_value::OpenedTable> opened_;
  key_value::Runtime* runtime_;
};

// BucketTransaction tests and changes up to 100 keys of one or more buckets atomically.
//
//   bucket.NewTransaction().IfVersion("release", seen).Put("release", "v2").Delete("old").Commit();
//
// A key may have one condition, and only its last write counts. The commit reports an invalid
// argument of any method, and then sends nothing. Thread-compatible. The client must outlive it.
class [[nodiscard]] BucketTransaction {
 public:
  // Require that the key has this version, that it is missing, or that it has any value.
  BucketTransaction& IfVersion(absl::string_view key, ReadVersion version);
  BucketTransaction& IfAbsent(absl::string_view key);
  BucketTransaction& IfPresent(absl::string_view key);

  // Add the writes that BucketHandle has under these names.
  BucketTransaction& Put(absl::string_view key, absl::string_view value,
                         std::chrono::milliseconds ttl = {});
  BucketTransaction& Delete(absl::string_view key);
  // The increments of one key add up. They cannot follow its Put or Delete.
  BucketTransaction& Increment(absl::string_view key, int64_t by = 1,
                               std::chrono::milliseconds ttl = {});
  // Makes the following conditions and writes apply to another bucket of the same client.
  BucketTransaction& In(const BucketHandle& bucket) { return In(*bucket.opened_); }
  BucketTransaction& In(const key_value::OpenedTable& bucket);
  // Adds an action on another item, such as LockHandle::Check().
  BucketTransaction& Add(TransactionAction action);

  // Applies all writes or none. Errors: kConditionFailed, which FailureOf describes;
  // kTransactionConflict, another transaction held one of the keys.
  absl::Status Commit() const;
  Future<absl::Status> CommitAsync() const;

 private:
  friend class key_value::OpenedTable;

  explicit BucketTransaction(std::shared_ptr<const key_value::OpenedTable> bucket)
      : bucket_(std::move(bucket)) {}
  BucketTransaction& Require(absl::string_view key, std::optional<ReadVersion> version);

  key_value::KeyChange& ChangeOf(absl::string_view key);
  void Note(const absl::Status& valid);

  std::shared_ptr<const key_value::OpenedTable> bucket_;
  std::map<std::pair<std::string, std::string>, key_value::KeyChange>
      changes_;  // by bucket and key
  std::vector<TransactionAction> others_;
  absl::Status status_;
};

// The condition that has canceled a BucketTransaction. A lost lock outranks the others.
struct TransactionFailure {
  std::string table;  // the bucket, or the table of the lock
  std::string key;    // or the name of the lock
  bool is_lock_lost = false;
};
// Returns nothing for any other status.
std::optional<TransactionFailure> FailureOf(const absl::Status& status);

}  // namespace ringleader

#endif  // RINGLEADER_CLIENT_INCLUDE_RINGLEADER_BUCKET_H_

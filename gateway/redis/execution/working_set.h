// WorkingSet is the keyspace of one attempt of a transaction, together with the reads that fill it
// and the commit that validates them.
//
// Threads: the gateway's executor. The owner keeps it alive until its callbacks have run. Errors
// are those of Store.
#ifndef RINGLEADER_GATEWAY_REDIS_EXECUTION_WORKING_SET_H_
#define RINGLEADER_GATEWAY_REDIS_EXECUTION_WORKING_SET_H_

#include <functional>
#include <set>
#include <utility>
#include <vector>

#include "gateway/redis/execution/job.h"

namespace ringleader::redis {

// Says how one attempt reads and commits.
struct AttemptOptions {
  // Only the gateway's own jobs keep the registry of subscriptions. The others read it without
  // validation, so that publishers do not conflict.
  bool keeps_registry = false;
  std::set<Key> valueless = {};  // as in LoadOptions
  bool keeps_digests = false;    // for DigestOfKey
  bool is_validated_later = false;
  bool may_run_dry = false;
  // If not null, keys are reserved as they are read, with the commit's priority, for at most this
  // long after the attempt's start.
  Reservation* reservation = nullptr;
  Duration reserves_for{0};
  CommitOptions commit = {};
  // If not null, it is asked for the memory of reads that are large together, and may refuse.
  std::function<bool(size_t bytes)> claim_memory = {};
  bool has_claim = false;  // an earlier call has succeeded
};

// Returns the hidden key that orders the transactions which list the keys of a database.
Key ListingKey(int database);

class WorkingSet {
 public:
  explicit WorkingSet(Engine& engine, const AttemptOptions& options = {});

  Keyspace& keyspace() { return keyspace_; }
  bool has_time() const { return keyspace_.now_ms() != 0; }

  // Reads those of the keys that the keyspace lacks. May call `done` at once. If `sets_time`, the
  // keyspace is still empty and takes the time of the nodes that serve the read.
  void Load(std::vector<Key> keys, bool sets_time, Done done);
  // Provides the keys, pages and memory that a command has lacked. May call `done` at once.
  void LoadMissing(Done done);
  // Makes the next read also bring a key that may be needed. It is validated only if it is used.
  void Expect(Key key);
  // Expects the keys of an earlier attempt. A snapshot instead brings the pages that the earlier
  // attempts have needed. They then fit their roots, however often another gateway changes them.
  void Follow(WorkingSet& earlier);
  bool HasRead(const Key& key) const { return keyspace_.Has(key) || spare_.contains(key); }
  // If the options allow it, takes all further keys for absent instead of reading them. The attempt
  // then only finds keys for the next one, and nothing else of it counts.
  void BeginDryRun() { is_dry_ = options_.may_run_dry; }
  bool is_dry() const { return is_dry_; }
  // Must precede a listing. The commit then fails if another transaction that lists keys has
  // written to the database meanwhile. May call `done` at once.
  void BeginListing(int database, Done done);
  // Notes that a listed key has turned out to be absent. Returns true if the attempt must end with
  // a conflict, which happens once in a transaction.
  bool NoteVanishedKey() { return !is_dry_ && !std::exchange(confirms_listed_, true); }
  // After such a conflict, reads keys that are about to be listed, and adds the absent ones to the
  // keyspace. May call `done` at once.
  void ConfirmListed(std::vector<Key> keys, Done done);
  // Returns false if a watched key has changed. Otherwise the commit will check that none does.
  bool HoldWatches(const Watches& watches);
  // Returns OUT_OF_RANGE if the keyspace, with `more_bytes` in `more_entries` decoded entries,
  // outgrows what a transaction may hold.
  // Returns RESOURCE_EXHAUSTED if it is large, and so is that of another transaction, or if the
  // memory for its reads is refused.
  absl::Status CheckSize(size_t more_bytes = 0, size_t more_entries = 0);
  // Applies the changes and sends the messages, if any, unless a key that was read has changed. May
  // call `done` at once.
  void Commit(Done done, flow::Callers callers = {});
  // Returns the digest of a used key after a successful commit, unless its value was not read.
  std::optional<uint64_t> DigestOfKey(const Key& key) const;
  // Returns whether a successful commit has ended the reservations of all keys that were read.
  bool has_released() const { return has_locked_ && spare_.empty(); }

 private:
  void ResetKeyspace(int64_t now_ms);
  // Reads the keys, and all expected ones, into `spare_`.
  void Fetch(std::vector<Key> keys, bool sets_time, Done done);
  // Reads the keys in several requests, because the nodes bound the bytes of each.
  void FetchInParts(std::vector<Key> keys, bool sets_time, Done done);
  LoadOptions ReserveIfDue(const std::vector<Key>& keys);
  absl::Status TakeSnapshot(const std::vector<Key>& keys, Store::Snapshot snapshot);
  // Returns false if the memory for `more_bytes` beyond those that were read is refused.
  bool ClaimMemory(size_t more_bytes);
  // Claims this much memory in all. Above an ordinary size, commands may then take the maximum.
  absl::Status ClaimDecoded(size_t memory_bytes);
  void Use(const Key& key);
  void LoadRegistry(std::vector<Key> keys, Done done);
  void LoadPages(PageSource::Missing pages, Done done);
  void ExplainMissingPage(const PageKey& page, Done done);
  absl::Status RebuildScattered();
  void ChangeListingKeys();

  Engine& engine_;
  const AttemptOptions options_;
  const Instant began_;
  Keyspace keyspace_;
  std::set<Key> expected_;
  Keyspace::Slots spare_;  // read, and not used yet
  std::vector<Key> needed_keys_;
  std::map<Key, uint64_t> digests_;  // of the values that the commit has put
  std::shared_ptr<void> large_permit_;
  std::set<PageKey> earlier_pages_;
  std::set<PageKey> needed_pages_;
  size_t needed_bytes_ = 0;
  size_t read_bytes_ = 0;        // from the nodes
  size_t memory_bytes_max_;      // of the keyspace, until it claims more
  size_t spare_tree_bytes_ = 0;  // the memory of the collections in `spare_`
  int loads_ = 0;
  size_t read_keys_max_ = SIZE_MAX;  // in one request
  size_t expected_keys_max_ = 2000;  // in one request
  bool has_claim_ = options_.has_claim;
  bool has_listed_ = false;
  bool confirms_listed_ = false;
  bool has_watches_ = false;
  bool is_dry_ = false;
  bool has_locked_ = false;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_EXECUTION_WORKING_SET_H_

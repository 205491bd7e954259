// WorkingSet is the keyspace of one attempt of a transaction, together with the reads that fill it
// and the commit that validates them.
//
// Threads: the gateway's executor. The owner keeps it alive until its callbacks have run. Errors
// are those of Store.
#ifndef RINGLEADER_GATEWAY_REDIS_EXECUTION_WORKING_SET_H_
#define RINGLEADER_GATEWAY_REDIS_EXECUTION_WORKING_SET_H_

#include <set>
#include <vector>

#include "gateway/redis/execution/job.h"

namespace ringleader::redis {

class WorkingSet {
 public:
  // Only the gateway's own jobs keep the registry of subscriptions. The others read it without
  // validation, so that publishers do not conflict.
  explicit WorkingSet(Engine& engine, bool keeps_registry = false);

  Keyspace& keyspace() { return keyspace_; }
  bool has_time() const { return keyspace_.now_ms() != 0; }

  // Reads those of the keys that the keyspace lacks. May call `done` at once. If `sets_time`, the
  // keyspace is still empty and takes the time of the nodes that serve the read.
  void Load(std::vector<Key> keys, bool sets_time, Done done);
  // Reads keys and pages that a command has missed. May call `done` at once.
  void LoadMissing(Done done);
  // Makes the first read bring the pages that the earlier attempts have needed. They then fit their
  // roots, however often another gateway changes them.
  void Follow(WorkingSet& earlier);
  // Returns false if a watched key has changed. Otherwise the commit will check that none does.
  bool HoldWatches(const Watches& watches);
  // Returns OUT_OF_RANGE if the keyspace has outgrown what a transaction may hold.
  absl::Status CheckSize() const;
  // Applies the changes and sends the messages, if any, unless a key that was read has changed. May
  // call `done` at once.
  void Commit(Done done);

 private:
  void ResetKeyspace(int64_t now_ms);
  absl::Status TakeSnapshot(std::vector<Key> keys, Store::Snapshot snapshot);
  void LoadRegistry(std::vector<Key> keys, Done done);
  void LoadPages(PageSource::Missing pages, Done done);
  std::vector<Record> InboxRecords();

  Engine& engine_;
  const bool keeps_registry_;
  Keyspace keyspace_;
  std::set<PageKey> earlier_pages_;
  std::set<PageKey> needed_pages_;
  size_t needed_bytes_ = 0;
  int loads_ = 0;
  bool has_watches_ = false;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_EXECUTION_WORKING_SET_H_

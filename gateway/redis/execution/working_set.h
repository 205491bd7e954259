// WorkingSet is the keyspace of one attempt of a transaction, together with the reads that fill it
// and the commit that validates them.
//
// Threads: the gateway's executor. The owner keeps it alive until its callbacks have run. Errors
// are those of Store.
#ifndef RINGLEADER_GATEWAY_REDIS_EXECUTION_WORKING_SET_H_
#define RINGLEADER_GATEWAY_REDIS_EXECUTION_WORKING_SET_H_

#include <vector>

#include "gateway/redis/execution/job.h"

namespace ringleader::redis {

class WorkingSet {
 public:
  explicit WorkingSet(Engine& engine)
      : engine_(engine), keyspace_(engine.store.Now().value_or(0), engine.store.LatestNow()) {}

  Keyspace& keyspace() { return keyspace_; }
  bool has_time() const { return keyspace_.now_ms() != 0; }

  // Reads those of the keys that the keyspace lacks. May call `done` at once. If `sets_time`, the
  // keyspace is still empty and takes the time of the nodes that serve the read.
  void Load(std::vector<Key> keys, bool sets_time, Done done);
  // Returns false if a watched key has changed. Otherwise the commit will check that none does.
  bool HoldWatches(const Watches& watches);
  // Returns OUT_OF_RANGE if the keyspace has outgrown what a transaction may hold.
  absl::Status CheckSize() const;
  // Applies the changes, if any, unless a key that was read has changed. May call `done` at once.
  void Commit(Done done);

 private:
  Engine& engine_;
  Keyspace keyspace_;
  int loads_ = 0;
  bool has_watches_ = false;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_EXECUTION_WORKING_SET_H_

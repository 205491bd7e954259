// Sender delivers one replica's writes to one other member.
//
// It marks the end of each shard of the change log, and then follows the log and scans the table at
// once. The receiver keeps the higher stamp, so order and repetition do not matter. The link
// advances only after the receiver has applied a batch. A trimmed log starts another scan. A shard
// that was read to its end is watched at its partition's leader, and not read until it has more.
//
// Threads: the service's executor. Destruction ends the work.
#ifndef RINGLEADER_JOBS_REGIONS_SENDER_H_
#define RINGLEADER_JOBS_REGIONS_SENDER_H_

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "jobs/regions/region_term.h"

namespace ringleader::regions {

class Sender : public std::enable_shared_from_this<Sender> {
 public:
  // Every partition has applied `table`, unless its schema version is 0. `term` outlives the
  // object.
  Sender(RegionTerm& term, v1::Table table, Member peer, v1::ReplicaLink link);

  void Start() { ReadBatch(); }

  const v1::ReplicaLink& link() const { return link_; }
  uint64_t schema_version() const { return table_.schema_version(); }
  // Returns the age of the oldest write that the peer may lack.
  Duration Lag() const;
  // Returns how long no batch has succeeded without an error.
  Duration Stall() const { return Now() - advanced_at_; }
  // Returns whether each shard was last read to its end, while no transaction held an item.
  bool IsDrained() const;
  const std::string& error() const { return error_; }

 private:
  // What the last delivered read of a shard has shown.
  struct Mark {
    Duration synced_at{0};  // the peer has every write from before this
    int64_t through_us = 0;
    bool is_drained = false;
    Duration time_due_at{0};  // when the partition is next asked to advance its time
  };
  struct Batch;

  Duration Now() const { return term_.parts().router.Now(); }
  void Pause(Duration pause);
  void PlaceShards();
  Mark MarkOf(uint64_t shard) const;
  std::vector<int> TakeDueShards();
  data::v1::Request ShardRequest(const v1::ReplicaLink::Shard& shard, const Batch& batch) const;
  data::v1::Request ScanRequest() const;
  void ReadBatch();
  void TakeReads(const std::shared_ptr<Batch>& batch);
  void TakeShard(const v1::ReplicaLink::Shard& shard, data::v1::Response& response, Batch& batch);
  void SendNext(const std::shared_ptr<Batch>& batch);
  void Finish(Batch& batch);
  void Watch(uint64_t shard, uint64_t next);
  void EndWatch(uint64_t shard, uint64_t next, bool is_quiet);

  RegionTerm& term_;
  const v1::Table table_;
  const Member peer_;
  v1::ReplicaLink link_;
  std::map<uint64_t, Mark> marks_;              // by shard
  std::map<uint64_t, Duration> watched_since_;  // by shard
  bool is_idle_ = false;                        // every shard is watched, and no batch is under way
  int next_shard_ = 0;                          // the index at which the next batch reads
  Duration synced_at_;                          // for the shards without a mark
  Duration advanced_at_;
  const Duration began_;
  Duration retry_pause_{0};
  std::string error_;
};

}  // namespace ringleader::regions

#endif  // RINGLEADER_JOBS_REGIONS_SENDER_H_

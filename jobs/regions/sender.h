// Sender delivers one replica's writes to one other member.
//
// It marks the end of each shard of the change log, and then follows the log and scans the table at
// once. The receiver keeps the higher stamp, so order and repetition do not matter. The link
// advances only after the receiver has applied a batch. A trimmed log starts another scan. A shard
// that was read to its end is watched at its partition's leader, and not read until it has more.
//
// A part of a divided link (link.h) never scans. It reports a trimmed log as a link without shards.
//
// Threads: the runtime's executor, on any coordinator.
#ifndef RINGLEADER_JOBS_REGIONS_SENDER_H_
#define RINGLEADER_JOBS_REGIONS_SENDER_H_

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/async/backoff.h"
#include "jobs/regions/region_term.h"
#include "jobs/regions/replicated_writes.h"

namespace ringleader::regions {

class Sender : public jobs::Work {
 public:
  // Every partition has applied the definition's table, unless its schema version is 0.
  Sender(const jobs::WorkContext& context, const RegionLimits& limits, PeerClient& client,
         const v1::SenderDefinition& definition, v1::ReplicaLink link);

  v1::WorkReport Report(bool needs_state) override;

 private:
  // What the last delivered read of a shard has shown.
  struct Mark {
    Duration synced_at{0};  // the peer has every write from before this
    int64_t through_us = 0;
    bool is_drained = false;
    Duration time_due_at{0};  // when the partition is next asked to advance its time
    bool is_waiting = false;  // records were read and not delivered
    Duration ahead_until{0};  // when the clock reaches the partition's time
  };
  struct Batch;

  Duration Now() const { return runtime_.Now(); }
  // Returns the age of the oldest write that the peer may lack.
  Duration Lag() const;
  // Returns whether each shard was last read to its end, while no transaction held an item.
  bool IsDrained() const;
  async::Task<> Run();
  // Reads and sends one batch. Returns the pause before the next one.
  async::Task<Duration> Step();
  void PlaceShards();
  Mark MarkOf(uint64_t shard) const;
  std::vector<int> TakeDueShards();
  data::v1::Request ShardRequest(const v1::ReplicaLink::Shard& shard, const Batch& batch) const;
  data::v1::Request ScanRequest() const;
  void TakeReads(std::vector<data::v1::Response> responses, Batch& batch);
  void RestartWithScan();
  void TakeShard(const v1::ReplicaLink::Shard& shard, data::v1::Response& response, Batch& batch);
  // Sends as many of the remaining records as fit in one call.
  async::Task<absl::Status> SendNext(Batch& batch);
  // Removes the items of those records that the peer knows as deleted, and keeps a copy of each.
  async::Task<absl::Status> RemoveItems(const Records& records, const RecordIndexes& indexes);
  void Finish(Batch& batch);
  async::Task<> Watch(uint64_t shard, uint64_t next);

  const jobs::WorkContext& context_;
  jobs::Runtime& runtime_;
  const RegionLimits limits_;
  PeerClient& client_;
  const v1::Table table_;
  const StoredPeer peer_;
  const bool is_part_;
  const v1::BackdatedSpan backdated_;
  v1::ReplicaLink link_;
  std::map<uint64_t, Mark> marks_;              // by shard
  std::map<uint64_t, Duration> watched_since_;  // by shard
  bool is_idle_ = false;                        // every shard is watched, and no batch is under way
  int next_shard_ = 0;                          // the index at which the next batch reads
  Duration synced_at_;                          // for the shards without a mark
  Duration advanced_at_;
  const Duration began_;
  async::Backoff backoff_{std::chrono::milliseconds(250), std::chrono::seconds(4)};
  size_t call_bytes_;  // adapts to the link
  uint64_t sent_records_ = 0;
  std::string error_;
  bool awaits_table_ = false;  // for the copies of removed items
  async::Signal readable_{runtime_.loop()};
  std::optional<async::Scope> watches_{std::in_place};
  async::Scope scope_;
};

}  // namespace ringleader::regions

#endif  // RINGLEADER_JOBS_REGIONS_SENDER_H_

// The scrub reads the log and every replica's files again and again, at a bounded rate, so that
// damage is found while the other copies are intact. It also checks single replicas out of turn:
// those with recorded damage, and those that are about to be rebuilt or to be the source of a
// rebuild.
//
// Threads: the public methods are thread-safe. The rest runs on `executor`, which may block on the
// disk. That executor and the runtime's must stop before the object is destroyed.
#ifndef RINGLEADER_NODE_MAINTENANCE_SCRUB_H_
#define RINGLEADER_NODE_MAINTENANCE_SCRUB_H_

#include <cstdint>
#include <set>
#include <string>

#include "node/background/scheduler.h"
#include "node/maintenance/replica_check.h"
#include "replication/runtime/log_scrubber.h"

namespace ringleader {

struct ScrubOptions {
  // From the beginning of one pass to the next; a pass that takes longer is followed at once by the
  // next. 0: never.
  Duration period = std::chrono::hours(24);
  // From the start to the first pass. Opening has just read the log, and a group that waits for its
  // leader needs the processor more.
  Duration first_pass_after = std::chrono::minutes(1);
  uint64_t bytes_per_second_max = 16 << 20;
  const BackgroundScheduler* yields_with = nullptr;  // if set, it slows down with Budget::kReading
  // A database whose MANIFEST is as long is opened again, which begins a new one.
  uint64_t manifest_bytes_long = kManifestBytesLong;
  // So long after a flush it is looked whether it has dropped the bad entry from the log.
  Duration flush_within = std::chrono::seconds(5);
  // Holds the position of the pass, so that a restart resumes it. Empty: it is not kept.
  std::string position_path = {};
};

class Scrub {
 public:
  // All outlive it.
  Scrub(const ScrubOptions& options, const StorePlace& place, replication::Runtime& runtime,
        Registry& registry, Executor& executor);

  void Start();
  // Checks the replica, unless that has just been done.
  void Verify(replication::GroupId group);
  // Drops the replica's state if the damage that was reported is still there.
  void Rebuild(replication::GroupId group, replication::ReplicaId replica,
               const std::string& bad_file);
  void Collect(MetricSink& sink) const { counters_.Collect(sink); }

  uint64_t passes() const { return counters_.passes; }
  uint64_t problems() const { return counters_.problems(); }

 private:
  void BeginPass();
  void CheckNextReplica();
  void EndPass();
  void SavePosition(Duration unless_within);
  void WatchDamage();
  void CheckNow(const ReplicaPointer& replica, bool rebuilds);
  Duration PauseAfter(uint64_t bytes) const;

  const ScrubOptions options_;
  const StorePlace place_;
  replication::Runtime& runtime_;
  Registry& registry_;
  Executor& executor_;
  replication::ScrubCounters counters_;
  replication::LogScrubber log_;

  Instant pass_began_;
  bool is_complete_ = true;  // the pass has left nothing out so far
  // The pass has read the groups before this one, and its table files up to this number.
  replication::GroupId group_ = 0;
  uint64_t table_ = 0;
  Instant position_saved_;
  std::set<replication::GroupId> checking_;  // out of turn
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_MAINTENANCE_SCRUB_H_

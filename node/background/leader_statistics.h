// LeaderStatistics collects the figures that partition leaders publish for the node's reports and
// metrics: the sizes of tables and indexes, the progress of backfills, the backlog of index
// changes, transaction locks and retained stream records. Thread-safe.
#ifndef RINGLEADER_NODE_BACKGROUND_LEADER_STATISTICS_H_
#define RINGLEADER_NODE_BACKGROUND_LEADER_STATISTICS_H_

#include <cstdint>
#include <map>
#include <set>

#include "common/base/mutex.h"
#include "node/storage/tables/retired_ids.h"
#include "replication/types.h"

namespace ringleader {

class LeaderStatistics {
 public:
  struct Figures {
    uint64_t items = 0;
    uint64_t bytes = 0;
    double backfilled = 0;   // from 0 to 1; exactly 1 only when all of it is delivered
    int64_t counted_ms = 0;  // the sizes include all earlier writes; since 1970
    bool is_current = true;  // nothing was written between the count and the partition's time
  };
  struct Changes {
    bool is_complete = false;
    int64_t counted_ms = 0;               // the partition's time; 0: there is nothing to report
    std::map<uint64_t, Figures> figures;  // by table or index id
  };
  struct Backlog {
    uint64_t bytes = 0;
    double lag_seconds = 0;
  };
  struct Locks {
    uint64_t count = 0;
    double oldest_seconds = 0;
  };

  void SetLocks(replication::GroupId group, const Locks& locks);
  void SetStreamBytes(replication::GroupId group, uint64_t bytes);
  void SetSize(replication::GroupId group, uint64_t id, uint64_t items, uint64_t bytes,
               int64_t counted_ms, bool is_current);
  // Records a write since the partition's time. An id without figures is empty until then.
  void Outdate(replication::GroupId group, uint64_t id);
  // Sets the partition's time. Outdate must have been called for all earlier writes.
  void SetCounted(replication::GroupId group, int64_t counted_ms);
  void SetBackfilled(replication::GroupId group, uint64_t index, double part);
  void SetBacklog(replication::GroupId group, const Backlog& backlog);
  void ForgetRetired(replication::GroupId group, const RetiredIds& retired);
  // Forgets a partition that this node no longer leads.
  void Clear(replication::GroupId group);

  // Returns the figures that have changed since the last call. The first call of a term returns
  // all, as does the first one after ForgetReports.
  Changes TakeChanges(replication::GroupId group, replication::Term term);
  void ForgetReports();
  bool IsBackfilled(replication::GroupId group, uint64_t index) const;
  // Returns the sum of the bytes and the largest lag.
  Backlog TotalBacklog() const;
  // Returns the sum of the counts and the largest age.
  Locks TotalLocks() const;
  uint64_t TotalStreamBytes() const;

 private:
  struct OfPartition {
    std::map<uint64_t, Figures> figures;
    std::set<uint64_t> changed;
    int64_t counted_ms = 0;
    replication::Term reported_term = 0;
    Backlog backlog;
    Locks locks;
    uint64_t stream_bytes = 0;
  };

  mutable Mutex mutex_;
  std::map<replication::GroupId, OfPartition> partitions_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_BACKGROUND_LEADER_STATISTICS_H_

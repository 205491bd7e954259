// The approximate sizes of tables and indexes, as partition leaders last reported them.
//
// The figures live only in the metadata leader's memory. After a change of that leader they are
// incomplete until every partition has reported again. Not thread-safe.
#ifndef RINGLEADER_COORDINATOR_HEALTH_TABLE_STATISTICS_H_
#define RINGLEADER_COORDINATOR_HEALTH_TABLE_STATISTICS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "coordinator/metadata/metadata.h"

namespace ringleader::coordinator {

class TableStatistics {
 public:
  // Replaces the partition's figures for each id that the report lists. Ignores followers and
  // deposed leaders. An id that a new leader has not counted yet keeps its size.
  void Record(const v1::ReplicaReport& report);

  // Returns the sums over all partitions: first for the table, then for each of its indexes.
  // The progress of a backfill is the mean over `partitions`; one that has not reported counts 0.
  std::vector<v1::Statistics> Describe(const v1::Table& table, size_t partitions) const;

  // Drops the figures of tables, indexes and partitions that no longer exist.
  void Prune(const Metadata& metadata);

 private:
  struct Figures {
    uint64_t items = 0;
    uint64_t bytes = 0;
    double backfilled = 0;
    int64_t counted_ms = 0;
    bool is_current = false;  // the partition's time replaces `counted_ms`
  };
  // A partition that reports only changes. An id without figures is empty there.
  struct Reporter {
    uint64_t term = 0;
    int64_t counted_ms = 0;
  };

  void ForgetUnlisted(const v1::ReplicaReport& report);
  int64_t OldestReportMillis() const;
  Figures Sum(uint64_t id, size_t partitions) const;

  std::map<uint64_t, std::map<uint64_t, Figures>> figures_;  // by id, then by partition
  std::map<uint64_t, Reporter> reporters_;                   // by partition
  mutable std::optional<int64_t> oldest_report_ms_;          // a cache
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_HEALTH_TABLE_STATISTICS_H_

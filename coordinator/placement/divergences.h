// Finds the partitions whose replicas hold different data (DESIGN section 11, rule 21).
//
// Not thread-safe.
#ifndef RINGLEADER_COORDINATOR_PLACEMENT_DIVERGENCES_H_
#define RINGLEADER_COORDINATOR_PLACEMENT_DIVERGENCES_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "common/env/clock.h"
#include "coordinator/metadata/metadata.h"
#include "coordinator/placement/observations.h"

namespace ringleader::coordinator {

// A log index at which the replicas of one partition have reported different hashes.
struct Divergence {
  struct Holder {
    uint64_t node = 0;
    uint64_t replica = 0;
    uint64_t hash = 0;
  };

  uint64_t partition = 0;
  uint64_t index = 0;
  std::vector<Holder> all;  // the desired replicas that have reported this index
  std::vector<Holder> odd;  // those that differ from a majority; empty if no majority agrees
};

// Returns the first divergence of each partition in the latest reports.
std::vector<Divergence> FindDivergences(const Metadata& metadata, const Observations& seen);

// The disputed partitions: their replicas differ, and no majority shows which one is correct.
//
// Nodes report only their last few hashes, so the reports of a partition with gigabytes show a
// divergence for about a minute in each pass. This class remembers it for the operator, and from
// cluster version 9 keeps it in the metadata. A forked history is a dispute too.
class Disputes {
 public:
  // Two passes of the default length. If neither has found the divergence again, the differing
  // items were overwritten or deleted.
  static constexpr Duration kForgottenAfter = std::chrono::hours(48);

  // Records forks and the divergences without a majority. Ends a dispute once its differing
  // replicas have been replaced or outvoted.
  void Update(const Metadata& metadata, const std::vector<Divergence>& divergences,
              const Instant& now, const Observations& seen = {});
  // Appends the commands that bring the metadata up to date. Follows Update.
  void AddCommands(const Metadata& metadata, std::vector<v1::Command>& commands) const;
  // Forgets all disputes until Load or Update reads them from the metadata.
  void Clear() { *this = {}; }
  void Load(const Metadata& metadata, const Instant& now);

  size_t size() const { return disputes_.size(); }
  bool Contains(uint64_t partition) const { return disputes_.contains(partition); }
  // Returns one alarm for each disputed partition.
  std::vector<std::string> Alarms(const Metadata& metadata) const;

 private:
  struct Dispute {
    uint64_t index = 0;
    std::vector<Divergence::Holder> holders;
    Instant reported;  // when the reports last showed it
    bool is_fork = false;
  };

  void Record(const Divergence& divergence, const Instant& now);
  void RecordForks(const Metadata& metadata, const Observations& seen);

  bool is_loaded_ = false;
  std::map<uint64_t, Dispute> disputes_;  // by partition
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_PLACEMENT_DIVERGENCES_H_

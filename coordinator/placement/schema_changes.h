// Carries table definitions to the partitions, and detects when a creation, an update, a backfill
// or a deletion is complete.
//
// Each round sends ApplySchema to the leader of every partition that has not confirmed the change.
// The Director repeats identical directives about once a second, which also keeps the table in the
// leader's reports: nodes report progress only for tables that a directive named recently. A
// confirmation is therefore remembered here. A new metadata leader starts without them and asks
// again.
//
// Not thread-safe.
#ifndef RINGLEADER_COORDINATOR_PLACEMENT_SCHEMA_CHANGES_H_
#define RINGLEADER_COORDINATOR_PLACEMENT_SCHEMA_CHANGES_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>

#include "common/env/clock.h"
#include "coordinator/metadata/metadata.h"
#include "coordinator/placement/decision.h"

namespace ringleader::coordinator {

class SchemaChanges {
 public:
  // Bounds the definitions in one message to a node. The others follow when these are applied.
  static constexpr size_t kDirectiveBytesMax = size_t{8} << 20;
  static constexpr int kDirectivesMax = 10'000;
  // One directive names many partitions. This bounds their sum.
  static constexpr size_t kSharedPartitionsMax = 100'000;

  // The least times from the creation of a paced index until its table, and then the index, are
  // active. Programs written for DynamoDB, where this takes minutes, expect to see each phase when
  // they poll every five seconds. The backfill runs meanwhile.
  static constexpr Duration kPacedUpdate = std::chrono::seconds(1);
  static constexpr Duration kPacedBackfill = std::chrono::seconds(7);

  void Reset() {
    confirmed_.clear();
    paced_since_.clear();
  }

  // Adds this round's directives and commands to `decision`.
  void Decide(const Metadata& metadata, const PartitionLeaders& leaders, Decision& decision,
              const Instant& now = {});

 private:
  // The progress of one table that one partition has reported. Both fields only grow.
  struct Confirmed {
    uint64_t schema_version = 0;
    std::set<uint64_t> backfilled;  // index ids
  };
  struct Round;

  static void DriveCreationOrDeletion(const v1::Table& table, Round& round);
  void DriveUpdate(const v1::Table& table, Round& round);
  // Returns how long the table has had a paced index, or the longest duration if it has none.
  Duration PacedFor(const v1::Table& table, const Instant& now);

  std::map<uint64_t, std::map<uint64_t, Confirmed>> confirmed_;  // by table, then by partition
  std::map<uint64_t, Instant> paced_since_;                      // by table
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_PLACEMENT_SCHEMA_CHANGES_H_

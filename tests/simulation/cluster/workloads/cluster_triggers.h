// Triggers puts a trigger on the bank's table, with a target that refuses, fails, reports partial
// failures, stalls and answers late. Some targets are Kinesis streams, and some triggers give
// records up. It checks that
//   - the target receives a record only after it has accepted all earlier ones of the item, except
//     those in the dead-letter table,
//   - after healing, every record of the stream is accepted or in that table,
//   - the trigger has an alarm if a record was given up, and none if it may give none up.
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_WORKLOADS_CLUSTER_TRIGGERS_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_WORKLOADS_CLUSTER_TRIGGERS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "tests/simulation/cluster/workloads/cluster_bank.h"

namespace ringleader::simulation {

class Triggers {
 public:
  // Returns the target that the coordinators call. It must be set before they start.
  static std::shared_ptr<triggers::TriggerTargets> NewTarget(Simulation& simulation);

  Triggers(ClusterWorld& world, Bank& bank) : world_(world), bank_(bank) {}

  // Creates the trigger, and waits. Returns false, and the reason in `why_not`, if it cannot yet.
  bool CreateTable(std::string* why_not);
  // Waits. Tries to change the number of parallel batches.
  void Regroup();
  // Waits. Must follow the bank's check. Returns false while the trigger has not caught up.
  bool Check(std::string* why_not);

  std::map<std::string, uint64_t> counts() const;

 private:
  class Target;

  using Record = std::pair<std::string, uint64_t>;  // the item's id and the sequence number

  Target& target() const;
  // Waits.
  absl::StatusOr<std::set<Record>> DeadLetters();

  ClusterWorld& world_;
  Bank& bank_;
  std::optional<coordinator::v1::TriggerRequest> creation_;
  bool is_created_ = false;
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_WORKLOADS_CLUSTER_TRIGGERS_H_

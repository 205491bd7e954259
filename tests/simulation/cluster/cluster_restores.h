// Restores takes a continuous backup of the bank's table during the faults. After healing it
// restores random times and checks that each result equals the stream's history up to that time,
// and that it holds each transfer wholly or not at all. All methods wait.
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_RESTORES_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_RESTORES_H_

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "jobs/backup/capture.h"
#include "tests/simulation/cluster/cluster_bank.h"

namespace ringleader::simulation {

class Restores {
 public:
  Restores(ClusterWorld& world, Bank& bank);

  // Advances the backup a little, or tries to begin it. Does nothing if the bank has no table.
  void Step();
  // The bank must have passed its own check. Returns false while the cluster has not caught up.
  // Reports wrong results to the world.
  bool Check(bool clocks_jumped, std::string* why_not);

  const std::map<std::string, uint64_t>& counts() const { return counts_; }

 private:
  absl::Status Begin();
  absl::Status Advance();
  absl::Status RestoreAndCompare(int64_t time_us);

  ClusterWorld& world_;
  Bank& bank_;
  SimulatedThreads threads_;
  const std::unique_ptr<Executor> executor_;
  const std::unique_ptr<ObjectStore> store_;
  backup::BackupFiles files_{*store_, nullptr};
  std::optional<backup::BlockingRouter> router_;
  std::optional<backup::Capture> capture_;
  int checks_ = 0;
  int attempts_ = 0;
  std::map<std::string, uint64_t> counts_;
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_RESTORES_H_

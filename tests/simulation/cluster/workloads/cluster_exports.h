// Exports reads snapshots of the bank and the ledger as `ringctl export` does, while faults go on,
// and abandons some of them. It checks that no item is returned twice, and that only the end of its
// lease or a crowded disk ends a snapshot. Its owner compares the finished exports with the tables'
// histories.
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_WORKLOADS_CLUSTER_EXPORTS_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_WORKLOADS_CLUSTER_EXPORTS_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/net/unary_client.h"
#include "jobs/snapshot/page_merger.h"
#include "tests/simulation/cluster/workloads/cluster_ledger.h"

namespace ringleader::simulation {

class Exports {
 public:
  struct Export {
    std::string table;
    int64_t time_us = 0;
    int64_t asked_us = 0;  // the true times between which its moment was fixed
    int64_t begun_us = 0;
    Bank::Items items = {};
  };

  // Runs until the executor stops. All arguments must outlive that.
  Exports(ClusterWorld& world, const Ledger& ledger, Executor& executor, UnaryClient& calls,
          Random random);

  std::vector<Export>& finished() { return finished_; }

 private:
  int64_t LeaseMicros() const;
  bool HasLeaseLapsed() const;
  void Begin();
  // Repeats the call at any coordinator until it is answered.
  void Send(const std::string& method);
  void Take(const std::string& method, coordinator::v1::BackupResponse response);
  void TakePage(coordinator::v1::SnapshotPage page);
  void Later(Task task);

  ClusterWorld& world_;
  const Ledger& ledger_;
  Executor& executor_;
  UnaryClient& calls_;
  Random random_;
  coordinator::v1::BackupRequest request_;
  Export current_;
  std::optional<snapshot::PageMerger> merger_;
  int64_t renewed_us_ = 0;            // when the last call that has succeeded was sent
  std::optional<int64_t> lapsed_us_;  // when a call last succeeded after a whole lease
  std::vector<Export> finished_;
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_WORKLOADS_CLUSTER_EXPORTS_H_

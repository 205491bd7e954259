// Protects acknowledged writes from a replica that is an older copy of itself.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/unit/replication/raft/test_cluster.h"

namespace ringleader::replication {
namespace {

class UncheckedTest : public ::testing::Test {
 protected:
  // Replica 2 helps to commit ten writes, and returns from a copy that lacks them.
  UncheckedTest() {
    cluster_.Bootstrap(3);
    cluster_.core(1).Campaign();
    EXPECT_TRUE(cluster_.Settle());
    cluster_.Crash(3, 0);
    const TestDisk older = cluster_.node(2).disk;
    const auto write = std::make_shared<const std::string>("write");
    EXPECT_TRUE(cluster_.core(1).Propose(std::vector<Payload>(10, write)).ok());
    EXPECT_TRUE(cluster_.Settle());
    cluster_.Crash(2, 0);
    cluster_.node(2).disk = older;
    cluster_.Restart(2);
    cluster_.core(2).SetChecked(false);
    cluster_.core(1).ReportUnreachable(2);
  }

  void RunTicks(int ticks, bool loses_entries) {
    for (int tick = 0; tick < ticks; ++tick) {
      for (const ReplicaId replica : {1, 2}) {
        cluster_.core(replica).Tick();
        cluster_.Pump(replica);
        while (cluster_.Sync(replica)) continue;
      }
      for (Message& message : std::exchange(cluster_.network(), {})) {
        if (!loses_entries || message.entries.empty()) cluster_.Deliver(std::move(message));
      }
    }
  }

  TestCluster cluster_{{.election_ticks = 10, .heartbeat_ticks = 1}, 1};
};

TEST_F(UncheckedTest, HeartbeatsDoNotConfirmAReplicaThatLacksCommittedEntries) {
  RunTicks(50, /*loses_entries=*/true);
  ASSERT_EQ(cluster_.core(1).role(), Role::kLeader);
  EXPECT_FALSE(cluster_.core(2).is_checked());

  RunTicks(50, /*loses_entries=*/false);
  EXPECT_TRUE(cluster_.core(2).is_checked());
  EXPECT_EQ(cluster_.node(2).disk.last(), cluster_.node(1).disk.last());
}

}  // namespace
}  // namespace ringleader::replication

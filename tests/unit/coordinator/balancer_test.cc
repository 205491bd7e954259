#include "coordinator/placement/balancer.h"

#include <gtest/gtest.h>

#include "common/env/random.h"
#include "tests/unit/coordinator/balancer_model.h"
#include "tests/unit/coordinator/three_nodes.h"

namespace ringleader::coordinator {
namespace {

TEST(Balancer, FormsPlacesAndSpreadsLeaders) {
  // Protects: nodes that join become a cluster: every partition made, led, leaders even.
  ModelCluster cluster(1, 64, 3);
  for (const char* zone : {"a", "b"}) cluster.Join(zone);
  cluster.Run(20);
  EXPECT_TRUE(cluster.metadata().partitions().empty());  // two nodes can't hold three replicas
  cluster.Join("c");
  ASSERT_GE(cluster.RunUntilSettled(200), 0);
  ExpectBalanced(cluster, {{1, "a"}, {2, "b"}, {3, "c"}});
  cluster.Run(200);
  for (const auto& [node, led] : cluster.Leaders()) {
    EXPECT_GE(led, 21u) << node;
    EXPECT_LE(led, 22u) << node;
  }
}

TEST(Balancer, ManyPartitionsWaitForNodesThatAreStillArriving) {
  // Protects: a large cluster does not form on its first three nodes and then move everything.
  ModelCluster cluster(1, 256, 3);
  for (int node = 0; node < 15; ++node) {
    EXPECT_TRUE(cluster.metadata().partitions().empty()) << node;
    cluster.Join(std::string(1, static_cast<char>('a' + node % 3)));
    cluster.Run(1);
  }
  ASSERT_GE(cluster.RunUntilSettled(200), 0);
  EXPECT_EQ(cluster.Loads().size(), 15u);
}

TEST(Balancer, NewNodesTakeTheirShare) {
  // Protects: growth: moves end, balanced, though orders are lost on the way.
  ModelCluster cluster(2, 64, 3);
  ASSERT_TRUE(cluster.JoinAndSettle({"a", "b", "c"}, 200));
  cluster.LoseOrders(0.3);
  ASSERT_TRUE(cluster.JoinAndSettle({"a", "b", "c"}, 2000));
  ExpectBalanced(cluster, {{1, "a"}, {2, "b"}, {3, "c"}, {4, "a"}, {5, "b"}, {6, "c"}});
}

TEST(Balancer, ADeadNodeIsReplacedAndAShortAbsenceIsNot) {
  // Protects: a restart moves no data; a death restores every replica elsewhere.
  ModelCluster cluster(3, 32, 3);
  ASSERT_TRUE(cluster.JoinAndSettle({"a", "b", "c", "a"}, 500));
  const auto before = cluster.Loads();
  cluster.Stop(4);
  cluster.Run(20);
  cluster.Restart(4);
  cluster.Run(30);
  EXPECT_EQ(cluster.Loads(), before);
  cluster.Stop(4);
  cluster.Run(40);
  ASSERT_GE(cluster.RunUntilSettled(2000), 0);
  ExpectBalanced(cluster, {{1, "a"}, {2, "b"}, {3, "c"}});
}

TEST(Balancer, PartitionsThatLostTheirQuorumHoldUpNobodysRepair) {
  // Protects whoever still has a leader when a second node dies while the first one's replicas are
  // replaced: a third death would cost their quorum too.
  for (const int between : {31, 41, 61}) {
    ModelCluster cluster(static_cast<uint64_t>(between), 64, 3);
    ASSERT_TRUE(cluster.JoinAndSettle({"a", "b", "c", "d", "e"}, 2000));
    cluster.Stop(1);
    cluster.Run(between);
    cluster.Stop(2);
    cluster.Run(2000);
    for (const auto& [id, record] : cluster.metadata().partitions()) {
      if (cluster.groups().at(id).leader == 0) continue;
      for (const v1::Replica& replica : record.wish()) EXPECT_GT(replica.node(), 2u) << id;
    }
  }
}

TEST(Balancer, ADrainedNodeEmpties) {
  // Protects: draining moves everything away, and no new replica arrives.
  ModelCluster cluster(4, 32, 3);
  ASSERT_TRUE(cluster.JoinAndSettle({"a", "b", "c", "a"}, 500));
  cluster.SetState(1, v1::NODE_STATE_UP, v1::NODE_STATE_DRAINING);
  ASSERT_GE(cluster.RunUntilSettled(2000), 0);
  EXPECT_EQ(cluster.Loads().count(1), 0u);
  ExpectBalanced(cluster, {{4, "a"}, {2, "b"}, {3, "c"}});
  for (const auto& [id, group] : cluster.groups()) EXPECT_NE(group.leader, 1u);
}

TEST(Balancer, AMemberThatNoPlanNamesIsRemoved) {
  // Protects: an order that is carried out after its move has ended leaves no replica behind.
  ModelCluster cluster(8, 4, 3);
  ASSERT_TRUE(cluster.JoinAndSettle({"a", "b", "c", "d"}, 200));
  std::set<uint64_t> hosts;
  for (const v1::Replica& member : cluster.groups().at(1).members) hosts.insert(member.node());
  uint64_t other = 1;
  while (hosts.contains(other)) ++other;
  cluster.AddStray(1, other);
  cluster.Run(10);
  EXPECT_EQ(cluster.groups().at(1).members.size(), 3u);
  EXPECT_EQ(cluster.metadata().partitions().at(1).partition().replicas_size(), 3);
}

// Protects moves from strays in their way: members are put in order between moves only, so one that
// stands where the next move leads is destroyed though its leader still counts it in (`ring-sim` at
// commit 8e534ba found moves that never ended).
TEST(Balancer, AStrayWhereAMoveLeadsIsDestroyed) {
  Metadata metadata;
  FormThreeNodes(metadata);
  v1::Command command;
  command.mutable_register_node()->set_incarnation(1004);
  command.mutable_register_node()->set_address("node-4");
  ASSERT_EQ(metadata.Apply(command).id, 4u);
  const v1::PartitionRecord before = metadata.partitions().at(1);
  const auto plan = [&] {
    v1::PlanMove& move = *command.mutable_plan_move();
    move.set_partition(1);
    move.set_expected_plan_version(metadata.partitions().at(1).plan_version());
    move.set_add_node(4);
    move.set_remove_replica(before.wish(2).id());
    ASSERT_TRUE(metadata.Apply(command).ok());
  };
  const auto end = [&](v1::EndMove& move) {
    move.set_partition(1);
    move.set_expected_plan_version(metadata.partitions().at(1).plan_version());
    ASSERT_TRUE(metadata.Apply(command).ok());
  };
  plan();
  const uint64_t stray_id = metadata.partitions().at(1).move().add_replica();
  end(*command.mutable_abort_move());
  end(*command.mutable_finish_move());
  plan();
  Observations seen;
  for (uint64_t node = 1; node <= 4; ++node) {
    seen[node].complete = true;
    v1::ReplicaReport& report = seen[node].replicas[1];
    report.set_partition(1);
    report.set_replica(node == 4 ? stray_id : before.wish(static_cast<int>(node) - 1).id());
    report.set_term(1);
    report.set_applied(1);
    report.set_leads(node == 1);
    report.set_configuration_version(1);
    report.set_configuration_committed(true);
    if (node != 1) continue;
    *report.mutable_members() = before.wish();
    v1::Replica& stray = *report.add_members();
    stray.set_id(stray_id);
    stray.set_node(4);
  }
  Balancer balancer({});
  balancer.Reset({});
  const Decision decision = balancer.Decide(metadata, seen, {});
  ASSERT_TRUE(decision.orders.contains(4));
  ASSERT_EQ(decision.orders.at(4).destroy_size(), 1);
  EXPECT_EQ(decision.orders.at(4).destroy(0).replica(), stray_id);
}

// Protects a node that is well: a younger id that once had its address and was removed condemns
// nobody.
TEST(Balancer, ARemovedNodeSupersedesNobody) {
  ModelCluster cluster(12, 8, 3);
  ASSERT_TRUE(cluster.JoinAndSettle({"a", "b", "c", "d"}, 200));
  const size_t held = cluster.Loads()[1];
  ASSERT_GT(held, 0u);
  v1::Command command;
  command.mutable_register_node()->set_incarnation(5000);
  command.mutable_register_node()->set_address(cluster.metadata().FindNode(1)->node().address());
  const uint64_t other = cluster.Apply(command).id;
  ASSERT_EQ(other, 5u);
  EXPECT_TRUE(Balancer::IsSuperseded(cluster.metadata(), cluster.metadata().FindNode(1)->node()));
  cluster.SetState(other, v1::NODE_STATE_UP, v1::NODE_STATE_REMOVED);
  cluster.Run(60);
  EXPECT_TRUE(cluster.metadata().FindNode(1)->node().alive());
  EXPECT_EQ(cluster.Loads()[1], held);
}

// Protects a node that is well and was given the address of a dead, younger one.
TEST(Balancer, TheAddressOfADeadNodeCondemnsNobody) {
  ModelCluster cluster(12, 8, 3);
  ASSERT_TRUE(cluster.JoinAndSettle({"a", "b", "c", "d"}, 200));
  cluster.Stop(4);
  cluster.Run(10);
  ASSERT_FALSE(cluster.metadata().FindNode(4)->node().alive());
  v1::Command command;
  command.mutable_register_node()->set_incarnation(1000);
  command.mutable_register_node()->set_zone("a");
  command.mutable_register_node()->set_address(cluster.metadata().FindNode(4)->node().address());
  ASSERT_EQ(cluster.Apply(command).id, 1u);
  v1::Command create;
  create.mutable_create_table()->set_name("t");
  create.mutable_create_table()->mutable_schema()->mutable_partition_key()->set_name("k");
  ASSERT_TRUE(cluster.Apply(create).ok());
  cluster.Run(600);
  EXPECT_TRUE(cluster.metadata().FindNode(1)->node().alive());
  EXPECT_GT(cluster.Loads()[1], 0u);
  EXPECT_EQ(cluster.metadata().tables().at(1).table().state(), v1::TABLE_STATE_ACTIVE);
}

TEST(Balancer, TablesSettleInEveryPartition) {
  // Protects: a table is ACTIVE only when every leader applied it, and gone when all retired it.
  ModelCluster cluster(7, 16, 1);
  cluster.Join("a");
  cluster.Join("b");
  ASSERT_GE(cluster.RunUntilSettled(200), 0);
  cluster.LoseOrders(0.5);
  v1::Command create;
  create.mutable_create_table()->set_name("t");
  create.mutable_create_table()->mutable_schema()->mutable_partition_key()->set_name("k");
  ASSERT_TRUE(cluster.Apply(create).ok());
  cluster.Stop(2);
  cluster.Run(20);
  EXPECT_EQ(cluster.metadata().tables().at(1).table().state(), v1::TABLE_STATE_CREATING);
  cluster.Restart(2);
  cluster.Run(20);
  EXPECT_EQ(cluster.metadata().tables().at(1).table().state(), v1::TABLE_STATE_ACTIVE);
  for (const auto& [id, group] : cluster.groups()) EXPECT_TRUE(group.applied_tables.contains(1));
  v1::Command remove;
  remove.set_delete_table("t");
  ASSERT_TRUE(cluster.Apply(remove).ok());
  cluster.Run(20);
  EXPECT_TRUE(cluster.metadata().tables().empty());
  for (const auto& [id, group] : cluster.groups()) EXPECT_TRUE(group.retired_tables.contains(1));
}

TEST(Balancer, ConvergesAfterRandomTrouble) {
  // Protects: whatever happened, once it stops the cluster is whole: no quorum was lost by a plan
  // (checked at every change), rules hold, nothing is left over.
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    ModelCluster cluster(seed * 31, 16, 3);
    std::vector<PlacementNode> nodes;
    const auto join = [&] {
      const std::string zone(1, static_cast<char>('a' + random.Below(3)));
      nodes.push_back({cluster.Join(zone), zone});
    };
    for (int i = 0; i < 4; ++i) join();
    ASSERT_GE(cluster.RunUntilSettled(500), 0);
    cluster.LoseOrders(0.2);
    uint64_t stopped = 0;
    for (int step = 0; step < 30; ++step) {
      switch (random.Below(5)) {
        case 0:
          if (nodes.size() < 7) join();
          break;
        case 1:
          if (stopped != 0) cluster.Restart(stopped);
          stopped = nodes[random.Below(nodes.size())].id;
          cluster.Stop(stopped);
          break;
        case 2:
          if (stopped != 0) cluster.Restart(stopped);
          stopped = 0;
          break;
        case 3:
          cluster.NewMetadataLeader();
          break;
        default:
          break;
      }
      cluster.Run(static_cast<int>(random.Below(40)));
    }
    if (stopped != 0) cluster.Restart(stopped);
    ASSERT_GE(cluster.RunUntilSettled(3000), 0);
    ExpectBalanced(cluster, nodes);
  }
}

}  // namespace
}  // namespace ringleader::coordinator

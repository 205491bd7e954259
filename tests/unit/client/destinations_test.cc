// Protects when eventually consistent reads return to a node that they have avoided.
#include "client/routing/destinations.h"

#include <gtest/gtest.h>

#include "tests/unit/client/router_world.h"

namespace ringleader::client {
namespace {

using DestinationsTest = RouterTest;

// The clock runs ahead of the timers, as it does when the executor is busy.
TEST_F(DestinationsTest, ReadsAvoidANodeWithoutABreakWhileItIsBarred) {
  Start();
  coordinator::v1::MapUpdate update;
  update.set_formation(1);
  update.set_version(1);
  update.set_complete(true);
  update.add_nodes()->set_id(1);
  update.mutable_nodes(0)->set_address("sick:7100");
  coordinator::v1::Partition& partition = *update.add_partitions();
  partition.set_id(1);
  partition.set_last_token(UINT64_MAX);
  update.add_nodes()->set_id(2);  // there are fewer partitions than nodes
  update.add_barred_nodes(1);
  ClusterMap map;
  ASSERT_TRUE(map.Apply(update).value());
  Destinations destinations({}, map, *endpoint_, *executor_,
                            [this] { return simulation_.now() * 11 / 10; });

  destinations.AvoidForReads("sick:7100");
  for (int step = 0; step < 200; ++step) {
    simulation_.RunFor(milliseconds(100));
    ASSERT_TRUE(destinations.IsAvoidedForReads("sick:7100")) << "step " << step;
  }

  update.clear_barred_nodes();
  ASSERT_TRUE(map.Apply(update).ok());
  EXPECT_FALSE(destinations.IsAvoidedForReads("sick:7100"));
}

}  // namespace
}  // namespace ringleader::client

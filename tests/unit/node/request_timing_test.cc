// The timing of a slow response tells a gateway whether the request has waited in a queue.
#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "client/protocol/timing.h"
#include "tests/unit/node/partition_world.h"

namespace ringleader {
namespace {

using std::chrono::milliseconds;

// Sends a write as a gateway does, and runs until its response.
data::v1::Response TimedWrite(PartitionWorld& world, PartitionNode& node) {
  std::optional<data::v1::Response> answer;
  PendingRequest pending{Increment("a"), node.clock->Now(),
                         [&answer](data::v1::Response response) { answer = std::move(response); }};
  pending.request.mutable_route()->set_partition(PartitionWorld::kGroup);
  pending.request.set_table_id(PartitionWorld::kTable);
  pending.request.set_relayed(true);
  pending.is_timed = true;
  std::vector<PendingRequest> requests;
  requests.push_back(std::move(pending));
  node.data->Dispatch(std::move(requests));
  const Duration end = world.simulation().now() + std::chrono::seconds(10);
  while (!answer.has_value()) CHECK(world.simulation().now() < end && world.simulation().Step());
  return *answer;
}

TEST(RequestTimingTest, AWaitForTheLogIsNoQueueingWhateverTheEstimateOfASync) {
  for (const int voters : {1, 3}) {
    PartitionWorld world(61, voters);
    world.CreatePartition(voters);
    for (uint64_t node = 1; node <= world.nodes(); ++node)
      world.node(node).threads->Slow("log", milliseconds(150));
    // A node has no estimate after its start, and after a time without writes.
    for (const int estimate_ms : {0, 1, 150}) {
      SCOPED_TRACE(testing::Message() << voters << " voters, estimate " << estimate_ms << " ms");
      PartitionNode& leader = world.node(world.WaitForLeader());
      leader.admission->SetSyncTime(milliseconds(estimate_ms));
      Duration longest(0);
      for (int write = 0; write < 10; ++write) {
        const Instant sent = leader.clock->Now();
        const data::v1::Response response = TimedWrite(world, leader);
        const Duration elapsed = WaiterElapsed(sent, leader.clock->Now());
        ASSERT_EQ(response.error(), data::v1::ERROR_NONE);
        EXPECT_LT(client::QueueingIn(elapsed, response.timing()), milliseconds(25));
        longest = std::max(longest, elapsed);
      }
      EXPECT_GT(longest, milliseconds(50));
    }
  }
}

}  // namespace
}  // namespace ringleader

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/coordinator/catalog_fixture.h"
#include "tests/unit/coordinator/service_callers.h"

namespace ringleader::coordinator {
namespace {

// One coordinator, and one node that leads four partitions.
class TableServiceTest : public ::testing::Test {
 protected:
  void Start() {
    world_.Start(1);
    ASSERT_TRUE(world_.RunUntil([&] { return world_.Leader() == 1; }, std::chrono::seconds(5)));
    node_.Register(1);
    node_.Attend(1);
    Pass();
    create_.set_name("orders");
    create_.set_request_id(5);
    create_.mutable_schema()->mutable_partition_key()->set_name("id");
    update_.set_name("orders");
  }

  void Pass() { node_.Live(std::chrono::seconds(3)); }

  template <typename Request>
  v1::TableResponse Call(const std::string& method, const Request& request) {
    return Ask<v1::TableResponse>(world_, 1, kCluster + method, request);
  }

  CoordinatorWorld world_{1, 1};
  ScriptedNode node_{world_, 42};
  v1::CreateTableRequest create_;
  v1::UpdateTableRequest update_;
};

TEST_F(TableServiceTest, DescribeTableSumsThePartitionsFigures) {
  // Protects: sizes and backfill progress, also when later reports leave the table out.
  Start();
  const uint64_t table = Call("CreateTable", create_).table().id();
  Pass();
  *update_.add_create_indexes() = GlobalIndexOn("by_day", "day");
  const v1::Table updated = Call("UpdateTable", update_).table();
  ASSERT_EQ(updated.schema().indexes_size(), 1);
  node_.statistics.resize(2);
  node_.statistics[0].set_id(table);
  node_.statistics[0].set_items(10);
  node_.statistics[0].set_bytes(100);
  node_.statistics[1].set_id(updated.schema().indexes(0).id());
  node_.statistics[1].set_backfilled(0.25);
  Pass();
  node_.statistics.clear();
  node_.Live(std::chrono::seconds(15));
  v1::TableRequest describe;
  describe.set_name("orders");
  const v1::TableResponse described = Call("DescribeTable", describe);
  ASSERT_EQ(described.statistics_size(), 2);
  EXPECT_EQ(described.statistics(0).items(), 40u);
  EXPECT_EQ(described.statistics(0).bytes(), 400u);
  EXPECT_EQ(described.statistics(1).backfilled(), 0.25);
}

TEST_F(TableServiceTest, NodesReceiveTheWallTimeOnlyWhileATableHasExpiry) {
  // Protects: expiry pauses without this time, and other clusters stay quiet.
  Start();
  Call("CreateTable", create_);
  Pass();
  EXPECT_THAT(node_.wall_times_us, ::testing::IsEmpty());
  update_.set_expiry_attribute("expires");
  Call("UpdateTable", update_);
  Pass();
  ASSERT_EQ(node_.wall_times_us.size(), 3u);
  EXPECT_NEAR(static_cast<double>(node_.wall_times_us[2] - node_.wall_times_us[1]), 1e6, 2e5);
}

}  // namespace
}  // namespace ringleader::coordinator

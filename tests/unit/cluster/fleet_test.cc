// Protects a fleet of caching clients from its idle and slow members, on a simulated cluster.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/base/logging.h"
#include "common/net/coordinator_calls.h"
#include "ringleader/coordinator/v1/cache_clients.pb.h"
#include "ringleader/coordinator/v1/inspection.pb.h"
#include "tests/unit/cluster/things_table.h"

namespace ringleader::simulation {
namespace {

using coordinator::v1::CacheClientsResponse;
using std::chrono::milliseconds;
using std::chrono::seconds;

class FleetTest : public ::testing::TestWithParam<RoutePolicy> {
 protected:
  static constexpr int kKeys = 20;
  static constexpr HostId kFirstHost = kClientHosts + 1;

  void Start(int partitions = 1, const LeaseOptions& lease = {}) {
    SetLogLevel(LogLevel::kOff);
    ClusterOptions options = ThingsOptions(/*clients=*/4, partitions);
    options.routes = {GetParam()};
    options.cache_bytes = {1 << 20};
    options.door_cache_bytes = 0;
    options.lease_terms = {seconds(1)};
    options.node.partition.lease = lease;
    world_ = std::make_unique<ClusterWorld>(simulation_, options);
    CreateWithThings(simulation_, *world_);
  }
  void TearDown() override { EXPECT_EQ(world_->violation(), ""); }

  static Item Key(int number) {
    Item key;
    key.Set("id", AttributeValue::String(std::to_string(number)));
    return key;
  }
  client::Connection& writer() { return world_->connection(3); }
  // Returns the virtual time that the write took.
  Duration Put(int key) {
    const Duration began = simulation_.now();
    Item item = Key(key);
    item.Set("time", AttributeValue::String(std::to_string(began.count())));
    EXPECT_EQ(writer().Put("things", item).status(), absl::OkStatus());
    return simulation_.now() - began;
  }
  // Reads the first keys, and returns the number of misses.
  int Misses(int reader, int keys = kKeys) {
    Client& cached = world_->connection(reader);
    const uint64_t before = cached.cache_statistics().misses;
    for (int key = 0; key < keys; ++key) EXPECT_TRUE(cached.Get("things", Key(key)).ok());
    return static_cast<int>(cached.cache_statistics().misses - before);
  }
  void Warm(int reader, int keys = kKeys) {
    for (int round = 0; Misses(reader, keys) > 0; ++round) {
      ASSERT_LT(round, 30);
      simulation_.RunFor(milliseconds(50));
    }
  }
  CacheClientsResponse Block(const std::string& name, uint32_t span_s) {
    cache::v1::Block block;
    block.set_client(name);
    block.set_seconds(span_s);
    return writer().Administer<CacheClientsResponse>(kBlockCacheClientMethod, block).value();
  }

  Simulation simulation_{11};
  std::unique_ptr<ClusterWorld> world_;
};

TEST_P(FleetTest, AnIdleClientDelaysNoWriteAndOneMissRevivesItsUnchangedItems) {
  Start();
  Warm(0);
  simulation_.RunFor(seconds(50));
  world_->Pause(kFirstHost);
  EXPECT_LT(Put(5), milliseconds(100));
  world_->Resume(kFirstHost);
  EXPECT_EQ(Misses(0), 2);
  EXPECT_TRUE(world_->connection(0).Get("things", Key(5))->found);
}

TEST_P(FleetTest, AClientThatReadsEveryTenSecondsKeepsItsLeases) {
  Start();
  Warm(0);
  for (int round = 0; round < 4; ++round) {
    simulation_.RunFor(seconds(10));
    EXPECT_EQ(Misses(0), round == 0 ? 1 : 0);
  }
}

TEST_P(FleetTest, EachTransferCostsOneMissForEachItem) {
  Start();
  Warm(0);
  for (int round = 0; round < 6; ++round) {
    coordinator::v1::TransferRequest request;
    request.set_partition(world_->Partitions().begin()->first);
    request.set_to_node(world_->HostOf(1) == world_->LeaderOf(request.partition()) ? 2 : 1);
    ASSERT_TRUE(
        writer().Administer<coordinator::v1::AdminResponse>("TransferPartition", request).ok());
    simulation_.RunFor(seconds(3));
    EXPECT_EQ(world_->connection(0).cache_statistics().entries, 0U);
    Warm(1);  // opens the eras
    EXPECT_EQ(Misses(0), kKeys);
    EXPECT_EQ(Misses(0), 0);
  }
  EXPECT_EQ(world_->connection(0).cache_statistics().invalidated, 0U);
}

TEST_P(FleetTest, AnIdleHolderMakesRoomForAReader) {
  Start(1, {.holders_max = kKeys});
  Warm(0);
  Misses(1);
  EXPECT_EQ(Misses(1), kKeys);
  simulation_.RunFor(seconds(8));
  Warm(1);
  simulation_.RunFor(milliseconds(200));
  EXPECT_EQ(world_->connection(0).cache_statistics().entries, 0U);
}

TEST_P(FleetTest, APausingClientIsNamedAndLosesItsLeases) {
  Start();
  Duration last(0);
  for (int key = 0; key < 6; ++key) {
    for (const int reader : {1, 2}) Warm(reader);
    Misses(0);
    world_->Pause(kFirstHost);
    last = Put(key);
    world_->Resume(kFirstHost);
    simulation_.RunFor(milliseconds(300));
  }
  EXPECT_LT(last, milliseconds(100));
  EXPECT_GT(world_->connection(0).cache_statistics().on_probation, 0U);
  const auto listed = writer().Administer<CacheClientsResponse>(
      kListCacheClientsMethod, coordinator::v1::ListCacheClientsRequest());
  ASSERT_EQ(listed.value().clients_size(), 3);
  EXPECT_EQ(listed->clients(0).name(), "client-1");
  EXPECT_GT(listed->clients(0).probation_seconds(), 0U);
  EXPECT_EQ(listed->clients(1).probation_seconds(), 0U);
  EXPECT_EQ(listed->clients(1).leases(), kKeys - 1);
  coordinator::v1::InspectRequest request;
  request.set_slow(true);
  EXPECT_THAT(writer()
                  .Administer<coordinator::v1::InspectResponse>(kInspectMethod, request)
                  .value()
                  .DebugString(),
              testing::HasSubstr("lease_holder: \"client-1 (id "));
  simulation_.RunFor(seconds(30));
  Warm(0);
}

TEST_P(FleetTest, ABlockEndsTheHitsOfOneClientAndReportsMissingNodes) {
  Start();
  for (const int reader : {0, 1}) Warm(reader);
  EXPECT_EQ(Block("client-1", 60).blocks(0).nodes(), 3U);
  simulation_.RunFor(seconds(2));
  for (int round = 0; round < 2; ++round) EXPECT_EQ(Misses(0), kKeys);
  EXPECT_EQ(Misses(1), 0);
  EXPECT_EQ(Block("client-1", 0).blocks_size(), 0);
  Warm(0);
  world_->Kill(world_->HostOf(1));
  EXPECT_EQ(Block("client-1", 60).failures_size(), 1);
}

TEST_P(FleetTest, ATransactionThatWaitsForALeaseLeavesItsOtherItemsFree) {
  Start(/*partitions=*/4);
  Warm(0, 1);
  world_->Pause(kFirstHost);
  std::vector<TransactionAction> actions(6, {.table = "things"});
  for (int key = 0; key < 6; ++key) actions[key].item = Key(key);
  std::optional<absl::Status> outcome;
  writer().TransactWriteAsync(actions, {}, [&](const auto& result) { outcome = result.status(); });
  simulation_.RunFor(milliseconds(150));
  for (int key = 1; key < 6; ++key) EXPECT_LT(Put(key), milliseconds(100));
  EXPECT_EQ(outcome, std::nullopt);
  simulation_.RunFor(seconds(2));
  EXPECT_EQ(outcome, absl::OkStatus());
  world_->Resume(kFirstHost);
}

INSTANTIATE_TEST_SUITE_P(Routes, FleetTest,
                         ::testing::Values(RoutePolicy::kDirect, RoutePolicy::kCoordinators));

}  // namespace
}  // namespace ringleader::simulation

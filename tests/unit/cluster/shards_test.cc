// The shards of the Streams API: how the metadata keeps them over time, and what a consumer sees
// when its records have expired. Seeded runs of the gateways mix them with faults.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "common/base/logging.h"
#include "coordinator/metadata/replay_gates.h"
#include "coordinator/placement/shard_planner.h"
#include "gateway/dynamodb/operations/streams/stream_shards.h"
#include "node/partition/state/effects.h"
#include "node/storage/stream_records.h"
#include "tests/simulation/gateways/gateway_run.h"
#include "tests/unit/coordinator/catalog_fixture.h"

namespace ringleader::coordinator {
namespace {

using dynamodb::StreamShard;
using std::chrono::hours;
using std::chrono::minutes;

constexpr int64_t kShardTestStartMs = 1'800'000'000'000;

// Plays the metadata leader and a node that leads both partitions.
class ShardListTest : public CatalogFixture {
 protected:
  void Start(uint32_t version, Duration period = kShardPeriodDefault) {
    FormAt(version);
    planner_.emplace(period, hours(48));
    v1::Command command;
    command.mutable_set_node_alive()->set_node(1);
    command.mutable_set_node_alive()->set_alive(true);
    Apply(command);
    v1::AddTable table = Orders();
    table.set_created_ms(wall_ms_);
    table.mutable_schema()->mutable_stream()->set_view(v1::STREAM_VIEW_KEYS_ONLY);
    CreateActive(table);
  }
  void Apply(v1::Command command) {
    command.set_time_ms(wall_ms_);
    const CommandOutcome outcome = metadata_.Apply(command);
    ASSERT_TRUE(outcome.ok()) << outcome.message;
  }
  void Pass(Duration span) {
    constexpr Duration kStep = minutes(1);
    for (; span > Duration(0); span -= kStep) {
      wall_ms_ += kStep / std::chrono::milliseconds(1);
      now_.raw += kStep;
      now_.boot += kStep;
      for (const auto& [id, record] : metadata_.partitions()) {
        seen_[1].replicas[id].set_partition(id);
        seen_[1].replicas[id].set_leads(true);
      }
      Decision decision = planner_->Decide(metadata_, seen_, now_, wall_ms_);
      for (const v1::Command& command : decision.commands) Apply(command);
      for (const v1::CloseShard& order : decision.orders[1].close_shards()) {
        v1::ReplicaReport& report = seen_[1].replicas[order.partition()];
        if (report.boundary() <= order.after()) report.set_boundary(++index_);
      }
    }
  }
  void Split(uint64_t partition) {
    v1::Command command;
    command.mutable_finish_split()->set_partition(partition);
    command.mutable_finish_split()->set_expected_plan_version(1);
    command.mutable_finish_split()->mutable_seal()->set_token(100);
    command.mutable_finish_split()->mutable_seal()->set_index(++index_);
    Apply(command);
  }
  std::vector<StreamShard> Shards() {
    metadata_ = Metadata::FromImage(metadata_.Image()).value();
    client::ClusterMap map;
    EXPECT_TRUE(map.Apply(metadata_.MapSince(0)).ok());
    const v1::Stream& stream = metadata_.streams().all().begin()->second;
    std::vector<StreamShard> shards = dynamodb::ListStreamShards(map, stream);
    for (const StreamShard& shard : shards) {
      const auto name = dynamodb::ShardName::Parse(shard.name.Text());
      EXPECT_EQ(dynamodb::FindStreamShard(map, stream, name.value()).value().through,
                shard.through);
      EXPECT_TRUE(!shard.parent.has_value() || shard.parent->number < shard.name.number);
    }
    return shards;
  }

  std::optional<ShardPlanner> planner_;
  Observations seen_;
  Instant now_;
  int64_t wall_ms_ = kShardTestStartMs;
  uint64_t index_ = 1000;
};

TEST_F(ShardListTest, TheMapOfAMonthIsNoLargerThanThatOfThreeDays) {
  Start(replay::kClosingShards.version);
  Split(1);
  const auto largest_of_a_day = [this] {
    size_t bytes = 0;
    for (int hour = 0; hour < 24; ++hour, Pass(hours(1))) {
      v1::MapUpdate map = metadata_.MapSince(0);
      map.clear_version();  // its varint gains a byte
      bytes = std::max(bytes, map.ByteSizeLong());
    }
    return bytes;
  };
  Pass(hours(48));
  const size_t early = largest_of_a_day();
  Pass(hours(26 * 24));
  EXPECT_LE(largest_of_a_day(), early);
  EXPECT_THAT(Shards(), testing::SizeIs(testing::AllOf(testing::Ge(3 * 12), testing::Le(3 * 14))));
}

TEST_F(ShardListTest, JumpsOfTheClockForgetNoShardAndStopNoPeriod) {
  Start(replay::kClosingShards.version);
  Pass(hours(5));
  const dynamodb::ShardName first = Shards().at(0).name;
  for (const int64_t days : {400, -400}) {
    wall_ms_ += days * 86'400'000;
    Pass(minutes(10));
  }
  Split(1);
  const size_t before = Shards().size();
  Pass(hours(5));
  EXPECT_EQ(Shards().size(), before + 3);
  EXPECT_EQ(Shards().at(0).name, first);
}

TEST_F(ShardListTest, WithoutAPeriodOnlyASplitClosesAShard) {
  Start(replay::kClosingShards.version, Duration(0));
  Pass(hours(9));
  Split(1);
  Pass(hours(47));
  EXPECT_EQ(Shards().size(), 4U);
  Pass(hours(2));
  EXPECT_EQ(Shards().size(), 3U);
}

TEST_F(ShardListTest, AShortPeriodCannotGrowTheMapWithoutBound) {
  Start(replay::kClosingShards.version, std::chrono::seconds(1));
  Pass(hours(47));
  EXPECT_EQ(Shards().size(), 2U * kListedShardsMax);
}

TEST_F(ShardListTest, ARaiseKeepsTheIdsAndStartsTheFirstPeriod) {
  Start(replay::kClosingShards.version - 1);
  Split(1);
  Pass(hours(9));
  v1::Command command;
  command.mutable_describe_coordinator()->set_coordinator(1);
  command.mutable_describe_coordinator()->set_incarnation(1);
  *command.mutable_describe_coordinator()->mutable_versions() = VersionsMessage({.oldest = 1});
  Apply(command);
  command.mutable_raise_version()->set_from(replay::kClosingShards.version - 1);
  command.mutable_raise_version()->set_to(replay::kClosingShards.version);
  Apply(command);
  Pass(hours(3));
  const std::vector<StreamShard> old = Shards();
  ASSERT_EQ(old.size(), 4U);
  EXPECT_EQ(old[3].name.Text(), "shardId-00000000000000000004-0000000000000064");
  Pass(hours(2));
  const std::vector<StreamShard> shards = Shards();
  ASSERT_EQ(shards.size(), 7U);
  for (size_t i = 0; i < old.size(); ++i) {
    EXPECT_EQ(shards[i].name, old[i].name);
    EXPECT_EQ(shards[i].first_sequence, old[i].first_sequence);
    EXPECT_TRUE(shards[i].last_sequence.has_value());
  }
  EXPECT_EQ(shards[4].parent, old[2].name);
}

// The survivor's log may be shorter than the boundaries, and would then write into closed shards.
TEST_F(ShardListTest, ARecoveredPartitionHasOneNewShardWithAllItsRecords) {
  Start(replay::kClosingShards.version);
  Pass(hours(9));
  const StreamShard newest = Shards().back();
  v1::Command command;
  auto& choice = *command.mutable_recover_partitions()->add_partitions();
  choice.set_expected_plan_version(1);
  choice.mutable_recovery()->set_node(1);
  choice.mutable_recovery()->mutable_force()->set_partition(1);
  Apply(command);
  const std::vector<StreamShard> shards = Shards();
  EXPECT_EQ(std::ranges::count(shards, 1U, &StreamShard::partition), 1);
  EXPECT_GT(shards.back().name.number, newest.name.number);
  EXPECT_EQ(shards.back().after + shards.back().through, 0U);
}

TEST(ShardRecordsTest, TheirBytesDoNotChange) {
  EXPECT_EQ(BoundaryKey(), "\001boundary");
  EXPECT_EQ(EncodeBoundary(300), "\x01\xac\x02");
  EXPECT_EQ(DecodeBoundary("\x01\xac\x02").value(), 300U);
  EXPECT_FALSE(DecodeBoundary("\x01\xac").ok());
  EffectsWriter effects;
  effects.Boundary();
  EXPECT_EQ(effects.Finish(1, 2), "\x01\x01\x02\x0b");
  EXPECT_EQ((dynamodb::ShardName{1'800'000'000'000, 0xab, 0xcd}.Text()),
            "shardId-00000001800000000000-00000000000000ab00000000000000cd");
}

// Flink takes TrimmedDataAccessException for the end of the shard, and continues with its children.
TEST(ExpiredShardTest, AConsumerThatGivesUpATrimmedShardFindsTheLaterRecordsInItsChildren) {
  using simulation::JsonTexts;
  SetLogLevel(LogLevel::kOff);
  simulation::Simulation simulation(1);
  simulation::ClusterOptions options;
  options.coordinators = 1;
  options.nodes = options.nodes_max = 3;
  options.clients = 0;
  options.partitions = 1;
  options.routes = {RoutePolicy::kAuto};
  options.cache_bytes = {0};
  options.node.free_bytes_min = 64 << 10;
  options.shard_period = std::chrono::seconds(40);
  options.node.partition.stream_retention = std::chrono::seconds(45);
  simulation::GatewayRun run(simulation, options, {}, {});
  run.AwaitService("the cluster did not form");
  const auto call = [&](const char* operation, const std::string& members) {
    std::string text;
    run.clients().Insist([&](const simulation::GatewayClients::Done& done) {
      const auto keep = [&text, done](const simulation::GatewayReply& reply) {
        text = reply.text;
        done({.outcome = simulation::GatewayReply::kDone});
      };
      run.clients().DynamoDb(operation, "{" + members + "}", keep, "Trimmed");
    });
    return text;
  };
  const std::string table = run.clients().CreateTable("things", "S", "KEYS_ONLY").text;
  const std::string arn = R"("StreamArn":")" + JsonTexts(table, "LatestStreamArn").at(0) + "\"";
  const auto put = [&](const char* id) {
    call("PutItem", absl::StrCat(R"("TableName":"things","Item":{"id":{"S":")", id, "\"}}"));
  };
  const auto read = [&](const std::string& shard, const std::string& start) {
    const std::string opened = call(
        "GetShardIterator",
        absl::StrCat(arn, R"(,"ShardId":")", shard, R"(","ShardIteratorType":")", start, "\""));
    const std::vector<std::string> iterator = JsonTexts(opened, "ShardIterator");
    return iterator.empty() ? opened
                            : call("GetRecords", R"("ShardIterator":")" + iterator[0] + "\"");
  };
  put("read");
  const std::string parent = JsonTexts(call("DescribeStream", arn), "ShardId").at(0);
  const std::string checkpoint = JsonTexts(read(parent, "TRIM_HORIZON"), "SequenceNumber").at(0);
  put("unread");
  simulation.RunFor(std::chrono::seconds(45));
  put("unread-in-the-child");
  simulation.RunFor(std::chrono::seconds(10));
  EXPECT_THAT(read(parent, R"(AFTER_SEQUENCE_NUMBER","SequenceNumber":")" + checkpoint),
              testing::HasSubstr("TrimmedDataAccessException"));
  const std::string listed = call("DescribeStream", arn);
  EXPECT_THAT(JsonTexts(listed, "ParentShardId"), testing::ElementsAre(parent));
  const std::string child = JsonTexts(listed, "ShardId").at(1);
  EXPECT_THAT(JsonTexts(read(child, "TRIM_HORIZON"), "S"),
              testing::ElementsAre("unread-in-the-child"));
  simulation.RunFor(std::chrono::seconds(45));
  const std::string first = JsonTexts(listed, "StartingSequenceNumber").at(1);
  EXPECT_EQ(read(child, R"(AT_SEQUENCE_NUMBER","SequenceNumber":")" + first), R"({"Records":[]})");
  EXPECT_EQ(run.world().violation(), "");
}

}  // namespace
}  // namespace ringleader::coordinator

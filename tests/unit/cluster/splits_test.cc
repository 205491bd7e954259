// Splits, against nodes and coordinators in virtual time. Seeded runs mix them with faults.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "absl/strings/str_cat.h"
#include "common/base/logging.h"
#include "tests/simulation/cluster/native_requests.h"
#include "tests/unit/cluster/things_table.h"

namespace ringleader::simulation {
namespace {

using std::chrono::seconds;

class SplitsTest : public testing::Test {
 protected:
  void Start(ClusterOptions options = ThingsOptions(/*clients=*/1)) {
    SetLogLevel(LogLevel::kOff);
    options.coordinators = 1;
    world_.emplace(simulation_, options);
    CreateWithThings(simulation_, *world_);
    client_.emplace(*world_);
    table_ = client_->CreateTable("bank", coordinator::v1::STREAM_VIEW_NEW_IMAGE).value();
  }
  absl::Status AskToSplit(uint64_t partition, uint64_t token = 0) {
    coordinator::v1::SplitPartitionRequest request;
    request.set_partition(partition);
    request.set_token(token);
    return world_->administration()
        .Administer<coordinator::v1::AdminResponse>("SplitPartition", request)
        .status();
  }
  void Split(uint64_t partition) {
    ASSERT_EQ(AskToSplit(partition), absl::OkStatus());
    simulation_.RunFor(seconds(3));
    ASSERT_FALSE(world_->Partitions().contains(partition));
  }
  void AddToAll(int accounts) {
    for (int i = 0; i < accounts; ++i) {
      ASSERT_EQ(client_->Execute(AddById("bank", absl::StrCat(i), "balance", 1)).message(), "");
    }
  }
  size_t CountItems(const std::string& table) {
    size_t count = 0;
    QueryOptions options{.limit = 7};
    do {
      const QueryPage page = world_->administration().Scan(table, options).value();
      count += page.items.size();
      options.start_key = page.last_key;
    } while (!options.start_key.empty());
    return count;
  }
  void PutThing(const std::string& id, size_t bytes) {
    std::string text(bytes, ' ');
    for (char& letter : text) letter = static_cast<char>(simulation_.random().Next());
    Item item;
    item.Set("id", AttributeValue::String(id));
    item.Set("text", AttributeValue::Binary(text));
    ASSERT_TRUE(world_->administration().Put("things", item).ok());
  }
  // Reads until the stream has nothing more, and checks that each balance rises by one.
  static void Follow(StreamReader& reader, std::map<std::string, int64_t>& balances) {
    for (StreamPage page = reader.Read().value(); !page.records.empty();
         page = reader.Read().value()) {
      for (const StreamRecord& record : page.records) {
        const int64_t expected = ++balances[std::string(record.key.Find("id")->string())];
        EXPECT_EQ(*record.new_item.Find("balance"),
                  AttributeValue::Number(model::Decimal(expected)));
      }
    }
  }

  Simulation simulation_{11};
  std::optional<ClusterWorld> world_;
  std::optional<NativeClient> client_;
  coordinator::v1::Table table_;
};

TEST_F(SplitsTest, ChildrenServeEveryItemOnceAndTheParentIsDestroyed) {
  Start();
  AddToAll(40);
  const uint64_t version = client_->Execute(GetById("bank", "7")).item_version();
  Split(1);
  Split(3);
  EXPECT_EQ(CountItems("bank"), 40U);
  EXPECT_EQ(client_->Execute(GetById("bank", "7")).item_version(), version);
  EXPECT_GT(client_->Execute(AddById("bank", "7", "balance", 1)).item_version(), version);
  for (const HostId host : world_->Hosts(MachineKind::kNode)) {
    EXPECT_EQ(world_->machine(host).runtime()->Replicas().size(), 3U);
  }
  EXPECT_EQ(world_->violation(), "");
}

TEST_F(SplitsTest, ABusyNodeGetsALeaderForEachApplier) {
  ClusterOptions options = ThingsOptions(/*clients=*/1);
  options.nodes = options.nodes_max = 1;
  options.replicas = 1;
  options.partitions = 0;
  options.node.runtime.appliers = 4;
  options.node.table_queues.fair.modelled_cost = std::chrono::milliseconds(7);
  Start(options);
  simulation_.RunFor(seconds(20));
  EXPECT_EQ(world_->Partitions().size(), 1U);
  for (int i = 0; i < 30'000; ++i) {
    client_->Send(GetById("things", absl::StrCat(i)), [](const data::v1::Response&) {});
    simulation_.RunFor(std::chrono::milliseconds(2));
  }
  EXPECT_EQ(world_->Partitions().size(), 4U);
}

// The time is virtual. A tick of a node or a coordinator is 100 ms.
TEST_F(SplitsTest, ThePauseWaitsForNoTick) {
  Start();
  ASSERT_EQ(AskToSplit(1), absl::OkStatus());
  Duration slowest(0);
  const Duration end = simulation_.now() + seconds(2);
  for (int i = 0; simulation_.now() < end; ++i) {
    const Duration began = simulation_.now();
    PutThing(absl::StrCat(i), 10);
    slowest = std::max(slowest, simulation_.now() - began);
  }
  EXPECT_FALSE(world_->Partitions().contains(1));
  EXPECT_LT(slowest / std::chrono::milliseconds(1), 100);
}

TEST_F(SplitsTest, AWriteThatIsRetriedAfterASplitAppliesOnce) {
  Start();
  std::vector<data::v1::Request> writes;
  for (uint64_t i = 1; i <= 8; ++i) {
    data::v1::Request& write = writes.emplace_back(AddById("bank", absl::StrCat(i), "balance", 1));
    write.mutable_session()->set_session(i);
    write.mutable_session()->set_sequence(1);
    ASSERT_EQ(client_->Execute(write).message(), "");
  }
  Split(1);
  for (uint64_t i = 1; i <= 8; ++i) {
    ASSERT_EQ(client_->Execute(writes[i - 1]).message(), "");
    EXPECT_EQ(NumberIn(client_->Execute(GetById("bank", absl::StrCat(i))).item(), "balance"), 1);
  }
}

TEST_F(SplitsTest, AStreamReaderFollowsTheChildrenAndResumesAcrossSplits) {
  Start();
  AddToAll(20);
  auto early = world_->administration().OpenStream("bank", {}).value();
  std::map<std::string, int64_t> seen;
  Follow(*early, seen);
  const std::string position = early->position();
  std::map<std::string, int64_t> resumed = seen;
  for (const uint64_t partition : {1, 2, 3}) {
    AddToAll(20);
    Split(partition);
  }
  AddToAll(20);
  Follow(*early, seen);
  Follow(*world_->administration().OpenStream("bank", {.position = position}).value(), resumed);
  std::map<std::string, int64_t> from_start;
  Follow(*world_->administration().OpenStream("bank", {}).value(), from_start);
  EXPECT_THAT(seen,
              testing::AllOf(testing::SizeIs(20), testing::Each(testing::Pair(testing::_, 5))));
  EXPECT_EQ(resumed, seen);
  EXPECT_EQ(from_start, seen);
  const std::string incomplete = early->position().substr(0, early->position().rfind(','));
  EXPECT_FALSE(world_->administration().OpenStream("bank", {.position = incomplete}).ok());
}

TEST_F(SplitsTest, AReaderLearnsOfRecordsThatWereTrimmedInAChild) {
  ClusterOptions options = ThingsOptions(/*clients=*/1);
  options.node.partition.stream_retention = seconds(30);
  Start(options);
  const auto reader = world_->administration().OpenStream("bank", {}).value();
  ASSERT_TRUE(reader->Read().ok());
  ASSERT_EQ(AskToSplit(1, /*token=*/1), absl::OkStatus());  // the upper child gets every item
  simulation_.RunFor(seconds(3));
  AddToAll(1);
  simulation_.RunFor(seconds(60));
  EXPECT_EQ(KindOf(reader->Read().status()), ErrorKind::kTrimmed);
}

TEST_F(SplitsTest, AShardThatAPartitionDoesNotKnowIsEmptyAndHasEnded) {
  Start();
  AddToAll(1);
  data::v1::Request read = client_->ShardReads(table_).front();
  read.mutable_read_changes()->set_shard(9);
  const data::v1::Changes changes = client_->Execute(read).changes();
  EXPECT_EQ(changes.records_size(), 0);
  EXPECT_TRUE(changes.split());
}

TEST_F(SplitsTest, APartitionSplitsAboveItsSizeUntilThePartsAreBelowIt) {
  ClusterOptions options = ThingsOptions(/*clients=*/1);
  options.balancer.splits.bytes = 1 << 20;
  Start(options);
  for (int i = 0; i < 300; ++i) PutThing(absl::StrCat(i), 10'000);
  simulation_.RunFor(seconds(30));
  EXPECT_THAT(world_->Partitions(),
              testing::SizeIs(testing::AllOf(testing::Ge(3), testing::Le(6))));
  EXPECT_EQ(CountItems("things"), 300U);
}

TEST_F(SplitsTest, LoadSplitsAPartitionUnlessOneKeyHasAllOfIt) {
  ClusterOptions options = ThingsOptions(/*clients=*/1);
  options.balancer.splits.load = 100;
  options.balancer.splits.load_for = seconds(4);
  Start(options);
  const auto read_for = [this](Duration span, uint64_t keys) {
    for (const Duration end = simulation_.now() + span; simulation_.now() < end;) {
      const std::string id = absl::StrCat(simulation_.random().Below(keys));
      ASSERT_EQ(client_->Execute(GetById("bank", id)).message(), "");
    }
  };
  read_for(seconds(20), 1);
  EXPECT_EQ(world_->Partitions().size(), 1U);
  read_for(seconds(20), 1000);
  EXPECT_GT(world_->Partitions().size(), 1U);
}

// Each split adds files to level 0 that both children inherit.
TEST_F(SplitsTest, SplitsInQuickSuccessionWaitForCompactionsInsteadOfStoppingWrites) {
  Start();
  for (const HostId host : world_->Hosts(MachineKind::kNode))
    world_->machine(host).threads->Slow("compact", seconds(20));
  Duration slowest(0);
  for (int i = 0; world_->Partitions().size() < 12 && i < 100'000; ++i) {
    if (i % 20 == 0) AskToSplit(world_->Partitions().rbegin()->first).IgnoreError();
    const Duration began = simulation_.now();
    PutThing(absl::StrCat(i), 100);
    slowest = std::max(slowest, simulation_.now() - began);
    simulation_.RunFor(std::chrono::milliseconds(20));
  }
  EXPECT_GE(world_->Partitions().size(), 12U);
  EXPECT_LT(slowest / std::chrono::milliseconds(1), 1000);
}

TEST_F(SplitsTest, RefusalsNameTheirCause) {
  Start();
  EXPECT_THAT(AskToSplit(9).message(), testing::HasSubstr("no partition 9"));
  Split(1);
  EXPECT_THAT(AskToSplit(2, UINT64_MAX).message(), testing::HasSubstr("at most 7fffffffffffffff"));
  world_->Kill(kNodeHosts + 1);
  simulation_.RunFor(seconds(3));
  EXPECT_THAT(AskToSplit(2).message(), testing::HasSubstr("is not healthy"));
}

// Each client writes once under a session of its own and never closes it, like a killed one.
TEST_F(SplitsTest, FiveHundredNewClientsASecondKeepWritingForAnHour) {
#ifdef __SANITIZE_ADDRESS__
  constexpr uint64_t kClients = uint64_t{500} * 180;
#else
  constexpr uint64_t kClients = uint64_t{500} * 3600;
#endif
  ClusterOptions options = ThingsOptions(/*clients=*/1);
  options.nodes = options.nodes_max = options.replicas = 1;
  options.node.memtable_bytes = 16 << 20;
  Start(options);
  data::v1::Request write = AddById("things", "counter", "n", 1);
  write.mutable_session()->set_sequence(1);
  uint64_t written = 0;
  for (uint64_t client = 1; client <= kClients; ++client) {
    write.mutable_session()->set_session(client);
    client_->Send(write, [&written](const data::v1::Response& response) {
      written += response.error() == data::v1::ERROR_NONE ? 1 : 0;
    });
    if (client % 50 == 0) simulation_.RunFor(std::chrono::milliseconds(100));
  }
  simulation_.RunFor(seconds(1));
  EXPECT_EQ(written, kClients);
  // This session has long left memory, and its record still prevents a second increment.
  write.mutable_session()->set_session(kClients - 60'000);
  EXPECT_EQ(client_->Execute(write).message(), "");
  EXPECT_EQ(NumberIn(client_->Execute(GetById("things", "counter")).item(), "n"), kClients);
  const Partition& partition = *world_->machine(kNodeHosts + 1).node->registry().Open(1);
  EXPECT_LE(partition.sessions(), 500U * (kSessionLifetime / seconds(1) + 10));
}

}  // namespace
}  // namespace ringleader::simulation

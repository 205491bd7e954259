// Protects the pace of trimming, expiry and backfills while requests wait for the appliers.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>

#include "common/base/logging.h"
#include "tests/simulation/cluster/native_requests.h"
#include "tests/unit/cluster/things_table.h"

namespace ringleader::simulation {
namespace {

class BackgroundPaceTest : public testing::Test {
 protected:
  static constexpr int kRetentionSeconds = 30;

  // Every request counts as delayed, so background work yields while a client is active.
  void Start(uint64_t bytes_per_second, uint64_t step_bytes) {
    SetLogLevel(LogLevel::kOff);
    ClusterOptions options = ThingsOptions(/*clients=*/1);
    options.coordinators = 1;
    options.node.table_queues.delay_target = Duration(-1);
    options.node.walk_bytes_per_second = bytes_per_second;
    options.node.partition.walk_step_bytes = step_bytes;
    options.node.partition.stream_retention = std::chrono::seconds(kRetentionSeconds);
    options.node.partition.before_apply = [this](replication::GroupId, auto entries) {
      if (!entries.empty()) last_entry_ = std::max(last_entry_, entries.back().index);
    };
    world_.emplace(simulation_, options);
    CreateWithThings(simulation_, *world_);
    client_.emplace(*world_);
    events_ = client_->CreateTable("events", coordinator::v1::STREAM_VIEW_NEW_IMAGE).value();
  }
  void PutKilobytes(const char* table, int count) {
    for (; count > 0; --count) {
      const std::string item =
          absl::StrCat(R"({"id":")", ++puts_, R"(","text":")", std::string(1000, 'x'), "\"}");
      ASSERT_EQ(client_->Execute(PutJson(table, item)).error(), data::v1::ERROR_NONE);
    }
  }
  void ReadFor(int span_s) {
    const Duration end = simulation_.now() + std::chrono::seconds(span_s);
    while (simulation_.now() < end) {
      ASSERT_EQ(client_->Execute(GetById("things", "1")).error(), data::v1::ERROR_NONE);
      simulation_.RunFor(std::chrono::milliseconds(50));
    }
  }
  int CountRecords() {
    data::v1::Request read = client_->ShardReads(events_).front();
    int count = 0;
    for (;;) {
      const data::v1::Changes page = client_->Execute(read).changes();
      if (page.records().empty()) return count;
      count += page.records_size();
      read.mutable_read_changes()->set_start(data::v1::ReadChanges::START_AT);
      read.mutable_read_changes()->set_sequence(page.next());
    }
  }

  Simulation simulation_{7};
  replication::Index last_entry_ = 0;
  std::optional<ClusterWorld> world_;
  std::optional<NativeClient> client_;
  coordinator::v1::Table events_;
  int puts_ = 0;
};

// The floor is 4 KiB a second, so 200 records take about 50 s.
TEST_F(BackgroundPaceTest, RecordsThatFallDueTogetherAreTrimmedAtTheFloorBesideRequests) {
  Start(/*bytes_per_second=*/64 << 10, /*step_bytes=*/4 << 10);
  PutKilobytes("events", 200);
  ReadFor(kRetentionSeconds + 20);
  EXPECT_THAT(CountRecords(), testing::AllOf(testing::Gt(60), testing::Lt(160)));
  ReadFor(45);
  EXPECT_EQ(CountRecords(), 0);
}

TEST_F(BackgroundPaceTest, WithoutRequestsTheyAreTrimmedAtTheFullRate) {
  Start(/*bytes_per_second=*/64 << 10, /*step_bytes=*/4 << 10);
  PutKilobytes("events", 200);
  simulation_.RunFor(std::chrono::seconds(kRetentionSeconds + 15));
  EXPECT_EQ(CountRecords(), 0);
}

TEST_F(BackgroundPaceTest, TrimmingKeepsUpWithWritesFarAboveItsFloor) {
  constexpr int kPutsPerSecond = 20;
  Start(/*bytes_per_second=*/16 << 10, /*step_bytes=*/4 << 10);
  for (int i = 0; i < 3 * kRetentionSeconds * kPutsPerSecond; ++i) {
    PutKilobytes("events", 1);
    simulation_.RunFor(std::chrono::milliseconds(1000 / kPutsPerSecond));
  }
  EXPECT_LT(CountRecords(), (kRetentionSeconds + 10) * kPutsPerSecond);
}

// The floor is 1,000 items a second.
TEST_F(BackgroundPaceTest, ItemsThatExpireTogetherAreDeletedAtTheFloorBesideRequests) {
  constexpr int kItems = 8000;
  Start(/*bytes_per_second=*/16 << 20, /*step_bytes=*/256 << 10);
  CHECK_OK(world_->administration().CreateTableWithOptions("sessions", {.partition = {"id"}},
                                                           {.expiry_attribute = "until"}));
  const auto now_s = [this] {
    return world_->machine(kNodeHosts + 1).clock->WallMicros() / 1'000'000;
  };
  const int64_t until_s = now_s() + 60;
  for (int id = 0; id < kItems; ++id) {
    const std::string item = absl::StrCat(R"({"id":")", id, R"(","until":)", until_s, "}");
    ASSERT_EQ(client_->Execute(PutJson("sessions", item)).message(), "");
  }
  data::v1::Request scan;
  scan.set_table_name("sessions");
  scan.mutable_scan()->set_count_only(true);
  const auto count = [&] { return static_cast<int>(client_->Execute(scan).page().count()); };
  ASSERT_LT(now_s(), until_s - 2);
  while (count() == kItems && now_s() < until_s + 30) ReadFor(1);
  ReadFor(2);
  EXPECT_THAT(count(), testing::AllOf(testing::Gt(kItems / 2), testing::Lt(kItems - 1000)));
  ReadFor(10);
  EXPECT_EQ(count(), 0);
}

// Sixteen steps hold the items and their entries. Each needs an entry for its changes, their
// delivery and their removal.
TEST_F(BackgroundPaceTest, ABackfillThatYieldsStillTakesWholeSteps) {
  Start(/*bytes_per_second=*/1 << 20, /*step_bytes=*/64 << 10);
  PutKilobytes("things", 500);
  ReadFor(2);
  const replication::Index before = last_entry_;
  coordinator::v1::UpdateTableRequest update;
  update.set_name("things");
  coordinator::v1::Index& index = *update.add_create_indexes();
  index.set_name("by-id");
  index.set_global(true);
  index.add_partition_key()->set_name("id");
  client::Connection& connection = world_->administration();
  ASSERT_TRUE(connection.Administer<coordinator::v1::TableResponse>("UpdateTable", update).ok());
  const auto state = [&] { return connection.DescribeTable("things").value().indexes.at(0).state; };
  ReadFor(4);
  EXPECT_NE(state(), IndexState::kActive);
  ReadFor(20);
  EXPECT_EQ(state(), IndexState::kActive);
  EXPECT_LT(last_entry_ - before, 80U);
}

}  // namespace
}  // namespace ringleader::simulation

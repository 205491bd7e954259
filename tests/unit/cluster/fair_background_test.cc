// Protects the background work of one table or partition from the backlog of the others.
#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <vector>

#include "common/base/logging.h"
#include "tests/simulation/cluster/native_requests.h"
#include "tests/unit/cluster/things_table.h"

namespace ringleader::simulation {
namespace {

class FairBackgroundTest : public testing::Test {
 protected:
  static constexpr int kRetentionSeconds = 30;

  // One node leads all partitions. Every request counts as delayed, so its budgets stay at their
  // floors while a client is active.
  void Start(uint64_t bytes_per_second, uint64_t step_bytes) {
    SetLogLevel(LogLevel::kOff);
    ClusterOptions options = ThingsOptions(/*clients=*/1, /*partitions=*/4);
    options.coordinators = options.nodes = options.nodes_max = options.replicas = 1;
    options.node.table_queues.delay_target = Duration(-1);
    options.node.walk_bytes_per_second = bytes_per_second;
    options.node.partition.walk_step_bytes = step_bytes;
    options.node.partition.stream_retention = std::chrono::seconds(kRetentionSeconds);
    world_.emplace(simulation_, options);
    CreateWithThings(simulation_, *world_);
    client_.emplace(*world_);
  }
  int64_t NowSeconds() { return world_->machine(kNodeHosts + 1).clock->WallMicros() / 1'000'000; }
  void Put(const char* table, int count, const std::string& attribute) {
    for (int id = 0; id < count; ++id) {
      const std::string item = absl::StrCat(R"({"id":")", id, R"(",)", attribute, "}");
      ASSERT_EQ(client_->Execute(PutJson(table, item)).message(), "");
    }
  }
  void ReadUntil(int64_t time_s) {
    while (NowSeconds() < time_s) {
      ASSERT_EQ(client_->Execute(GetById("things", "1")).message(), "");
      simulation_.RunFor(std::chrono::milliseconds(50));
    }
  }
  int CountItems(const char* table) {
    int count = 0;
    data::v1::Request scan;
    scan.set_table_name(table);
    scan.mutable_scan()->set_count_only(true);
    do {
      const data::v1::Page page = client_->Execute(scan).page();
      count += static_cast<int>(page.count());
      scan.mutable_scan()->set_exclusive_start_key(page.last_evaluated_key());
    } while (!scan.scan().exclusive_start_key().empty());
    return count;
  }
  std::vector<int> CountRecordsByShard(const coordinator::v1::Table& table) {
    std::vector<int> counts;
    for (const data::v1::Request& read : client_->ShardReads(table))
      counts.push_back(client_->Execute(read).changes().records_size());
    return counts;
  }

  Simulation simulation_{7};
  std::optional<ClusterWorld> world_;
  std::optional<NativeClient> client_;
};

// The floor is 1,000 deletes a second, so the mass expiry takes 16 s.
TEST_F(FairBackgroundTest, AMassExpiryDoesNotDelayTheExpiryOfAnotherTable) {
  constexpr int kItems = 16'000;
  Start(/*bytes_per_second=*/16 << 20, /*step_bytes=*/256 << 10);
  for (const char* table : {"mass", "few"}) {
    CHECK_OK(world_->administration().CreateTableWithOptions(table, {.partition = {"id"}},
                                                             {.expiry_attribute = "until"}));
  }
  const int64_t until_s = NowSeconds() + 120;
  Put("mass", kItems, absl::StrCat(R"("until":)", until_s));
  Put("few", 40, absl::StrCat(R"("until":)", until_s + 3));
  ASSERT_LT(NowSeconds(), until_s - 10);
  while (CountItems("few") > 0 && NowSeconds() < until_s + 60) ReadUntil(NowSeconds() + 1);
  const int left = CountItems("mass");
  EXPECT_GT(left, kItems / 2) << "the small table waited for the large one";
  EXPECT_LT(left, kItems - 1000);
}

// The floor is 4 KiB a second, so about half of the 200 records are left after 25 s.
TEST_F(FairBackgroundTest, ThePartitionsOfANodeTrimTheirStreamsAtTheSamePace) {
  Start(/*bytes_per_second=*/64 << 10, /*step_bytes=*/4 << 10);
  const auto events =
      client_->CreateTable("events", coordinator::v1::STREAM_VIEW_NEW_IMAGE).value();
  Put("events", 200, absl::StrCat(R"("text":")", std::string(1000, 'x'), "\""));
  std::vector<int> trimmed = CountRecordsByShard(events);
  ASSERT_EQ(trimmed.size(), 4U);
  ReadUntil(NowSeconds() + kRetentionSeconds + 25);
  const std::vector<int> left = CountRecordsByShard(events);
  for (size_t i = 0; i < left.size(); ++i) trimmed[i] -= left[i];
  EXPECT_GT(std::ranges::min(trimmed), 10) << testing::PrintToString(trimmed);
  EXPECT_LT(std::ranges::max(trimmed) - std::ranges::min(trimmed), 8);
}

}  // namespace
}  // namespace ringleader::simulation

// Protects requests from the disk reads of others, and writes from being reordered by their own.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>

#include "common/base/logging.h"
#include "model/item_codec.h"
#include "tests/simulation/cluster/native_requests.h"
#include "tests/unit/cluster/things_table.h"

namespace ringleader::simulation {
namespace {

class ParkedRequestsTest : public testing::Test {
 protected:
  void SetUp() override {
    SetLogLevel(LogLevel::kOff);
    ClusterOptions options = ThingsOptions(/*clients=*/1);
    options.coordinators = 1;
    options.cache_bytes = {1 << 20};
    options.node.reads.modelled_wait = [this] { return std::chrono::milliseconds(wait_ms_); };
    world_.emplace(simulation_, options);
    CreateWithThings(simulation_, *world_);
    client_.emplace(*world_);
    client_->Execute(GetById("things", "1"));
  }
  // Sends a request whose read takes `wait_ms`, and lets it arrive.
  void Send(const std::string& name, int wait_ms, data::v1::Request request) {
    wait_ms_ = wait_ms;
    client_->Send(std::move(request), [this, name](const data::v1::Response& response) {
      if (response.error() == data::v1::ERROR_NONE) answered_.push_back(name);
    });
    simulation_.RunFor(std::chrono::milliseconds(50));
    wait_ms_ = 0;
  }
  int64_t NumberOf(absl::string_view id) {
    return NumberIn(client_->Execute(GetById("things", id)).item(), "n");
  }

  // Reads through the client's cache while every load takes `wait_ms`.
  absl::StatusOr<ReadResult> CachedGet(int wait_ms) {
    wait_ms_ = wait_ms;
    absl::StatusOr<ReadResult> result = world_->connection(0).Get("things", key_, {});
    wait_ms_ = 0;
    return result;
  }
  bool IsCached() { return world_->connection(0).GetFromMemory("things", key_, {}).has_value(); }
  // The first fill of a bucket gets no lease in any case.
  void OpenEra() {
    key_.Set("id", AttributeValue::String("a"));
    client_->Execute(AddById("things", "a", "n", 1));
    ASSERT_TRUE(CachedGet(0).ok());
    simulation_.RunFor(std::chrono::milliseconds(200));
    ASSERT_FALSE(IsCached());
  }

  Item key_;
  int wait_ms_ = 0;
  std::vector<std::string> answered_;
  Simulation simulation_{7};
  std::optional<ClusterWorld> world_;
  std::optional<NativeClient> client_;
};

TEST_F(ParkedRequestsTest, RequestsPassThoseThatWaitForTheDisk) {
  data::v1::Request scan;
  scan.set_table_name("things");
  scan.mutable_scan();
  Send("get", 900, GetById("things", "1"));
  Send("scan", 900, scan);
  Send("update", 900, AddById("things", "2", "n", 1));
  Send("transaction", 900, WriteTransaction({AddById("things", "3", "n", 1)}));
  Send("blind put", 900, PutJson("things", R"({"id": "4"})"));
  Send("cached update", 0, AddById("things", "5", "n", 1));
  Send("cached get", 0, GetById("things", "6"));
  simulation_.RunFor(std::chrono::seconds(1));
  EXPECT_THAT(answered_, testing::ElementsAre("blind put", "cached update", "cached get", "get",
                                              "scan", "update", "transaction"));
}

TEST_F(ParkedRequestsTest, WritesOfOneKeyKeepTheirOrder) {
  Send("first", 900, AddById("things", "a", "n", 1));
  Send("second", 0, PutJson("things", R"({"id": "a", "n": 10})"));
  Send("third", 100,
       WriteTransaction({AddById("things", "a", "n", 100), AddById("things", "b", "n", 100)}));
  Send("fourth", 0, PutJson("things", R"({"id": "b", "n": 1000})"));
  simulation_.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(NumberOf("a"), 110);
  EXPECT_EQ(NumberOf("b"), 1000);
}

TEST_F(ParkedRequestsTest, ALoadThatNeverEndsDoesNotHoldItsKey) {
  Send("first", 3'600'000, AddById("things", "a", "n", 1));
  Send("second", 0, AddById("things", "a", "n", 1));
  simulation_.RunFor(std::chrono::seconds(3));
  EXPECT_EQ(NumberOf("a"), 2);
}

TEST_F(ParkedRequestsTest, AColdItemGetsItsLeaseAfterTheLoad) {
  OpenEra();
  ASSERT_TRUE(CachedGet(20).ok());
  EXPECT_TRUE(IsCached());
}

TEST_F(ParkedRequestsTest, ALeaseAfterALoadHasTheWritesOfThatTime) {
  OpenEra();
  wait_ms_ = 80;
  world_->connection(0).GetAsync("things", key_, {}, [](const absl::StatusOr<ReadResult>&) {});
  simulation_.RunFor(std::chrono::milliseconds(10));
  Send("put", 0, PutJson("things", R"({"id": "a", "n": 7})"));
  ASSERT_THAT(answered_, testing::ElementsAre("put"));
  simulation_.RunFor(std::chrono::milliseconds(100));
  const auto hit = world_->connection(0).GetFromMemory("things", key_, {});
  ASSERT_TRUE(hit.has_value());
  EXPECT_EQ(NumberIn(model::EncodeItem(hit->item), "n"), 7);
}

// The client would otherwise wait for a second, and then end its session with all its leases.
TEST_F(ParkedRequestsTest, AFillDoesNotWaitForALoadThatNeverEnds) {
  OpenEra();
  bool is_read = false;
  wait_ms_ = 3'600'000;
  world_->connection(0).GetAsync(
      "things", key_, {}, [&](const absl::StatusOr<ReadResult>& read) { is_read = read.ok(); });
  simulation_.RunFor(std::chrono::milliseconds(50));
  wait_ms_ = 0;
  EXPECT_FALSE(is_read);
  simulation_.RunFor(std::chrono::milliseconds(400));
  EXPECT_TRUE(is_read);
}

}  // namespace
}  // namespace ringleader::simulation

// Protects transactions that are answered after one round of replication, and their recovery.
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "common/base/logging.h"
#include "tests/simulation/cluster/native_requests.h"
#include "tests/unit/cluster/things_table.h"

namespace ringleader::simulation {
namespace {

// The first item is at the home, and the second in a partition that another node leads.
class StagedTransactionsTest : public testing::Test {
 protected:
  static constexpr Duration kHop = std::chrono::milliseconds(20);

  StagedTransactionsTest() {
    SetLogLevel(LogLevel::kOff);
    CreateWithThings(simulation_, world_);
    client_.emplace(world_);
    CHECK_OK(client_->CreateTable("plain", coordinator::v1::STREAM_VIEW_NONE, /*has_index=*/false)
                 .status());
  }
  static ClusterOptions Options() {
    ClusterOptions options = ThingsOptions(/*clients=*/1, /*partitions=*/8);
    options.coordinators = 1;
    return options;
  }
  HostId LeaderOfItem(const std::string& id) {
    const client::ClusterMap& map = client_->map();
    const uint64_t table = map.FindTable("plain")->schema.id;
    return world_.LeaderOf(
        map.FindByToken(model::TokenOfKey(table, AttributeValue::String(id)))->id());
  }
  void ChooseItems() {
    simulation_.RunFor(std::chrono::seconds(8));
    first_ = absl::StrCat("item-", ++items_);
    for (int left = 1000; left > 0; --left) {
      second_ = absl::StrCat("item-", ++items_);
      if (LeaderOfItem(second_) != LeaderOfItem(first_)) return;
      if (left % 100 == 0) simulation_.RunFor(std::chrono::seconds(10));
    }
    FAIL() << "one node leads all partitions";
  }
  void DelayLinks() {
    for (const HostId from : world_.Hosts(MachineKind::kNode)) {
      for (const HostId to : world_.Hosts(MachineKind::kNode)) {
        if (from != to) world_.network().SlowLink(from, to, kHop);
      }
    }
  }
  data::v1::Request Transfer(const char* condition = "") {
    return WriteTransaction(
        {AddById("plain", first_, "n", 1), AddById("plain", second_, "n", 1, condition)});
  }
  int64_t Stored(const std::string& id) {
    const data::v1::Response read = client_->Execute(GetById("plain", id));
    EXPECT_EQ(read.message(), "");
    return NumberIn(read.item(), "n");
  }
  // Kills the home's leader at each moment of a transaction, which its router then repeats.
  void KillHomeThroughout(const char* condition, data::v1::Error outcome) {
    for (Duration after(0); after <= 9 * kHop; after += kHop / 2) {
      ChooseItems();
      ASSERT_EQ(client_->Execute(Transfer()).message(), "");
      DelayLinks();
      simulation_.RunFor(std::chrono::seconds(1));
      const HostId home = LeaderOfItem(first_);
      std::optional<data::v1::Response> response;
      client_->Send(Transfer(condition),
                    [&](data::v1::Response got) { response = std::move(got); });
      simulation_.RunFor(after);
      world_.Kill(home);
      world_.network().MendLinks();
      simulation_.RunFor(std::chrono::seconds(11));
      world_.Start(home);
      ASSERT_EQ(response.value().error(), outcome) << response->message();
      ASSERT_EQ(Stored(first_), outcome == data::v1::ERROR_NONE ? 2 : 1) << after.count();
      ASSERT_EQ(Stored(second_), Stored(first_)) << after.count();
    }
  }

  Simulation simulation_{36};
  ClusterWorld world_{simulation_, Options()};
  std::optional<NativeClient> client_;
  int items_ = 0;
  std::string first_;
  std::string second_;
};

// A PREPARE and its replication take two round trips, and a commit record would take a third.
TEST_F(StagedTransactionsTest, TheAnswerNeedsOneRoundOfReplicationAndIsVisibleAtOnce) {
  ChooseItems();
  ASSERT_EQ(client_->Execute(Transfer()).message(), "");
  DelayLinks();
  Duration shortest = Duration::max();
  for (int count = 2; count < 12; ++count) {
    simulation_.RunFor(std::chrono::milliseconds(1130));
    const Duration began = simulation_.now();
    ASSERT_EQ(client_->Execute(Transfer()).message(), "");
    shortest = std::min(shortest, simulation_.now() - began);
    ASSERT_EQ(Stored(second_), count);
  }
  EXPECT_GE(shortest, 4 * kHop);
  EXPECT_LT(shortest, 6 * kHop);
}

TEST_F(StagedTransactionsTest, ItAppliesOnceWheneverItsHomeDies) {
  KillHomeThroughout("", data::v1::ERROR_NONE);
}

TEST_F(StagedTransactionsTest, AFailedConditionChangesNothingWheneverItsHomeDies) {
  KillHomeThroughout("n > :n", data::v1::ERROR_TRANSACTION_CANCELED);
}

}  // namespace
}  // namespace ringleader::simulation

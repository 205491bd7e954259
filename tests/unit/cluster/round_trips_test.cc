// Counts round trips in virtual time, and protects the answer at a transaction's commit point.
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/simulation/cluster/native_requests.h"
#include "tests/unit/cluster/things_table.h"

namespace ringleader::simulation {
namespace {

class RoundTripsTest : public testing::Test {
 protected:
  static constexpr Duration kTrip = std::chrono::milliseconds(40);

  RoundTripsTest() {
    world_.network().SetFaults({.delay_min = kTrip / 2, .delay_max = kTrip / 2});
    CreateWithThings(simulation_, world_);
    CHECK_OK(NativeClient(world_)
                 .CreateTable("indexed", coordinator::v1::STREAM_VIEW_NEW_IMAGE)
                 .status());
    simulation_.RunFor(std::chrono::seconds(10));
  }
  void TearDown() override { EXPECT_EQ(world_.violation(), ""); }

  data::v1::Request FreshPut(absl::string_view table) {
    ++number_;
    return PutJson(table, absl::StrCat(R"({"id":")", number_, R"(","balance":)", number_, "}"));
  }
  data::v1::Request FreshTransaction() {
    const std::string token = absl::StrCat(number_);
    return WriteTransaction({FreshPut("things"), FreshPut("things"), FreshPut("things")}, token);
  }
  data::v1::Request CountAll() {
    return WriteTransaction({AddById("things", "a", "n", 1), AddById("things", "b", "n", 1),
                             AddById("things", "c", "n", 1), AddById("things", "d", "n", 1)},
                            absl::StrCat(++number_));
  }

  double MedianTrips(size_t clients, const std::function<data::v1::Request()>& next) {
    NativeClient client(world_);
    std::vector<Duration> times;
    for (size_t sent = 0; times.size() < 20 * clients; simulation_.RunFor(kTrip / 23)) {
      if (sent == 20 * clients || sent - times.size() == clients) continue;
      ++sent;
      client.Send(next(), [&, began = simulation_.now()](const data::v1::Response& response) {
        EXPECT_EQ(response.error(), data::v1::ERROR_NONE) << response.message();
        times.push_back(simulation_.now() - began);
      });
    }
    std::ranges::sort(times);
    return std::chrono::duration<double>(times[times.size() / 2]) / kTrip;
  }

  // Stops the requests between partitions on different nodes, but not replication.
  void CutSteps() {
    for (const HostId from : world_.Hosts(MachineKind::kNode)) {
      for (const HostId to : world_.Hosts(MachineKind::kNode))
        world_.network().Cut(from, to, "/ringleader.data.");
    }
  }

  Simulation simulation_{1};
  ClusterWorld world_{simulation_, ThingsOptions(1, 4)};
  int number_ = 0;
};

TEST_F(RoundTripsTest, ALoneRequestTakesTheTripsOfItsProtocol) {
  EXPECT_NEAR(MedianTrips(1, [] { return GetById("things", "a"); }), 1, 0.2);
  EXPECT_NEAR(MedianTrips(1,
                          [] {
                            return ReadTransactionOf("things", {"a", "b", "c", "d"});
                          }),
              2, 0.2);
  EXPECT_NEAR(MedianTrips(1, [this] { return FreshPut("things"); }), 2, 0.2);
  EXPECT_NEAR(MedianTrips(1, [this] { return FreshTransaction(); }), 3, 0.3);
  EXPECT_NEAR(MedianTrips(1, [this] { return CountAll(); }), 3, 0.3);
  EXPECT_NEAR(MedianTrips(1, [this] { return FreshPut("indexed"); }), 4, 0.3);
}

TEST_F(RoundTripsTest, ABusyPartitionDoesNotWaitForItsPreviousEntry) {
  EXPECT_LT(MedianTrips(32, [this] { return FreshPut("things"); }), 2.25);
  EXPECT_LT(MedianTrips(16, [this] { return FreshTransaction(); }), 4.5);
  EXPECT_LT(MedianTrips(32, [this] { return FreshPut("indexed"); }), 4.5);
}

// The cut lets the prepare steps pass, and stops the commits. The next transaction has one item, so
// it reaches the lock directly from the client.
TEST_F(RoundTripsTest, TheLocksOfAnAcknowledgedTransactionCancelNothing) {
  NativeClient client(world_);
  MedianTrips(1, [this] { return CountAll(); });
  int answers = 0;
  const auto expect_success = [&](const data::v1::Response& response) {
    EXPECT_EQ(response.error(), data::v1::ERROR_NONE) << response.message();
    ++answers;
  };
  client.Send(CountAll(), expect_success);
  simulation_.RunFor(3 * kTrip);
  CutSteps();
  simulation_.RunFor(2 * kTrip);
  EXPECT_EQ(answers, 1);
  for (const char* id : {"a", "b", "c", "d"})
    client.Send(WriteTransaction({AddById("things", id, "n", 1)}), expect_success);
  simulation_.RunFor(std::chrono::milliseconds(1500));
  EXPECT_LT(answers, 5);
  world_.network().MendLinks();
  simulation_.RunFor(std::chrono::seconds(10));
  EXPECT_EQ(answers, 5);
  for (const char* id : {"a", "b", "c", "d"})
    EXPECT_EQ(NumberIn(client.Execute(GetById("things", id)).item(), "n"), 22);
}

// Only the home gets its prepare step, so it keeps its own lock while it waits for the others.
TEST_F(RoundTripsTest, TheLockOfAnUndecidedTransactionCancelsAnother) {
  NativeClient client(world_);
  data::v1::Request stuck = CountAll();
  stuck.mutable_transact_write()->clear_request_token();
  CutSteps();
  client.Send(stuck, [](const data::v1::Response&) {});
  simulation_.RunFor(4 * kTrip);
  const data::v1::Response refused =
      client.Execute(WriteTransaction({AddById("things", "a", "n", 1)}));
  ASSERT_EQ(refused.error(), data::v1::ERROR_TRANSACTION_CANCELED);
  EXPECT_EQ(refused.results(0).error(), data::v1::ERROR_TRANSACTION_CONFLICT);
}

TEST_F(RoundTripsTest, ALoneClientIsNeverCanceledDuringElections) {
  NativeClient client(world_);
  Random random(7);
  for (int round = 1; round <= 60; ++round) {
    const data::v1::Request transaction = CountAll();
    ASSERT_TRUE(AwaitSuccess(simulation_, std::chrono::minutes(1), [&] {
                  const data::v1::Error error = client.Execute(transaction).error();
                  EXPECT_NE(error, data::v1::ERROR_TRANSACTION_CANCELED) << round;
                  return error == data::v1::ERROR_NONE ? absl::OkStatus()
                                                       : absl::UnavailableError("");
                }).ok());
    const HostId host = world_.Hosts(MachineKind::kNode)[random.Below(3)];
    if (round % 4 != 1 || !world_.machine(host).up()) continue;
    world_.Kill(host);
    world_.StartLater(host, std::chrono::seconds(1));
  }
  EXPECT_EQ(NumberIn(client.Execute(GetById("things", "a")).item(), "n"), 60);
}

}  // namespace

}  // namespace ringleader::simulation

// Protects a cluster beyond its capacity. A request costs a modelled 5 ms, so the one partition
// evaluates 200 a second.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <optional>

#include "client/routing/router.h"
#include "common/base/logging.h"
#include "tests/simulation/cluster/native_requests.h"
#include "tests/unit/cluster/things_table.h"

namespace ringleader::simulation {
namespace {

class OverloadTest : public testing::TestWithParam<RoutePolicy> {
 protected:
  static constexpr int kCapacity = 200;
  struct Tally {
    int succeeded = 0;
    int throttled = 0;
    Duration slowest{0};
  };

  void Start(FairQueueOptions queue = {}) {
    SetLogLevel(LogLevel::kOff);
    ClusterOptions options = ThingsOptions(/*clients=*/1);
    options.coordinators = 1;
    options.routes = {GetParam()};
    options.door_cache_bytes = 0;
    queue.modelled_cost = Duration(std::chrono::seconds(1)) / kCapacity;
    options.node.table_queues.fair = queue;
    world_.emplace(simulation_, options);
    CreateWithThings(simulation_, *world_);
    CHECK_OK(world_->administration().CreateTable("light", {.partition = {"id"}}));
    world_->connection(0).RunAndWait([this](client::RequestSender& router) { router_ = &router; });
  }
  // Schedules an open loop. The tally fills while the simulation runs.
  const Tally& Offer(data::v1::Request request, int rate, int span_s, uint32_t timeout_ms = 1000) {
    request.set_timeout_ms(timeout_ms);
    Tally& tally = tallies_.emplace_back();
    for (int i = 0; i < rate * span_s; ++i) {
      simulation_.At(Duration(std::chrono::seconds(i)) / rate, [this, request, &tally] {
        router_->Execute(request, [this, &tally, sent = simulation_.now()](const auto& response) {
          tally.succeeded += response.error() == data::v1::ERROR_NONE;
          tally.throttled += response.error() == data::v1::ERROR_RESOURCE_EXHAUSTED;
          tally.slowest = std::max(tally.slowest, simulation_.now() - sent);
        });
      });
    }
    return tally;
  }
  void RunSeconds(int span_s) { simulation_.RunFor(std::chrono::seconds(span_s)); }
  coordinator::v1::StatusResponse Status() {
    return world_->administration()
        .Administer<coordinator::v1::StatusResponse>("Status", coordinator::v1::StatusRequest())
        .value();
  }

  Simulation simulation_{7};
  std::deque<Tally> tallies_;
  std::optional<ClusterWorld> world_;
  client::RequestSender* router_ = nullptr;
};

TEST_P(OverloadTest, GoodputStaysDuringASpikeAndLatencyReturnsAfterIt) {
  Start();
  for (const int times : {2, 5}) {
    const Tally& spike = Offer(GetById("things", "1"), times * kCapacity, 10);
    RunSeconds(10);
    Offer(GetById("things", "1"), kCapacity * 6 / 10, 3);
    RunSeconds(3);
    const Tally& after = Offer(GetById("things", "1"), kCapacity * 6 / 10, 5);
    RunSeconds(6);
    EXPECT_GT(spike.succeeded, 9 * kCapacity);
    EXPECT_GT(spike.succeeded + spike.throttled, 9 * times * kCapacity);
    EXPECT_EQ(after.succeeded, 3 * kCapacity);
    EXPECT_LT(after.slowest, std::chrono::milliseconds(50));
  }
}

// The node refuses nothing here, so its queue grows to 5 s, beyond the time of an attempt.
TEST_P(OverloadTest, RequestsAtABusyPartitionAreNotSentAgain) {
  Start({.lane = {.kept_min = SIZE_MAX}});
  const Tally& spike = Offer(GetById("things", "1"), 2 * kCapacity, 5, /*timeout_ms=*/10'000);
  RunSeconds(11);
  EXPECT_EQ(spike.succeeded, 10 * kCapacity);
  EXPECT_GT(spike.slowest, std::chrono::seconds(4));
  EXPECT_EQ(static_cast<client::Router*>(router_)->counts().retries, 0U);
}

TEST_P(OverloadTest, OtherTablesAndKindsStayFastAndTheStatusNamesTheCause) {
  Start();
  data::v1::Request scan;
  scan.set_table_name("things");
  scan.mutable_scan();
  Offer(scan, 3 * kCapacity, 10);
  const std::vector<const Tally*> others = {&Offer(GetById("light", "1"), 10, 10),
                                            &Offer(GetById("things", "1"), 10, 10),
                                            &Offer(AddById("things", "1", "n", 1), 10, 10)};
  RunSeconds(9);
  const auto names_cause =
      testing::Contains(testing::HasSubstr("things causes an overload at node"));
  EXPECT_THAT(Status().warnings(), names_cause);
  EXPECT_THAT(Status().alarms(), testing::IsEmpty());
  RunSeconds(15);
  EXPECT_THAT(Status().warnings(), testing::Not(names_cause));
  for (const Tally* tally : others) {
    EXPECT_EQ(tally->succeeded, 100);
    EXPECT_LT(tally->slowest, std::chrono::milliseconds(100));
  }
}

TEST_P(OverloadTest, RefusedWritesAreNotAppliedAndResentOnesOnceWhileNodesDie) {
  Start();
  // Each write adds its own number to its own item, so a second application shows as a double.
  std::map<int64_t, data::v1::Error> outcomes;
  for (int i = 0; i < 40 * kCapacity; ++i) {
    simulation_.At(Duration(std::chrono::seconds(i)) / (2 * kCapacity), [&, odd = 2 * i + 1] {
      data::v1::Request add = AddById("things", std::to_string(odd), "n", odd);
      add.set_timeout_ms(3000);
      router_->Execute(add, [&, odd](const auto& response) { outcomes[odd] = response.error(); });
    });
  }
  for (const HostId node : world_->Hosts(MachineKind::kNode)) {
    RunSeconds(6);
    world_->Kill(node);
    world_->StartLater(node, std::chrono::seconds(2));
  }
  RunSeconds(20);
  data::v1::Request scan;
  scan.set_table_name("things");
  scan.mutable_scan();
  const data::v1::Page page = NativeClient(*world_).Execute(scan).page();
  EXPECT_GT(page.items_size(), 10 * kCapacity);
  for (const std::string& item : page.items()) {
    const auto outcome = outcomes.extract(NumberIn(item, "n"));
    ASSERT_FALSE(outcome.empty()) << "a write was applied again";
    ASSERT_THAT(outcome.mapped(),
                testing::AnyOf(data::v1::ERROR_NONE, data::v1::ERROR_UNKNOWN_OUTCOME));
  }
  std::map<data::v1::Error, int> unapplied;
  for (const auto& [number, error] : outcomes) ++unapplied[error];
  EXPECT_EQ(unapplied[data::v1::ERROR_NONE], 0);
  EXPECT_GT(unapplied[data::v1::ERROR_RESOURCE_EXHAUSTED], 5 * kCapacity);
}

INSTANTIATE_TEST_SUITE_P(Routes, OverloadTest,
                         testing::Values(RoutePolicy::kDirect, RoutePolicy::kCoordinators));

}  // namespace
}  // namespace ringleader::simulation

// Protects the behaviour of triggers that takes minutes: gaps, alarms and idleness.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "common/base/logging.h"
#include "model/item_codec.h"
#include "tests/simulation/cluster/native_requests.h"
#include "tests/unit/simulation/things_table.h"

namespace ringleader::simulation {
namespace {

class CountingTarget : public triggers::TriggerTargets {
 public:
  absl::StatusOr<std::string> UrlOf(
      const coordinator::v1::TriggerDefinition& trigger) const override {
    return trigger.url();
  }
  void Call(const coordinator::v1::TriggerDefinition& /*trigger*/, std::string /*event*/,
            Done done) override {
    ++calls;
    done("");
  }

  int calls = 0;
};

class SimulatedTriggerTest : public testing::Test {
 protected:
  SimulatedTriggerTest() {
    SetLogLevel(LogLevel::kOff);
    CreateWithThings(simulation_, world_);
    CHECK(client().CreateTable("bank", coordinator::v1::STREAM_VIEW_NEW_IMAGE).ok());
    CHECK(client().CreateTable("dead", coordinator::v1::STREAM_VIEW_NONE).ok());
    Call("CreateTrigger");
  }

  ClusterOptions Options() const {
    ClusterOptions options = ThingsOptions(/*clients=*/1, /*partitions=*/1);
    options.coordinators = 1;
    options.node.partition.stream_retention = std::chrono::minutes(1);
    options.jobs = backup::JobLimits();
    options.trigger_targets = target_;
    return options;
  }
  NativeClient client() { return NativeClient(world_); }
  void Write() {
    ASSERT_EQ(client().Execute(AddById("bank", "a", "n", 1)).error(), data::v1::ERROR_NONE);
  }
  coordinator::v1::TriggerInfo Call(absl::string_view method) {
    coordinator::v1::TriggerRequest request;
    request.mutable_trigger()->set_name("audit");
    request.mutable_trigger()->set_table("bank");
    request.mutable_trigger()->set_url("simulated");
    request.mutable_trigger()->set_dead_letter_table("dead");
    return world_.administration()
        .Administer<coordinator::v1::TriggerResponse>(
            absl::StrCat("/ringleader.coordinator.v1.Triggers/", method), request)
        .value()
        .triggers(0);
  }

  const std::shared_ptr<CountingTarget> target_ = std::make_shared<CountingTarget>();
  Simulation simulation_{1};
  ClusterWorld world_{simulation_, Options()};
};

TEST_F(SimulatedTriggerTest, AnIdleTriggerIsHealthyAndCallsWithoutWaitingForAPoll) {
  for (int writes = 1; writes <= 8; ++writes) {
    simulation_.RunFor(std::chrono::milliseconds(20'130));
    Write();
    simulation_.RunFor(std::chrono::milliseconds(30));
    ASSERT_EQ(target_->calls, writes);
  }
  simulation_.RunFor(std::chrono::minutes(2));
  const coordinator::v1::TriggerInfo info = Call("GetTrigger");
  EXPECT_EQ(info.alarm(), "");
  EXPECT_EQ(info.lag_ms(), 0);
}

TEST_F(SimulatedTriggerTest, AnIdleTriggerRaisesAnAlarmWhenItsNodesAreGone) {
  simulation_.RunFor(std::chrono::seconds(5));
  for (const HostId node : world_.Hosts(MachineKind::kNode)) world_.Kill(node);
  simulation_.RunFor(std::chrono::seconds(70));
  const coordinator::v1::TriggerInfo info = Call("GetTrigger");
  EXPECT_THAT(info.alarm(), testing::HasSubstr("not advancing"));
  EXPECT_GT(info.lag_ms(), 60'000);
}

TEST_F(SimulatedTriggerTest, ExpiredRecordsAreAGapInTheDeadLetterTable) {
  Call("PauseTrigger");
  Write();
  simulation_.RunFor(std::chrono::seconds(80));
  Write();
  Call("ResumeTrigger");
  simulation_.RunFor(std::chrono::seconds(2));
  const coordinator::v1::TriggerInfo info = Call("GetTrigger");
  EXPECT_EQ(info.progress().gaps(), 1);
  EXPECT_EQ(info.progress().delivered(), 1);
  EXPECT_THAT(info.alarm(), testing::HasSubstr("records were not delivered"));
  data::v1::Request scan;
  scan.set_table_name("dead");
  scan.mutable_scan();
  const data::v1::Response letters = client().Execute(scan);
  ASSERT_EQ(letters.page().items_size(), 1);
  EXPECT_THAT(model::DecodeItem(letters.page().items(0)).value().Find("id")->string(),
              testing::EndsWith("/gap"));
}

}  // namespace
}  // namespace ringleader::simulation

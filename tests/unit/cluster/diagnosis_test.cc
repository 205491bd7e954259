// Protects the probes of links and the data of `ringctl top` and `slow`, in virtual time.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_join.h"
#include "client/serving/activity/activity.h"
#include "common/base/logging.h"
#include "common/net/coordinator_calls.h"
#include "tests/unit/cluster/things_table.h"

namespace ringleader::simulation {
namespace {

using std::chrono::seconds;
namespace meta = ::ringleader::coordinator::v1;

meta::InspectRequest TopAndSlow() {
  meta::InspectRequest request;
  request.set_top(true);
  request.set_slow(true);
  return request;
}

class DiagnosisTest : public ::testing::TestWithParam<uint64_t> {
 protected:
  DiagnosisTest() {
    SetLogLevel(LogLevel::kOff);
    CreateWithThings(simulation_, world_);
    simulation_.RunFor(seconds(15));
  }

  static ClusterOptions Options() {
    ClusterOptions options = ThingsOptions(/*clients=*/2);
    options.routes = {RoutePolicy::kDirect, RoutePolicy::kCoordinators};  // of clients 1 and 0
    options.node.probes_links = true;
    return options;
  }
  meta::StatusResponse Status() {
    return world_.administration()
        .Administer<meta::StatusResponse>("Status", meta::StatusRequest())
        .value();
  }
  std::string AlarmsDuring(int whole_seconds) {
    std::string alarms;
    for (int look = 0; look < 5 * whole_seconds; ++look) {
      simulation_.RunFor(std::chrono::milliseconds(200));
      alarms += absl::StrJoin(Status().alarms(), " ");
    }
    return alarms;
  }

  Simulation simulation_{GetParam()};
  ClusterWorld world_{simulation_, Options()};
};

// No message of Raft uses this link until the leader fails, and then the partition would stall.
TEST_P(DiagnosisTest, ABrokenLinkBetweenFollowersIsNamed) {
  std::vector<HostId> followers = world_.Hosts(MachineKind::kNode);
  std::erase(followers, world_.LeaderOf(1));
  ASSERT_EQ(Status().tolerance().nodes(), 1U);
  world_.network().Block(followers[0], followers[1]);
  // The probes of both ends fail, so the order of their registration decides which is named.
  const auto names = [&](HostId end) {
    return testing::HasSubstr(world_.machine(end).address + " is running, but cannot be reached");
  };
  EXPECT_THAT(AlarmsDuring(15), testing::AnyOf(names(followers[0]), names(followers[1])));
  EXPECT_EQ(Status().tolerance().nodes(), 0U);
  world_.network().UnblockAll();
  simulation_.RunFor(seconds(5));
  EXPECT_EQ(AlarmsDuring(1), "");
}

TEST_P(DiagnosisTest, RestartsAndPausesAreNoBrokenLinks) {
  const HostId host = world_.LeaderOf(1);
  std::string alarms;
  for (const int away_s : {2, 6, 9, 14}) {
    world_.Pause(host);
    alarms += AlarmsDuring(away_s);
    world_.Resume(host);
    alarms += AlarmsDuring(15);
    world_.Kill(host);
    alarms += AlarmsDuring(away_s);
    world_.Start(host);
    alarms += AlarmsDuring(15);
  }
  EXPECT_EQ(alarms.find("cannot be reached"), std::string::npos);
}

TEST_P(DiagnosisTest, EachRequestIsListedOnceWhereItEnters) {
  for (const HostId host : world_.Hosts(MachineKind::kNode))
    world_.SlowDisk(host, std::chrono::milliseconds(300));
  for (const int number : {0, 1}) {
    Item item;
    item.Set("id", AttributeValue::String(absl::StrCat("key-", number)));
    ASSERT_TRUE(world_.connection(number).Put("things", item).ok());
  }
  const meta::ActivityReport report =
      world_.administration()
          .Administer<meta::InspectResponse>(kInspectMethod, TopAndSlow())
          .value()
          .activity();
  EXPECT_EQ(report.keys_size(), 2);
  std::vector<std::string> listed;
  for (const meta::SlowRequest& slow : report.slow())
    listed.push_back(slow.timing().subject().key() + " " + slow.process());
  EXPECT_THAT(listed, testing::UnorderedElementsAre(testing::StartsWith("key-1 node"),
                                                    testing::StartsWith("key-0 coordinator")));
}

INSTANTIATE_TEST_SUITE_P(Seeds, DiagnosisTest, ::testing::Range<uint64_t>(1, 3));

TEST(ActivityTest, FindsAPeriodicKeyAmongAMillionAndForgetsIt) {
  Simulation simulation(1);
  SimulatedClock clock(simulation, 1);
  serving::Activity activity(clock);
  for (int i = 0; i < 1'000'000; ++i) {
    if (const uint64_t weight = activity.Sample())
      activity.Count(serving::Subjects::OfRedisKey(0, i % 16 == 5 ? "hot" : absl::StrCat(i)),
                     {.reads = weight});
  }
  clock.JumpBoth(seconds(10));
  const meta::ActivityReport report = activity.Report(TopAndSlow());
  EXPECT_NEAR(report.tables(0).reads(), 100'000, 5000);
  EXPECT_EQ(report.keys(0).subject().key(), "hot");
  EXPECT_NEAR(report.keys(0).reads(), 6250, 1000);
  clock.JumpBoth(serving::Activity::kTopKept);
  EXPECT_TRUE(activity.Report(TopAndSlow()).keys().empty());
}

TEST(ActivityTest, ALongKeyIsCutBetweenCharacters) {
  std::string kept;
  while (kept.size() + 3 <= serving::Subjects::kKeyBytesMax) kept += "日";
  const data::v1::Subject subject = serving::Subjects::OfRedisKey(0, kept + "日本");
  EXPECT_EQ(subject.key(), kept);
  EXPECT_TRUE(subject.key_is_partial());
}

TEST(ActivityTest, MemoryIsBoundedAndTheWorstStay) {
  Simulation simulation(1);
  SimulatedClock clock(simulation, 1);
  serving::Activity activity(clock);
  serving::TopSketch sketch;
  const data::v1::Subject refused = serving::Subjects::OfRedisKey(0, "refused");
  sketch.Add(refused, {.throttled = 1});
  activity.AddSlow(seconds(9), {});
  for (int i = 0; i < 5000; ++i) {
    sketch.Add(serving::Subjects::OfRedisKey(0, absl::StrCat(i)), {.reads = 5});
    activity.AddSlow(seconds(1), {});
  }
  EXPECT_LE(sketch.entries().size(), serving::TopSketch::kEntriesMax);
  EXPECT_TRUE(sketch.entries().contains(refused.SerializeAsString()));
  const meta::ActivityReport report = activity.Report(TopAndSlow());
  EXPECT_EQ(static_cast<size_t>(report.slow_size()), serving::Activity::kSlowPerPeriod);
  EXPECT_EQ(report.slow(0).duration_us(), 9'000'000U);
  clock.JumpBoth(serving::Activity::kSlowKept);
  EXPECT_TRUE(activity.Report(TopAndSlow()).slow().empty());
}

}  // namespace

}  // namespace ringleader::simulation

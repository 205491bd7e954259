// Protects the console's charts from counts that are lost, doubled or shown before they are
// complete.
#include "coordinator/health/traffic_history.h"

#include <vector>

#include "common/metrics/counters.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace ringleader::coordinator {
namespace {

using ::testing::DoubleEq;
using ::testing::Each;
using ::testing::ElementsAre;

class TrafficHistoryTest : public ::testing::Test {
 protected:
  static Instant At(int second) {
    return {std::chrono::seconds(second), std::chrono::seconds(second)};
  }

  void Report(uint64_t incarnation, int second, double requests) {
    v1::TrafficRequest report;
    report.set_incarnation(incarnation);
    report.mutable_counts()->mutable_requests_within()->Resize(
        static_cast<int>(LatencyBounds().size() + 1), requests);
    history_.Take(report, At(second), [] { return v1::Load(); });
  }

  std::vector<double> Requests(int second) const {
    std::vector<double> requests;
    const v1::TrafficResponse response = history_.Describe(At(second));
    for (const auto& each : response.intervals())
      requests.push_back(*each.counts().requests_within().rbegin());
    return requests;
  }

  TrafficHistory history_;
};

TEST_F(TrafficHistoryTest, SumsProcessesDespiteLostRepeatedAndLateReports) {
  for (int second = 0; second <= 24; second += 2) {
    Report(1, second, 1000 + 10 * second);
    Report(1, second, 1000 + 10 * second);
    if (second % 6 == 0) Report(2, second, second);
    if (second == 14) Report(2, second, 6);
  }
  EXPECT_THAT(Requests(24), ElementsAre(DoubleEq(55), DoubleEq(55), DoubleEq(55)));
}

TEST_F(TrafficHistoryTest, KeepsTheCountsOfNodesApartFromThoseOfGateways) {
  for (int second = 0; second <= 14; second += 2) {
    Report(1, second, second);
    v1::TrafficRequest report;
    report.set_incarnation(2);
    report.mutable_counts()->mutable_node_requests_within()->Resize(
        static_cast<int>(LatencyBounds().size() + 1), 10 * second);
    report.mutable_counts()->set_application_hits(100 * second);
    history_.Take(report, At(second), [] { return v1::Load(); });
  }
  const v1::TrafficCounts counts = history_.Describe(At(14)).intervals(0).counts();
  EXPECT_DOUBLE_EQ(counts.requests_within(0), 5);
  EXPECT_DOUBLE_EQ(counts.node_requests_within(0), 50);
  EXPECT_DOUBLE_EQ(counts.application_hits(), 500);
}

TEST_F(TrafficHistoryTest, LeavesOutTheIntervalsAroundAPause) {
  for (int second = 0; second <= 96; second += 2) {
    if (second <= 22 || second >= 74) Report(1, second, 10 * second);
  }
  EXPECT_EQ(Requests(96).size(), 4);  // those that start at 5, 10, 80 and 85
  EXPECT_THAT(Requests(96), Each(DoubleEq(50)));
}

TEST_F(TrafficHistoryTest, KeepsFiveMinutes) {
  for (int second = 0; second <= 1004; second += 2) Report(1, second, second);
  EXPECT_EQ(Requests(1004).size(), 60);
  EXPECT_TRUE(Requests(1400).empty());
}

}  // namespace
}  // namespace ringleader::coordinator

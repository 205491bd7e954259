// Protects a gateway's admission. The modelled cluster serves requests in the order of their start.
#include "gateway/calls/request_admission.h"

#include <gtest/gtest.h>

#include "gateway/dynamodb/request_guesses.h"
#include "tests/simulation/env/simulation.h"

namespace ringleader::gateway {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

uint8_t GuessQueryForm(absl::string_view body) {
  return dynamodb::GuessArrival("Query", body).form;
}
std::string GuessTableName(absl::string_view body) {
  return dynamodb::GuessArrival("", body).table;
}

class RequestAdmissionTest : public testing::Test {
 protected:
  static constexpr uint64_t kBytesMax = 24 << 20;
  struct Load {
    absl::string_view operation = "PutItem";
    std::string table = "busy";
    Duration cost = std::chrono::microseconds(200);
    uint64_t response_bytes = 2;
    Duration timeout = seconds(1);
    Duration socket_wait{0};
    int stuck_percent = 0;  // these wait 2 s for a new leader
    Duration disk_wait{0};
    uint8_t form = 0;
    int in_time = 0;
    int late = 0;
    int throttled = 0;
    Duration slowest{0};
  };

  void Send(Load& load) {
    const auto has_left = std::make_shared<std::atomic<bool>>(false);
    simulation_.At(load.timeout, [has_left] { *has_left = true; });
    const auto start = [this, &load, has_left, sent = simulation_.now()](auto ticket, bool) {
      if (!ticket.has_value()) return static_cast<void>(++load.throttled);
      running_max_ = std::max(running_max_, ++running_);
      Duration& busy_until = busy_until_[load.form];
      busy_until = std::max(busy_until, simulation_.now()) + load.cost;
      const bool is_stuck = simulation_.random().Chance(load.stuck_percent / 100.0);
      const Duration time = is_stuck ? seconds(2) : busy_until - simulation_.now();
      simulation_.At(
          time + load.disk_wait + milliseconds(1), [this, &load, has_left, sent, ticket] {
            --running_;
            ++(*has_left ? load.late : load.in_time);
            load.slowest = std::max(load.slowest, simulation_.now() - sent);
            admission_.Leave(*ticket, /*has_succeeded=*/true, load.response_bytes, load.disk_wait);
          });
    };
    const bool is_scan = load.operation == "Scan";
    admission_.Enter({load.operation, load.table, 1000, load.socket_wait, has_left, load.form,
                      is_scan, is_scan || load.operation == "Query"},
                     start);
  }
  void Offer(Load& load, int rate, int span_s) {
    for (int i = 0; i < rate * span_s; ++i)
      simulation_.At(Duration(seconds(i)) / rate, [this, &load] { Send(load); });
  }

  simulation::Simulation simulation_{1};
  simulation::SimulatedClock clock_{simulation_, 1};
  std::string overloaded_by_;
  flow::ByteBudget budget_{8 * kBytesMax, clock_};
  RequestAdmission admission_{
      clock_, kBytesMax, budget_,
      [this](Duration delay, Task task) { simulation_.At(delay, std::move(task)); },
      [this](auto& table) { overloaded_by_ = table; }};
  std::map<uint8_t, Duration> busy_until_;  // an applier also has a queue for each form
  uint64_t running_ = 0;
  uint64_t running_max_ = 0;
};

TEST_F(RequestAdmissionTest, ABatchHoldsOnlyThePlacesOfItsRequestsThatRun) {
  std::vector<RequestAdmission::Ticket> tickets;
  const auto enter = [&] {
    admission_.Enter({.operation = "Put", .table = "t", .is_patient = true, .requests = 64},
                     [&](auto ticket, bool) { tickets.push_back(ticket.value()); });
  };
  constexpr size_t kBatches = 40;
  for (size_t batch = 0; batch < kBatches; ++batch) enter();
  const size_t started = tickets.size();
  EXPECT_LT(started, kBatches / 2);
  for (size_t batch = 0; batch < tickets.size(); ++batch)
    admission_.Leave(RequestAdmission::Ticket(tickets[batch]), true, 0, Duration(0), 63);
  EXPECT_EQ(tickets.size(), kBatches);
}

TEST_F(RequestAdmissionTest, TheExcessIsThrottledAndTheRestStaysFast) {
  Load busy;
  Load light{.table = "light"};
  Load after;
  Offer(busy, 15'000, 5);
  simulation_.RunFor(seconds(2));
  Offer(light, 100, 3);
  simulation_.RunFor(seconds(4));
  EXPECT_GT(busy.in_time, 23'000);
  EXPECT_EQ(busy.in_time + busy.late + busy.throttled, 75'000);
  EXPECT_EQ(light.in_time, 300);
  EXPECT_LT(light.slowest, milliseconds(150));
  EXPECT_EQ(overloaded_by_, "busy");
  Offer(after, 4000, 1);
  simulation_.RunFor(seconds(2));
  EXPECT_EQ(after.in_time, 4000);
  EXPECT_LT(after.slowest, milliseconds(5));
}

TEST_F(RequestAdmissionTest, ADeadLeaderThrottlesNothing) {
  Load load{.stuck_percent = 33};
  Offer(load, 2500, 6);
  simulation_.RunFor(seconds(9));
  EXPECT_EQ(load.in_time + load.late, 15'000);
  EXPECT_EQ(overloaded_by_, "");
}

TEST_F(RequestAdmissionTest, ARequestBehindStuckOnesStartsWithoutFurtherArrivals) {
  Load stuck{.timeout = seconds(10), .stuck_percent = 100};
  Load healthy{.timeout = seconds(10)};
  for (int i = 0; i < 250; ++i) Send(stuck);
  Send(healthy);
  simulation_.RunFor(seconds(1));
  EXPECT_EQ(healthy.in_time, 1);
  EXPECT_EQ(stuck.in_time, 0);
}

TEST_F(RequestAdmissionTest, StuckRequestsBeyondTheLargestWindowAreSetAside) {
  Load first{"Scan", "busy", milliseconds(1), 8 << 20, seconds(60)};
  for (int i = 0; i < 20; ++i) Send(first);
  simulation_.RunFor(seconds(1));
  Load stuck{.operation = "Scan", .timeout = seconds(60), .disk_wait = seconds(10)};
  Load healthy{.operation = "Scan", .timeout = seconds(60)};
  for (int i = 0; i < 6; ++i) Send(stuck);
  Send(healthy);
  simulation_.RunFor(seconds(5));
  EXPECT_EQ(healthy.in_time, 1);
  EXPECT_EQ(stuck.in_time, 0);
  simulation_.RunFor(seconds(20));
  EXPECT_EQ(stuck.in_time, 6);
}

TEST_F(RequestAdmissionTest, WaitingRequestsHaveBoundedMemory) {
  Load scans{"Scan", "busy", milliseconds(1), 2, seconds(60)};
  for (int i = 0; i < 10'000; ++i) Send(scans);
  EXPECT_GT(scans.throttled, 4000);
  EXPECT_LT(scans.throttled, 6000);
  simulation_.RunFor(seconds(20));
  EXPECT_EQ(scans.in_time + scans.throttled, 10'000);
}

TEST_F(RequestAdmissionTest, ASlowDiskThrottlesNothing) {
  Load load{.disk_wait = milliseconds(400)};
  Offer(load, 2500, 6);
  simulation_.RunFor(seconds(9));
  EXPECT_EQ(load.in_time, 15'000);
  EXPECT_EQ(overloaded_by_, "");
}

TEST_F(RequestAdmissionTest, SmallQueriesAreNotThrottledWithTheLargeOnesOfTheirTable) {
  Load large{.operation = "Query", .cost = milliseconds(2)};
  Load small{.operation = "Query"};
  large.form =
      GuessQueryForm(R"({"KeyConditionExpression": "a = :a", "FilterExpression": "b = :b"})");
  small.form = GuessQueryForm(R"({"KeyConditionExpression": "a = :a"})");
  Offer(large, 1500, 5);
  Offer(small, 100, 5);
  simulation_.RunFor(seconds(7));
  EXPECT_GT(large.throttled, 4000);
  EXPECT_EQ(small.in_time, 500);
}

TEST_F(RequestAdmissionTest, ScansWaitWithBoundedMemory) {
  Load scans{"Scan", "busy", milliseconds(20), 1 << 20, seconds(60)};
  for (int i = 0; i < 500; ++i) Send(scans);
  simulation_.RunFor(seconds(2));
  EXPECT_LE(std::exchange(running_max_, 0), 48U);
  simulation_.RunFor(seconds(9));
  EXPECT_EQ(scans.in_time, 500);
  EXPECT_LE(running_max_, 8U);
}

TEST_F(RequestAdmissionTest, LittleWorkIsDoneForCallersThatHaveLeft) {
  Load scans{"Scan", "busy", milliseconds(20), 1 << 20};
  Offer(scans, 150, 20);
  simulation_.RunFor(seconds(22));
  EXPECT_GT(scans.in_time, 900);
  EXPECT_LT(scans.late, 50);
}

TEST_F(RequestAdmissionTest, FullSocketsThrottleOnlyTheFlowThatFillsThem) {
  Load busy{.socket_wait = milliseconds(400)};
  Load light{.table = "light", .socket_wait = milliseconds(400)};
  Offer(busy, 2000, 3);
  Offer(light, 100, 3);
  simulation_.RunFor(seconds(4));
  EXPECT_NEAR(busy.throttled, 3500, 300);
  EXPECT_EQ(light.in_time, 300);
}

TEST(GuessTableNameTest, FindsTheFirstTableAndSurvivesAnyText) {
  EXPECT_EQ(GuessTableName(R"({"Key": {}, "TableName" : "a"})"), "a");
  EXPECT_EQ(GuessTableName(R"({"RequestItems": { "b": []}})"), "b");
  for (const char* body :
       {R"({"Statement":"SELECT *\nFROM \"d\".\"index\""})", R"({"Statement":"update d SET n=1"})",
        R"({"Statements":[{"Statement":"INSERT INTO \"d\" VALUE {}"}]})"})
    EXPECT_EQ(GuessTableName(body), "d") << body;
  for (const char* body : {"", R"("TableName")", R"("TableName":")", R"({"TableName":{"S":"c"}})"})
    EXPECT_EQ(GuessTableName(body), "") << body;
}

}  // namespace
}  // namespace ringleader::gateway

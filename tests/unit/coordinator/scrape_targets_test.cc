// Protects Prometheus from targets that make a dead server look alive, or that never go.
#include "coordinator/health/scrape_targets.h"

#include "coordinator/health/gateway_targets.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace ringleader::coordinator {
namespace {

class GatewayTargetsTest : public ::testing::Test {
 protected:
  static Instant Second(int second) {
    return {std::chrono::seconds(second), std::chrono::seconds(second)};
  }

  void Report(const std::string& name, const std::string& address, int second,
              bool is_last = false) {
    v1::GatewayReport report;
    report.set_incarnation(1);
    report.set_stopped(is_last);
    report.mutable_gateway()->set_name(name);
    report.mutable_gateway()->set_admin_address(address);
    targets_.Take(report, Second(second));
  }

  std::vector<std::string> Addresses(int second) {
    std::vector<std::string> addresses;
    const v1::GatewayList list = targets_.List(Second(second));
    for (const v1::Gateway& each : list.gateways()) addresses.push_back(each.admin_address());
    return addresses;
  }

  GatewayTargets targets_;
};

TEST_F(GatewayTargetsTest, OneNewGatewayReplacesOneDeadOneAndTheOtherGoesAfterADay) {
  Report("a", "10.0.0.1:9200", 1);
  Report("b", "10.0.0.2:9200", 1);
  Report("c", "10.0.0.3:9200", 3);
  EXPECT_EQ(Addresses(4).size(), 3);
  Report("c", "10.0.0.3:9200", 60);
  EXPECT_THAT(Addresses(60), ::testing::ElementsAre("10.0.0.2:9200", "10.0.0.3:9200"));
  Report("c", "10.0.0.3:9200", 90'000);
  EXPECT_THAT(Addresses(90'000), ::testing::ElementsAre("10.0.0.3:9200"));
}

TEST_F(GatewayTargetsTest, ALateReportDoesNotBringBackAStoppedGateway) {
  Report("a", "10.0.0.1:9200", 1, /*is_last=*/true);
  Report("a", "10.0.0.1:9200", 2);
  EXPECT_THAT(Addresses(3), ::testing::IsEmpty());
}

TEST_F(GatewayTargetsTest, ADeadGatewayIsNotScrapedAtAnAddressThatAnotherHasTaken) {
  Report("a:7200", "10.0.0.1:9200", 1);
  Report("b:7200", "10.0.0.2:9200", 1);
  Report("b:7200", "10.0.0.1:9200", 60);
  EXPECT_THAT(Addresses(60), ::testing::ElementsAre("a:9200", "10.0.0.1:9200"));
}

TEST(ScrapeTargetsTest, ALocalAdminAddressGetsTheServersHost) {
  EXPECT_EQ(AdminAddressSeenFrom("0.0.0.0:9200", "[fd00::1]:1"), "[fd00::1]:9200");
  EXPECT_EQ(AdminAddressSeenFrom("127.0.0.1:9100", "db3:7100"), "db3:9100");
  EXPECT_EQ(AdminAddressSeenFrom("127.0.0.1:9100", "localhost:7100"), "127.0.0.1:9100");
  EXPECT_EQ(AdminAddressSeenFrom("10.1.0.3:9100", "db3:7100"), "10.1.0.3:9100");
  EXPECT_EQ(AdminAddressSeenFrom("", "db3:7100"), "");
}

}  // namespace
}  // namespace ringleader::coordinator

// Protects the checks of `ringctl doctor` that a test of real processes cannot easily provoke.
#include "ctl/cluster/findings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace ringleader::ctl {
namespace {

class FindingsTest : public ::testing::Test {
 protected:
  static constexpr int64_t kNowSeconds = 1'800'000'000;

  // Describes a cluster without findings.
  FindingsTest() {
    cluster_.status.add_partitions()->set_replicas_wanted(3);
    for (uint64_t id = 1; id <= 3; ++id) {
      cluster_.status.add_coordinators()->set_commit("new");
      auto& node = *cluster_.status.add_nodes();
      node.set_id(id);
      node.set_zone(std::to_string(id));
      auto& replica = *cluster_.partitions[0].add_replicas();
      replica.set_node(id);
      replica.set_voter(true);
    }
    cluster_.reports->add_processes()->set_metrics("process_max_fds 10000\nprocess_open_fds 10\n");
    auto& backup = *cluster_.backups->add_backups();
    backup.set_state(coordinator::v1::Backup::STATE_AVAILABLE);
    backup.set_time_us(kNowSeconds * 1'000'000);
  }

  std::vector<std::string> Checks() const {
    std::vector<std::string> checks;
    for (const Finding& finding : Diagnose(cluster_)) checks.push_back(finding.check);
    return checks;
  }

  Examination cluster_{.reports = coordinator::v1::InspectResponse(),
                       .backups = coordinator::v1::BackupResponse(),
                       .partitions = {coordinator::v1::Partition()},
                       .now_s = kNowSeconds};
};

TEST_F(FindingsTest, ASoundClusterHasNone) { EXPECT_THAT(Checks(), testing::IsEmpty()); }

TEST_F(FindingsTest, EachCheckFindsItsFault) {
  cluster_.now_s += 300'000;
  cluster_.status.mutable_nodes(0)->set_zone("2");
  cluster_.status.mutable_nodes(0)->set_commit("old");
  cluster_.status.add_node_usage()->set_free_bytes(1000);
  cluster_.reports->mutable_processes(0)->set_clock_offset_us(-5'000'000);
  cluster_.reports->mutable_processes(0)->set_metrics(
      "process_max_fds 10000\nprocess_open_fds 9000\n"
      "ringleader_certificate_expiry_timestamp_seconds{certificate=\"identity\"} 1.8e9\n");
  EXPECT_THAT(Checks(), testing::ElementsAre("certificates", "clocks", "files", "versions", "disks",
                                             "placement", "backups"));
  EXPECT_TRUE(Diagnose(cluster_).front().is_problem);
}

TEST_F(FindingsTest, TheLinksOfASickServerAreNotTypical) {
  auto& slow = *cluster_.status.add_round_trips();
  slow.set_to("node 2");
  slow.mutable_link()->set_round_trip_us(400'000);
  EXPECT_THAT(Checks(), testing::ElementsAre("links"));
  cluster_.status.add_sicknesses()->set_server("node 2");
  EXPECT_THAT(Checks(), testing::IsEmpty());
}

TEST_F(FindingsTest, StarvedProcessorsAreAProblemOnceRoundTripsAreSlow) {
  auto& link = *cluster_.status.add_round_trips()->mutable_link();
  link.set_round_trip_us(100'000);
  ASSERT_THAT(Checks(), testing::ElementsAre("links"));
  EXPECT_FALSE(Diagnose(cluster_).front().is_problem);
  cluster_.reports->mutable_processes(0)->set_metrics("ringleader_cpu_pressure_ratio 0.9\n");
  ASSERT_THAT(Checks(), testing::ElementsAre("processors"));
  EXPECT_TRUE(Diagnose(cluster_).front().is_problem);
  link.set_round_trip_us(300);
  ASSERT_THAT(Checks(), testing::ElementsAre("processors"));
  EXPECT_FALSE(Diagnose(cluster_).front().is_problem);
}

}  // namespace

}  // namespace ringleader::ctl
